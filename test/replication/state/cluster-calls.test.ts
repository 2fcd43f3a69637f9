import { Readable } from 'node:stream';
import { describe, expect, it, vi } from 'vitest';
import { QuorateError, TimeoutError } from '../../../src/entries/core.ts';
import { RequestError } from '../../../src/entries/host.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { clusterCalls } from '../../../src/replication/state/cluster/calls.ts';
import { handleClusterRequest } from '../../../src/replication/state/cluster/service.ts';
import { storeNewAddress } from '../../../src/replication/state/node/moved.ts';
import { hasHistory, joinAsVoter } from '../../../src/host/cluster/joining.ts';
import { StateService } from '../../../src/replication/state/service.ts';
import { VirtualTime } from '../../support/virtual-time.ts';

const removal = { type: 'remove', member: 'c' } as const;

/** Sets up cluster admin calls that are routed to the leader `a`. */
function setup() {
  const time = new VirtualTime();
  const node = { status: () => ({ id: 'a', leader: 'a' }), changeMembers: vi.fn(), transferLeadership: vi.fn() };
  const ask = vi.fn((request: object) => handleClusterRequest({ node } as never, request as never, undefined));
  const calls = clusterCalls({
    route: { ask, problems: [] },
    clock: time.clock,
    random: () => 1,
    callTimeoutMs: 1000,
  });
  return { time, node, ask, calls };
}

describe('clusterCalls', () => {
  it('forces a membership change only with `force: true`', async () => {
    const { node, calls } = setup();
    for (const options of [undefined, { force: true }, {}]) await calls.changeMembers(removal, options);
    expect(node.changeMembers.mock.calls).toEqual([false, true, false].map((force) => [removal, { force }]));
  });

  it.each([
    ['unknown', 'not-leader', 'timeout'],
    ['failed', 'not-leader', 'timeout'],
    ['unknown', 'no-live-majority', 'no-live-majority'],
  ] as const)("keeps the first attempt's %s outcome when retries fail with %s", async (outcome, later, code) => {
    const { time, ask, calls } = setup();
    ask.mockRejectedValue(new QuorateError(later, 'later'));
    ask.mockRejectedValueOnce(new QuorateError('not-leader', 'first', { outcome }));
    expect(await time.rejection(calls.changeMembers(removal))).toMatchObject({ code, outcome });
  });

  it.each([
    ['a', null, [null]],
    ['b', null, []],
    ['b', 'a', []],
    ['b', 'c', ['c']],
  ])(
    'when member `a` leads, a request to move leadership from %s to %s transfers it to %j',
    async (leader, to, expected) => {
      const { node, ask, calls } = setup();
      ask.mockResolvedValueOnce({ leader });
      await calls.transferLeadership(to);
      expect(node.transferLeadership.mock.calls.map(([id]): unknown => id)).toEqual(expected);
    },
  );

  it.each(['status', 'change', 'transfer', 'backup'])(
    'a %s request is denied on a client-only transport',
    ($cluster) => {
      const context = { from: 'b', signal: new AbortController().signal };
      const answer = () => new StateService({ machine: {} } as never).answer({ $cluster }, false, context);
      expect(answer).toThrow(expect.objectContaining({ code: 'permission-denied' }));
    },
  );
});

/** Fakes a cluster with voters a and c, in which `b` has the given role. A `stranger` is not a member. */
function clusterWithRole(role: string) {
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
])('a %s that starts with `rejoin` (empty journal: %s) is re-added with the roles %j', async (role, isNew, roles) => {
  const { clock } = new VirtualTime();
  const cluster = clusterWithRole(role);
  const attempts = joinAsVoter({ id: 'b', address: 'new', cluster, clock } as never, isNew, () => {});
  await clock.run(10);
  await attempts.close();
  expect(cluster.changeMembers.mock.calls).toMatchObject(roles.map(addedAs));
});

it.each([
  ['voter', ['voter']],
  ['learner', ['learner']],
  ['stranger', []],
])('a %s whose address changed is re-added with the roles %j', async (role, roles) => {
  const { clock } = new VirtualTime();
  const member = { ...clusterWithRole(role), node: { status: () => ({}) }, transport: { id: 'b' } };
  const attempts = storeNewAddress(new Map([['b', 'new']]), member as never, { clock, report() {} });
  await clock.run(10);
  await attempts.close();
  expect(member.changeMembers.mock.calls).toMatchObject(roles.map(addedAs));
});

it('`hasHistory` is true only for a journal with a second entry or a checkpoint', async () => {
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
  ['a local timeout', new TimeoutError('the request', 1), true, 'timeout'],
  [
    'a timeout that the leader reports',
    new RequestError('timeout', 'd is silent', { outcome: 'unknown' }),
    false,
    'timeout',
  ],
  [
    'a concurrent change',
    new RequestError('change-in-progress', 'busy', { outcome: 'failed' }),
    true,
    'change-in-progress',
  ],
])('a membership change that fails with %s is retried only if a retry can help', async (_, error, isRetried, code) => {
  const time = new VirtualTime();
  const ask = vi.fn(() => Promise.reject(error));
  const calls = clusterCalls({ route: { ask, problems: [] }, clock: time.clock, random: () => 0.5, callTimeoutMs: 50 });
  expect(await time.rejection(calls.changeMembers(removal))).toMatchObject({ code, outcome: error.outcome });
  expect(ask.mock.calls.length > 1).toBe(isRetried);
});

it.each([
  { $cluster: 'transfer', from: 'a', to: 'b' },
  { $cluster: 'backup', step: null },
] as const)('a leader that cannot serve %j rejects with `not-supported`', async (request) => {
  const node = { status: () => ({ id: 'a', leader: 'a' }) };
  await expect(handleClusterRequest({ node } as never, request, undefined)).rejects.toMatchObject({
    code: 'not-supported',
  });
});
