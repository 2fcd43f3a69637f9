import assert from 'node:assert/strict';
import { counter, map, MergeState } from '../../../src/entries/merge.ts';
import { CounterTombstones } from '../../../src/replication/merge/replica/counter-marks.ts';
import { CounterTakeover } from '../../../src/replication/merge/replica/counter-takeover.ts';

const shape = { counts: map(counter()) };

/** One run of a replica, without a network. */
export function startRun(id: string, number: number, peers: readonly string[], journal?: Uint8Array) {
  const state = new MergeState(shape, { id, random: () => number / 10_000 });
  if (journal !== undefined) state.merge(journal);
  const { store, actor, data } = state;
  store.remover = actor;
  const marks = new CounterTombstones(store, shape, actor);
  store.listen({ added: (entry) => marks.added(entry), removed: (entry) => marks.removed(entry), written: () => {} });
  const takeover = new CounterTakeover(state.replica, shape, () => {});
  takeover.setPeers(peers);
  function close(): Uint8Array {
    takeover.end();
    return state.encode();
  }
  return { state, takeover, counts: data.counts, close, sweep: () => marks.sweep(takeover.absorbableRuns) };
}

const STEPS = ['sync', 'restart', 'add', 'delete', 'peer deletes', 'switch copy'] as const;

/** Runs two copies of one journal beside a peer, which has seen only part of the journal's share. */
function check(steps: readonly (typeof STEPS)[number][], olderShare: number): void {
  const older = startRun('a', 0, ['b']);
  if (olderShare > 0) older.counts.get('n').add(olderShare);
  const [first, peer] = [startRun('a', 1, ['b'], older.close()), startRun('b', 1, [])];
  first.counts.get('n').add(1);
  peer.state.merge(first.state.encode());
  first.counts.get('n').add(2);
  const journal = first.close();
  let [run, copy] = [startRun('a', 2, ['b'], journal), startRun('a', 3, ['b'], journal)];
  let expected = 3 + olderShare;
  const ending = ['sync', 'switch copy', 'sync', 'sync', 'switch copy', 'sync', 'sync'] as const;
  for (const [n, step] of [...steps, ...ending].entries()) {
    if (step === 'sync') {
      peer.state.merge(run.state.encode());
      run.state.merge(peer.state.encode());
      run.takeover.onCompared('b', peer.state.store.context);
    } else if (step === 'restart') run = startRun('a', 4 + n, ['b'], run.close());
    else if (step === 'switch copy') [run, copy] = [copy, run];
    else if (step === 'add') {
      run.counts.get('n').add(4 << n);
      expected |= 4 << n;
    } else if (step === 'peer deletes' || !steps.includes('switch copy')) {
      const { counts } = step === 'delete' ? run : peer;
      expected &= ~counts.get('n').value;
      counts.delete('n');
    }
    for (const { sweep } of [run, peer]) sweep();
  }
  for (const { counts } of [run, peer])
    assert.deepEqual([counts.get('n').value, counts.has('n'), steps], [expected, expected > 0, steps]);
}

/** Checks every sequence of `depth` steps, and returns their number. */
export function checkAllOrders(depth: number, steps: readonly (typeof STEPS)[number][] = []): number {
  if (steps.length < depth) return STEPS.reduce((sum, step) => sum + checkAllOrders(depth, [...steps, step]), 0);
  for (const olderShare of [0, 1 << 20]) check(steps, olderShare);
  return 1;
}
