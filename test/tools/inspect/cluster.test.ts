import { expect, it } from 'vitest';
import { and, choose, flexible, or, weighted } from '../../../src/entries/quorum.ts';
import { majorityFaultTolerance, buildClusterView, type LogStatus } from '../../../src/tools/inspect/cluster.ts';
import { readLogStatus } from '../../../src/tools/inspect/log-status.ts';

it.each([
  [5, 5, 2],
  [4, 5, 1],
  [4, 4, 1],
  [2, 3, 0],
  [1, 3, 0],
])('with %i of %i voters healthy, %i more may fail', (well, voters, more) => {
  expect(majorityFaultTolerance(well, voters)).toBe(more);
});

const members = ['a', 'b', 'c'];

const read = (status: unknown): LogStatus | null => readLogStatus({ log: { status } } as never, 'log');

/** Builds the status that member `id` reports. */
function memberStatus(id: string, leader: string | null, more: object = {}): LogStatus {
  const addresses = Object.fromEntries(members.map((member) => [member, `${member}:1`]));
  return read({ id, leader, members, learners: [], addresses, problems: [], ...more })!;
}

const unreachable = (member: string): object => ({
  problems: [{ member, reason: 'not-listening', message: `${member} cannot be reached`, remedy: 'start it' }],
});

it('reports a healthy cluster and how many members may fail', () => {
  const view = buildClusterView('log', memberStatus('a', 'b'), [memberStatus('b', 'b'), memberStatus('c', 'b')]);
  expect(view).toMatchObject({ level: 'well', leader: 'b', mayFail: 1 });
  expect(view.verdict).toBe('All is well, and 1 more member may fail.');
});

it("the cluster view warns about a member's clock skew but counts the member as healthy", () => {
  const problems = [{ member: 'c', reason: 'clock-differs', message: 'its clock is ahead', remedy: 'set it' }];
  const view = buildClusterView('log', memberStatus('a', 'a', { problems }), [
    memberStatus('b', 'a'),
    memberStatus('c', 'a'),
  ]);
  expect(view).toMatchObject({ level: 'warning', mayFail: 1 });
  expect(view.members[2]).toMatchObject({ state: 'well', problem: { message: 'its clock is ahead' } });
});

it('warns about corrupt records on a follower but counts it as healthy', () => {
  const problems = [{ member: 'c', reason: 'journal-corrupt', message: 'lost', remedy: 'trim', isRunning: true }];
  const view = buildClusterView('log', memberStatus('a', 'a'), [
    memberStatus('b', 'a'),
    memberStatus('c', 'a', { problems }),
  ]);
  expect(view).toMatchObject({ verdict: 'The cluster works, but some records are damaged.', mayFail: 1 });
});

it('counts a member as healthy if it keeps running despite a problem', () => {
  const problems = [{ member: 'c', reason: 'other-cluster', message: 'it drops packets', remedy: '', isRunning: true }];
  const view = buildClusterView('log', memberStatus('a', 'a'), [
    memberStatus('b', 'a'),
    memberStatus('c', 'a', { problems }),
  ]);
  expect(view).toMatchObject({ level: 'warning', mayFail: 1 });
});

it('shows a stalled member as behind and excludes it from `mayFail`', () => {
  const problems = [{ member: 'c', reason: 'not-answering', message: 'it is stuck', remedy: '', isRunning: true }];
  const view = buildClusterView('log', memberStatus('a', 'a', { problems }), [
    memberStatus('b', 'a'),
    memberStatus('c', 'a'),
  ]);
  expect(view).toMatchObject({ mayFail: 0, members: [{}, {}, { state: 'behind' }] });
});

it('reports that a two-member cluster tolerates no failure', () => {
  const two = { members: ['a', 'b'], addresses: { a: 'a:1', b: 'b:1' } };
  const view = buildClusterView('log', memberStatus('a', 'a', two), [memberStatus('b', 'a', two)]);
  expect(view.verdict).toBe('All is well, but the cluster stops if one member fails.');
});

it("a follower's cluster view includes the members that the leader reports as unavailable", () => {
  const view = buildClusterView('log', memberStatus('a', 'b'), [memberStatus('b', 'b', unreachable('c'))]);
  expect(view).toMatchObject({ level: 'warning', mayFail: 0 });
  expect(view.verdict).toBe('The cluster works without c, but stops if one more fails.');
  expect(view.members.find(({ id }) => id === 'c')).toMatchObject({
    state: 'away',
    problem: { message: 'c cannot be reached', remedy: 'start it' },
  });
});

it('reports the cluster as down when there is no leader', () => {
  const view = buildClusterView('log', memberStatus('a', null), [memberStatus('b', null), memberStatus('c', null)]);
  expect(view).toMatchObject({ level: 'down', leader: null, mayFail: 0 });
  expect(view.verdict).toBe('The cluster is down: there is no leader.');
});

it('reports the cluster as down without a majority', () => {
  const problems = [
    ...members.slice(1).map((member) => ({ member, message: 'away' })),
    { member: 'a', reason: 'no-majority' },
  ];
  expect(buildClusterView('log', memberStatus('a', null, { problems }), []).verdict).toBe(
    'The cluster is down: only 1 of 3 voting members is well.',
  );
});

it('picks the leader that most members report, unless that member denies being the leader', () => {
  expect(buildClusterView('log', memberStatus('a', 'a'), [memberStatus('b', 'c'), memberStatus('c', 'c')]).leader).toBe(
    'c',
  );
  expect(
    buildClusterView('log', memberStatus('a', 'c'), [memberStatus('b', 'c'), memberStatus('c', null)]).leader,
  ).toBeNull();
});

it('excludes a member that is receiving a snapshot from `mayFail`', () => {
  const peers = [
    { id: 'a', lag: 0, flow: 'replicate' },
    { id: 'c', lag: 9000, flow: 'snapshot' },
  ];
  const view = buildClusterView('log', memberStatus('b', 'b', { peers }), [
    memberStatus('a', 'b'),
    memberStatus('c', 'b'),
  ]);
  expect(view).toMatchObject({ level: 'warning', mayFail: 0 });
  expect(view.members.map(({ id, state, lag }) => [id, state, lag])).toEqual([
    ['a', 'well', 0],
    ['b', 'well', 0],
    ['c', 'behind', 9000],
  ]);
});

it('the cluster view shows a warning during a membership change', () => {
  expect(buildClusterView('log', memberStatus('a', 'a', { joint: true }), [])).toMatchObject({
    level: 'warning',
    mayFail: 0,
  });
});

it('tolerates a malformed status from another member', () => {
  const wrong = [null, 7, 'a', [], {}, { id: 'a' }, { id: 7, members: [] }, { id: 'b', members: 7 }];
  expect(wrong.map(read)).toEqual(wrong.map(() => null));
  expect(wrong.map((parts) => readLogStatus(parts as never, 'log'))).toEqual(wrong.map(() => null));
  const odd = { id: 'b', members: [1, 'b'], problems: [null, { member: 'b' }], peers: 'x', addresses: { b: 7 } };
  expect(read(odd)).toMatchObject({ voters: ['b'], learners: [], addresses: { b: null } });
});

it('sets `awaySince` to the earliest reported time, only while the member is unavailable', () => {
  const noting = (id: string, since: string, more: object): LogStatus => ({
    ...memberStatus(id, 'b', more),
    awaySince: new Map([['c', Date.parse(since)]]),
  });
  const [first, later] = ['2026-01-01T10:00:00.000Z', '2026-01-01T11:00:00.000Z'];
  const sinceOf = (more: object): unknown =>
    buildClusterView('log', noting('a', first, {}), [noting('b', later, more)]).members[2]!.awaySince;
  expect([sinceOf(unreachable('c')), sinceOf({})]).toEqual([first, undefined]);
});

it.each([
  ['not-a-member', 'is not a member'],
  ['failed', 'has failed'],
])('counts no member as healthy when the only responding member reports %s', (reason, is) => {
  const view = buildClusterView('log', memberStatus('a', 'b', { problems: [{ member: 'a', reason }] }), []);
  expect(view).toMatchObject({ level: 'down', leader: null, mayFail: 0 });
  expect(view.verdict).toContain(`a ${is} and cannot see the cluster.`);
  expect(view.members.slice(1)).toMatchObject([
    { state: 'away', isUnknown: true },
    { state: 'away', isUnknown: true },
  ]);
});

it("a removed member's cluster view uses the status reported by the remaining members", () => {
  const removed = memberStatus('d', null, { problems: [{ member: 'd', reason: 'not-a-member' }] });
  const view = buildClusterView('log', removed, [
    memberStatus('a', null, unreachable('c')),
    memberStatus('b', null, unreachable('c')),
  ]);
  expect(view.members.map(({ state }) => state)).toEqual(['well', 'well', 'away']);
  expect(view.verdict).toBe('d is not a member. The cluster is down: there is no leader.');
});

it.each([
  [799, 1000, 'All is well, and 1 more member may fail.'],
  [800, 1000, 'The store is 80 % full: delete keys, or raise its limit.'],
  [800, null, 'All is well, and 1 more member may fail.'],
])('warns when the store is at least 80 percent full (%i of %s bytes)', (bytes, maxBytes, verdict) => {
  const store = { keys: 3, bytes, maxBytes };
  expect(buildClusterView('log', memberStatus('a', 'b'), [{ ...memberStatus('b', 'b'), store }])).toMatchObject({
    store,
    verdict,
  });
});

it('learners do not count towards how many members may fail', () => {
  const status = { id: 'a', leader: 'a', members: ['a', 'b', 'c'], learners: ['d'] };
  expect(buildClusterView('log', readLogStatus({ log: { status } }, 'log')!, []).mayFail).toBe(1);
});

it('does not count half of the voters as a majority, even with a healthy learner', () => {
  const problems = ['c', 'd'].map((member) => ({ member, reason: 'not-listening' }));
  const view = buildClusterView(
    'log',
    memberStatus('a', 'a', { members: [...members, 'd'], learners: ['e'], problems }),
    [],
  );
  expect(view.verdict).toBe('The cluster is down: only 2 of 4 voting members are well.');
});

it.each([
  ['b', 0],
  ['c', 1],
])('with primary-backup members a and b in sync and member %s down, `mayFail` is %i', (gone, mayFail) => {
  const primary = { ...memberStatus('a', 'a', unreachable(gone)), inSync: { members: ['a', 'b'], mayFail: 1 } };
  expect(buildClusterView('log', primary, [])).toMatchObject({ level: 'warning', mayFail });
});

it("a removed member's cluster view has the level `warning`, even if the cluster is healthy", () => {
  const removed = memberStatus('d', null, { problems: [{ member: 'd', reason: 'not-a-member' }] });
  expect(buildClusterView('log', removed, [memberStatus('a', 'a')]).level).toBe('warning');
});

it('requires no majority for primary-backup, and shows out-of-sync backups as behind', () => {
  expect(buildClusterView('log', memberStatus('a', 'a', { inSync: ['a'], mayFail: 0 }), [])).toMatchObject({
    level: 'warning',
    members: [{ state: 'well' }, { state: 'behind' }, { state: 'behind' }],
  });
});

it.each([
  ['a', 'without its store'],
  ['b', 'without b'],
])('when the primary reports %s as unreachable, the cluster verdict contains "%s"', (member, verdict) => {
  const primary = memberStatus('a', 'a', {
    inSync: members,
    mayFail: 0,
    problems: [{ member, reason: 'unreachable' }],
  });
  expect(buildClusterView('log', primary, [])).toMatchObject({ mayFail: 0, verdict: expect.stringContaining(verdict) });
});

it('excludes a member that is blocked by an oversized entry from `mayFail`', () => {
  expect(buildClusterView('log', memberStatus('a', 'a', { peers: [{ id: 'c', tooLargeIndex: 7 }] }), []).mayFail).toBe(
    0,
  );
});

it("`readLogStatus` drops invalid timestamps and peers from a member's status", () => {
  const status = { id: 'a', members, peers: [{ id: 7 }, { id: 'b' }] };
  const awaySince = { b: 'lately', c: new Date(5000).toISOString() };
  expect(readLogStatus({ log: { status, awaySince, contents: { keys: 3, bytes: 9 } } }, 'log')).toMatchObject({
    awaySince: new Map([['c', 5000]]),
    peers: new Map([['b', { lag: 0, getsSnapshot: false }]]),
    store: { keys: 3, bytes: 9, maxBytes: null },
  });
});

it.each([
  ['all', choose(3, ...members), '', 'well', 0],
  ['all', choose(3, ...members), 'c', 'down', 0],
  ['any two', choose(2, ...members), '', 'well', 1],
  ['any pair', or(and('a', 'b'), and('a', 'c'), and('b', 'c')), 'c', 'warning', 0],
  ['a heavy member', weighted({ a: 3, b: 1, c: 1 }), '', 'well', 0],
  ['a heavy member', weighted({ a: 3, b: 1, c: 1 }), 'bc', 'warning', 0],
])('derives cluster health from a flexible quorum of %s (case %#)', (_, phase2, missing, level, mayFail) => {
  const problems = Array.from(missing, (member) => ({ member, reason: 'not-listening' }));
  const own = memberStatus('a', 'a', { problems, quorums: flexible({ phase2 }) });
  expect(buildClusterView('log', own, [])).toMatchObject({ level, mayFail });
});

it.each([
  [true, 'warning'],
  [false, 'well'],
])('if the disk of a follower has `isNearlyFull: %s`, the cluster level is %s', (isNearlyFull, level) => {
  const capacity = [
    { member: 'c', remedy: 'trim', resource: 'disk', unit: 'bytes', used: 90, limit: 100, isNearlyFull },
  ];
  const others = [memberStatus('b', 'a'), memberStatus('c', 'a', { capacity })];
  expect(buildClusterView('log', memberStatus('a', 'a'), others)).toMatchObject({ level });
});
