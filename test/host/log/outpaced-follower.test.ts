import { expect, it } from 'vitest';
import { ProblemWatch } from '../../../src/host/log/problem-watch.ts';
import { stuckProblem } from '../../../src/host/log/problems.ts';

/**
 * Returns a leader's problems after some checks. A check is the leader's snapshot index, and a letter for follower `b`:
 * it needs the `s`napshot, needs it but is `q`uiet, or needs only `e`ntries.
 */
function problemsAfter(checks: string, progress = 1) {
  let [now, index, need] = [0, 0, ''];
  const log = { snapshotIndex: 0 };
  const state = { log, leader: 'a', introduced: true, introductions: {}, acquaintances: {} };
  const node = {
    clock: { now: () => now },
    electionTimeoutMs: 1000,
    machine: { state: () => state },
    transport: { id: 'a', status: () => ({ peers: [{ id: 'b', connected: true }] }) },
    currentMembers: () => [{ id: 'b', address: null }],
    diagnostics: () => ({
      isMember: true,
      behind: [{ id: 'b', index, snapshotBytes: 0, needsSnapshot: need !== 'e' }],
      silent: need === 'q' ? ['b'] : [],
    }),
  };
  const watch = new ProblemWatch(node as never, () => {});
  for (const check of checks.split(' ')) {
    [now, index, log.snapshotIndex, need] = [now + 1000, index + progress, Number(check[0]), check[1]!];
    watch.heartbeatAnswered();
  }
  return watch.find(0);
}

const position = { id: 'b', index: 0, snapshotBytes: 0 };

it.each(['1s 2s 3s', '1s 2s 3s 4s', '1s 1e 2s 2e 3s'])(
  'reports a follower that keeps needing newer snapshots as outpaced (check sequence: %s)',
  (checks) => {
    expect(problemsAfter(checks)).toEqual([stuckProblem({ ...position, isOutpaced: true })]);
  },
);

it.each(['1s 2s 2s', '1s 2s 3e 4s', '1s 2q 3s', '1s 2s 3s 3e'])(
  'reports no problem for a follower that is not outpaced by snapshots (check sequence: %s)',
  (checks) => {
    expect(problemsAfter(checks)).toEqual([]);
  },
);

it('a follower is listed as stuck after five checks without progress', () => {
  expect(problemsAfter('1e 1e 1e 1e 1e', 0)).toEqual([]);
  expect(problemsAfter('1e 1e 1e 1e 1e 1e', 0)).toEqual([stuckProblem(position)]);
});
