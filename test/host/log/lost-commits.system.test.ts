import { describe, expect, it } from 'vitest';
import { nextRandom, seedRandom } from '../../../src/core/random.ts';
import { snapshotConflicts, extendHistory, parseHistoryField } from '../../../src/host/consensus/history.ts';
import {
  highestKnownCommit,
  restoreCommitMarker,
  takeCommitMarker,
} from '../../../src/raft/leader-log/commit-marker.ts';
import { replay } from '../../../src/raft/leader-log/state.ts';
import { initialState } from '../../../src/raft/state.ts';
import { seedsFor } from '../../support/budget.ts';
import { numberedLines, startLogCluster } from '../../support/log-cluster.ts';
import {
  runDataLossScenario,
  commit,
  protocols,
  type DataLossScenario,
  type Node,
  type Options,
} from './lost-commits.ts';

describe.each(protocols)('%s', (_, open) => {
  it.each<[string, DataLossScenario]>([
    ['it was killed', { isKilled: true }],
    [
      'all members have compacted their logs',
      { goodTakesSnapshot: true, meanwhile: [9, 'snapshot', 'restart', 2, 'snapshot'] },
    ],
    ['it has compacted its log', { goodTakesSnapshot: true }],
    ['a term was used twice', { forgetsVote: true, meanwhile: [9, 'restart'] }],
    [
      'a term was reused for the same number of commands',
      { forgetsVote: true, meanwhile: [6, 'restart with little memory'] },
    ],
  ])('a member with the only copy of committed commands halts and preserves them, even if %s', async (_, scenario) => {
    const { failures, isOnDisk } = await runDataLossScenario(open, scenario);
    expect([failures[0], isOnDisk]).toEqual(['journal-diverged', true]);
  });

  it.each([4, 5, 6, 7])(
    'a diverged member halts when the leader has taken a snapshot after %i new commands',
    async (count) => {
      for (const goodTakesSnapshot of [false, true]) {
        const { failures } = await runDataLossScenario(open, { goodTakesSnapshot, meanwhile: [count, 'snapshot', 2] });
        expect(failures).toEqual(['journal-diverged', 'journal-diverged']);
      }
    },
  );

  it.each(seedsFor(1, 100))('a stale or truncated journal never loses commands silently (seed %i)', async (seed) => {
    const random = seedRandom(seed, 0);
    const draw = <Value>(...values: Value[]): Value => values[Math.floor(nextRandom(random) * values.length)]!;
    const step = () => draw<number | 'snapshot' | 'restart'>(1, 5, 12, 'snapshot', 'restart');
    const scenario = {
      keeps: draw(0, nextRandom(random), 1),
      goodIsLeader: draw(false, true),
      isKilled: draw(false, true),
      goodTakesSnapshot: draw(false, true),
      meanwhile: [step(), step(), step(), step(), 1],
    };
    const { failures, isKept, isOnDisk } = await runDataLossScenario(open, scenario, seed);
    expect(isOnDisk).toBe(true);
    if (!isKept) expect(failures, JSON.stringify(scenario)).toEqual(['journal-diverged', 'journal-diverged']);
    if (scenario.keeps === 1) expect(failures).toEqual([undefined, undefined]);
  });

  it('a member carries the term history of an installed snapshot into its next snapshot', async () => {
    const cluster = await startLogCluster<Node, Options>(open, { trailingEntries: 0 });
    const leader = await cluster.leader();
    const late = cluster.others(leader.id)[0]!;
    await cluster.stop(late);
    await cluster.run(110);
    await commit(cluster, numberedLines(3));
    await cluster.settled(leader.node.snapshot());
    const member = await cluster.start(late);
    await cluster.until('the snapshot', () => member.notebook.restored > 0);
    await commit(cluster, numberedLines(3));
    await cluster.settled(member.node.read().then(() => member.node.snapshot()));
    const histories = [leader, member].map(async ({ journal }) => {
      const piece = await journal.readCheckpoint(journal.appended[0]![0]!.group, 0, 1000);
      return /history[^[]*/.exec(Buffer.from(piece!.data).toString('latin1'))![0];
    });
    expect(await histories[1]).toBe(await histories[0]);
  });
});

it('persisting the commit index needs no extra append until the node closes', async () => {
  const cluster = await startLogCluster<Node, Options>(protocols[0]![1], {});
  await commit(cluster, ['first']);
  const { appended } = cluster.get('a').journal;
  appended.length = 0;
  for (const text of numberedLines(3)) await commit(cluster, [text]);
  await cluster.run(200);
  await cluster.stop('a');
  expect(appended.map((records) => records.length)).toEqual([2, 2, 2, 1]);
});

function stateWith(...terms: number[]) {
  const state = initialState({ id: 'a' });
  terms.forEach((term, i) => replay(state, { type: 'noop', index: i + 1, term, data: null }));
  return state;
}

it('the commit index is persisted once, and restored only if the log still has that entry', () => {
  const state = Object.assign(stateWith(1, 2, 2, 2), { commitIndex: 4, storedIndex: 3 });
  const note = takeCommitMarker(state)!;
  expect(takeCommitMarker(state)).toBeNull();
  const recalled = [stateWith(1, 2, 2), stateWith(1, 2, 3), stateWith(1, 2)].map((restarted) => {
    replay(restarted, note);
    restoreCommitMarker(restarted);
    return highestKnownCommit(restarted);
  });
  expect(recalled).toEqual([3, 0, 0]);
});

it("a snapshot's term history detects conflicts only within the last 256 terms", () => {
  const entries = Array.from({ length: 600 }, (_, index) => ({ index, term: String(index >> 1) }));
  const history = [...entries, ...entries.slice(0, 9)].reduce(extendHistory, []);
  const judged = [87, 88, 89, 90, 599, 600].map((index) => snapshotConflicts({ index: 599, history }, index, '45'));
  expect(judged).toEqual([false, true, true, false, true, false]);
  expect(snapshotConflicts({ index: 599, history }, 90, undefined)).toBe(false);
  expect(parseHistoryField({ history: [{ index: 1, term: 1 }] })).toEqual({});
});
