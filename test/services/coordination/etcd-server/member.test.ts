import { expect, it, vi } from 'vitest';
import { QuorateError } from '../../../../src/base/core/errors.js';
import { VirtualClock } from '../../../../src/entries/testing.js';
import { inEtcdsWords } from '../../../../src/services/coordination/etcd-server/errors.js';
import { guarded, authenticate } from '../../../../src/services/coordination/etcd-server/guard.js';
import { EtcdMember } from '../../../../src/services/coordination/etcd-server/member.js';

it('a member notices each time that it loses or finds a leader', async () => {
  const clock = new VirtualClock();
  const status = vi.fn();
  const member = new EtcdMember({ clock, transport: { id: 'a' }, node: { status } } as never, 'shop');
  for (const [term, leader] of ['b', null, 'c'].entries()) {
    status.mockReturnValue({ term, leader });
    expect([member.hasLeader, member.headerAt(9)]).toMatchObject([leader !== null, { revision: 9, raft_term: term }]);
    await clock.run(1);
  }
});

it.each([
  ['not-leader', 'failed', 'no leader'],
  ['not-leader', 'unknown', 'request timed out'],
  ['timeout', 'failed', 'request timed out'],
  ['overloaded', 'failed', 'too many requests'],
  ['closed', 'failed', 'server stopped'],
  ['closed', 'unknown', 'request timed out'],
] as const)('a member tells %s with outcome %s as "%s"', (code, outcome, words) => {
  expect(inEtcdsWords(new QuorateError(code, '', { outcome }))).toMatchObject({
    message: `etcdserver: ${words}`,
    outcome,
  });
});

it.each([
  [{ token: 'right', hasleader: 'true' }, 'no leader'],
  [{ token: 'right', origin: '' }, 'web pages'],
  [{ token: 'right', 'sec-fetch-site': '' }, 'web pages'],
  [{ authorization: 'wrong' }, 'invalid auth token'],
])('a member with a token and no leader refuses %j', async (metadata, words) => {
  const guard = { needsToken: true, checkHost: () => {}, accepts: async (token: string) => token === 'right' };
  const call = guarded(guard as never, () => false)(async () => null);
  await expect(async () => call(null, { method: 'Put', metadata } as never)).rejects.toThrow(words);
});

it('a member lists all members, and its client URL only for itself', () => {
  const status = () => ({ id: 'a', addresses: { a: null, b: 'b:1', c: 'c:1' }, learners: ['c'] });
  const store = { transport: { id: 'a' }, node: { status }, contents: () => ({ revision: 1 }) };
  expect(new EtcdMember(store as never, 'shop').list('own')['members']).toMatchObject([
    { name: 'a', peerURLs: [], clientURLs: ['own'], isLearner: false },
    { name: 'b', peerURLs: ['b:1'], clientURLs: [], isLearner: false },
    { name: 'c', peerURLs: ['c:1'], clientURLs: [], isLearner: true },
  ]);
});

it('a member without a token answers a login with the words that let clients go on', async () => {
  await expect(authenticate({ needsToken: false } as never, '')).rejects.toThrow(
    'etcdserver: authentication is not enabled',
  );
});
