import { expect, it, vi } from 'vitest';
import { QuorateError } from '../../../../src/core/errors.ts';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { ClientUrls } from '../../../../src/services/coordination/embedded/client-urls.ts';
import { toEtcdError } from '../../../../src/services/coordination/etcd-server/errors.ts';
import { guardMiddleware } from '../../../../src/services/coordination/etcd-server/guard.ts';
import { EtcdMember } from '../../../../src/services/coordination/etcd-server/member.ts';

it('`EtcdMember` updates `hasLeader` and the term at each leader change', async () => {
  const clock = new VirtualClock();
  const status = vi.fn();
  const member = new EtcdMember({ clock, transport: { id: 'a' }, node: { status } } as never, 'shop', {} as never);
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
] as const)('`toEtcdError` maps %s with outcome %s to "%s"', (code, outcome, words) => {
  expect(toEtcdError(new QuorateError(code, '', { outcome }))).toMatchObject({
    message: `etcdserver: ${words}`,
    outcome,
  });
});

it.each([
  [{ token: 'right', hasleader: 'true' }, 'no leader'],
  [{ token: 'right', origin: '' }, 'web pages'],
  [{ token: 'right', 'sec-fetch-site': '' }, 'web pages'],
  [{ authorization: 'wrong' }, 'invalid auth token'],
])('a leaderless member that requires a token rejects a call with metadata %j', async (metadata, words) => {
  const guard = { needsToken: true, checkHost: () => {}, accepts: async (token: string) => token === 'right' };
  const call = guardMiddleware(guard as never, () => false)(async () => null);
  await expect(async () => call(null, { method: 'Put', metadata } as never)).rejects.toThrow(words);
});

/** Creates member `a`. Its peer `b` reports a client URL, and its peer `c` is unreachable. */
function memberAt(address: string | null, advertised?: string) {
  const status = () => ({ id: 'a', addresses: { a: address, b: 'b:1', c: 'c:1' }, learners: ['c'] });
  const store = {
    clock: new VirtualClock(),
    transport: { id: 'a' },
    node: { status },
    contents: () => ({ revision: 1 }),
  };
  const ask = async (id: string) => (id === 'b' ? ['http://b:2'] : Promise.reject(new Error('away')));
  const ofMembers = new ClientUrls({ others: ['b', 'c'], ask });
  const member = new EtcdMember(store as never, 'shop', { scheme: 'http', advertised, clientUrls: ofMembers });
  return { member, published: () => Array.from(ofMembers.localUrls, (urlOf) => urlOf()) };
}

it('the member list has a client URL for every member, even an unreachable member', async () => {
  expect((await memberAt(null).member.list({ host: 'own' }))['members']).toMatchObject([
    { name: 'a', peerURLs: [], clientURLs: ['http://own'], isLearner: false },
    { name: 'b', peerURLs: ['b:1'], clientURLs: ['http://b:2'], isLearner: false },
    { name: 'c', peerURLs: ['c:1'], clientURLs: ['http://c.invalid:2379'], isLearner: true },
  ]);
});

it.each([
  [true, 'http://a:2'],
  [false, 'http://mapped:9'],
])('with `mayBePeerHost: %s`, a member lists its client URL as %s', async (mayBePeerHost, url) => {
  const { member } = memberAt('a:1');
  member.publish({ host: '0.0.0.0', port: 2 });
  expect(await member.list({ host: 'mapped:9', mayBePeerHost })).toHaveProperty('members.0.clientURLs', [url]);
});

it('a member that has not joined refuses to list the members', async () => {
  const store = { transport: { id: 'a' }, node: { status: () => ({ id: 'a', addresses: {}, learners: [] }) } };
  const member = new EtcdMember(store as never, 'shop', { clientUrls: { fetchPeerUrls: () => new Map() } } as never);
  await expect(member.list({ host: 'own' })).rejects.toThrow('no leader');
});

it('the member list hides peer addresses from unauthenticated callers', async () => {
  const { member } = memberAt('a:1', 'https://given');
  expect((await member.list({ host: 'own', isAnonymous: true }))['members']).toMatchObject(
    [['https://given'], ['http://b:2'], ['http://c.invalid:2379']].map((clientURLs) => ({ peerURLs: [], clientURLs })),
  );
});

it.each([
  ['10.0.0.2', 'a:1', undefined, 'http://10.0.0.2:2'],
  ['0.0.0.0', 'a:1', undefined, 'http://a:2'],
  ['::', '[fd00::1]:1', undefined, 'http://[fd00::1]:2'],
  ['0.0.0.0', null, undefined, undefined],
  ['127.0.0.1', 'localhost:1', undefined, 'http://127.0.0.1:2'],
  ['127.0.0.1', 'a:1', undefined, undefined],
  ['127.0.0.1', 'a:1', 'https://given', 'https://given'],
])('a server on %s, with the peer address %s and advertiseUrl %s, publishes %s', (host, address, advertised, url) => {
  const { member, published } = memberAt(address, advertised);
  const withdraw = member.publish({ host, port: 2 });
  expect(published()).toEqual([url]);
  withdraw();
  expect(published()).toEqual([]);
});

it('the only member of a cluster lists the host that the caller used', async () => {
  const status = () => ({ id: 'a', addresses: { a: 'a:1' }, learners: [] });
  const store = {
    clock: new VirtualClock(),
    transport: { id: 'a' },
    node: { status },
    contents: () => ({ revision: 1 }),
  };
  const clientUrls = new ClientUrls({ others: [], ask: async () => [] });
  const member = new EtcdMember(store as never, 'shop', { scheme: 'http', advertised: undefined, clientUrls });
  member.publish({ host: '0.0.0.0', port: 2 });
  const list = await member.list({ host: 'mapped:9', mayBePeerHost: true });
  expect(list).toHaveProperty('members.0.clientURLs', ['http://mapped:9']);
});

it('`advertiseUrl` takes precedence over the host of a peer in the member list', async () => {
  const { member } = memberAt('a:1', 'https://given');
  member.publish({ host: '0.0.0.0', port: 2 });
  expect(await member.list({ host: 'b:2', mayBePeerHost: true })).toHaveProperty('members.0.clientURLs', [
    'https://given',
  ]);
});
