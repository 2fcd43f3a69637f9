import { Readable } from 'node:stream';
import { describe, expect, it, vi } from 'vitest';
import { QuorateError, TimeoutError } from '../../../src/entries/core.js';
import { RequestError } from '../../../src/entries/host.js';
import { MemoryJournal } from '../../../src/entries/storage/memory.js';
import { clusterCalls } from '../../../src/replication/state/cluster/calls.js';
import { answerOperator } from '../../../src/replication/state/cluster/service.js';
import { moveTo } from '../../../src/replication/state/node/moved.js';
import { hasHistory, regainVote } from '../../../src/replication/state/node/rejoin.js';
import { StateService } from '../../../src/replication/state/service.js';
import { VirtualTime } from '../../support/virtual-time.js';

const removal = { type: 'remove', member: 'c' } as const;

/** An operator whose requests reach the leader `a`. */
function operate() {
  const time = new VirtualTime();
  const node = { status: () => ({ id: 'a', leader: 'a' }), changeMembers: vi.fn(), transferLeadership: vi.fn() };
  const ask = vi.fn((request: object) => answerOperator({ node } as never, request as never, undefined));
  const calls = clusterCalls({
    route: { ask, problems: [] },
    clock: time.clock,
    random: () => 1,
    callTimeoutMs: 1000,
  });
  return { time, node, ask, calls };
}

describe('an operator', () => {
  it('forces a change only on request', async () => {
    const { node, calls } = operate();
    for (const options of [undefined, { force: true }, {}]) await calls.changeMembers(removal, options);
    expect(node.changeMembers.mock.calls).toEqual([false, true, false].map((force) => [removal, { force }]));
  });

  it.each([
    ['unknown', 'not-leader', 'timeout'],
    ['failed', 'not-leader', 'timeout'],
    ['unknown', 'no-live-majority', 'no-live-majority'],
  ] as const)('keeps the outcome %s of the first attempt, when later ones get %s', async (outcome, later, code) => {
    const { time, ask, calls } = operate();
    ask.mockRejectedValue(new QuorateError(later, 'later'));
    ask.mockRejectedValueOnce(new QuorateError('not-leader', 'first', { outcome }));
    expect(await time.rejection(calls.changeMembers(removal))).toMatchObject({ code, outcome });
  });

  it.each([
    ['a', null, [null]],
    ['b', null, []],
    ['b', 'a', []],
    ['b', 'c', ['c']],
  ])('that moves the lead from %s to %s has the leader a hand over to %j', async (leader, to, expected) => {
    const { node, ask, calls } = operate();
    ask.mockResolvedValueOnce({ leader });
    await calls.transferLeadership(to);
    expect(node.transferLeadership.mock.calls.map(([id]): unknown => id)).toEqual(expected);
  });

  it.each(['status', 'change', 'transfer', 'backup'])(
    'is refused %s on a transport that is only served',
    ($cluster) => {
      const context = { from: 'b', signal: new AbortController().signal };
      const answer = () => new StateService({ machine: {} } as never).answer({ $cluster }, false, context);
      expect(answer).toThrow(expect.objectContaining({ code: 'permission-denied' }));
    },
  );
});

/** A cluster that lists `b` between two voters, or not at all. */
function listing(role: string) {
  const members = [...'abc'].map((id) => ({ id, address: 'old', voter: id !== 'b' || role === 'voter' }));
  const clusterStatus = async () => ({ members: members.filter(({ id }) => id !== 'b' || role !== 'stranger') });
  return { clusterStatus, changeMembers: vi.fn(), close() {} };
}

const addedAs = (role: string) => [{ type: 'add', member: { id: 'b', address: 'new' }, role }, {}];

it.each([
  ['stranger', true, ['voter']],
  ['stranger', false, []],
  ['learner', false, ['voter']],
  ['voter', false, []],
])('a %s that starts with rejoin (empty journal: %s) is added as %j', async (role, isNew, roles) => {
  const { clock } = new VirtualTime();
  const cluster = listing(role);
  const attempts = regainVote({ id: 'b', address: 'new', cluster, clock } as never, isNew, () => {});
  await clock.run(10);
  await attempts.close();
  expect(cluster.changeMembers.mock.calls).toMatchObject(roles.map(addedAs));
});

it.each([
  ['voter', ['voter']],
  ['learner', ['learner']],
  ['stranger', []],
])('a %s that has moved stores its address as %j', async (role, roles) => {
  const { clock } = new VirtualTime();
  const member = { ...listing(role), node: { status: () => ({}) }, transport: { id: 'b' } };
  const attempts = moveTo(new Map([['b', 'new']]), member as never, { clock, report() {} });
  await clock.run(10);
  await attempts.close();
  expect(member.changeMembers.mock.calls).toMatchObject(roles.map(addedAs));
});

it('rejoin keeps a journal that has a second entry or a checkpoint', async () => {
  const journal = new MemoryJournal();
  const data = Uint8Array.of(1);
  await journal.append([
    { group: 'founded', index: 1, data },
    ...[1, 2].map((index) => ({ group: 'used', index, data })),
  ]);
  await journal.checkpoint('compacted', Readable.from([data]), { keepFrom: 9, carry: [] });
  const groups = ['empty', 'founded', 'used', 'compacted'];
  expect(await Promise.all(groups.map((group) => hasHistory(journal, group)))).toEqual([false, false, true, true]);
});

it.each([
  ['its own timeout', new TimeoutError('the request', 1), true, 'timeout'],
  [
    'a timeout that the leader reports',
    new RequestError('timeout', 'd is silent', { outcome: 'unknown' }),
    false,
    'timeout',
  ],
  ['another change', new RequestError('change-in-progress', 'busy', { outcome: 'failed' }), true, 'change-in-progress'],
])('a change of members that keeps meeting %s is retried only if that can help', async (_, error, isRetried, code) => {
  const time = new VirtualTime();
  const ask = vi.fn(() => Promise.reject(error));
  const calls = clusterCalls({ route: { ask, problems: [] }, clock: time.clock, random: () => 0.5, callTimeoutMs: 50 });
  expect(await time.rejection(calls.changeMembers(removal))).toMatchObject({ code, outcome: error.outcome });
  expect(ask.mock.calls.length > 1).toBe(isRetried);
});

it.each([
  { $cluster: 'transfer', from: 'a', to: 'b' },
  { $cluster: 'backup', step: null },
] as const)('a leader that cannot serve %j says so', async (request) => {
  const node = { status: () => ({ id: 'a', leader: 'a' }) };
  await expect(answerOperator({ node } as never, request, undefined)).rejects.toMatchObject({ code: 'not-supported' });
});
