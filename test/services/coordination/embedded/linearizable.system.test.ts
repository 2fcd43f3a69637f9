import { describe, expect, it } from 'vitest';
import { sleepInBackground } from '../../../../src/core/waiting/index.ts';
import type { CoordinationStore, WatchEvent } from '../../../../src/entries/coordination.ts';
import {
  checkLinearizability,
  HistoryRecorder,
  keyValueModel,
  type KeyValueInput,
  type KeyValueOutput,
} from '../../../../src/entries/testing.ts';
import { budget, seedsFor } from '../../../support/budget.ts';
import { ids, StoreCluster } from './store-cluster.ts';

const keys = ['a', 'b', 'c'];

type Recorder = HistoryRecorder<KeyValueInput, KeyValueOutput>;

/** Performs random reads and writes until `isOver` returns true. */
async function runWorkload(
  cluster: StoreCluster,
  store: CoordinationStore,
  name: string,
  recorder: Recorder,
  isOver: () => boolean,
) {
  for (let n = 0; !isOver(); n++) {
    const key = keys[Math.floor(cluster.random() * keys.length)]!;
    const chance = cluster.random();
    const call = async (input: KeyValueInput, act: () => Promise<KeyValueOutput>): Promise<void> => {
      await recorder.record(name, input, act).catch(() => {}); // the history records the outcome
    };
    if (chance < 0.5) {
      await call({ op: 'get', key }, async () => {
        const entry = await store.get(key);
        return entry === null ? { found: false } : { found: true, value: entry.text };
      });
    } else if (chance < 0.9) {
      await call({ op: 'put', key, value: `${name} ${n}` }, async () => void (await store.put(key, `${name} ${n}`)));
    } else {
      await call({ op: 'delete', key }, async () => void (await store.delete(key)));
    }
    await sleepInBackground(cluster.clock, cluster.random() * budget(400, 50));
  }
}

/** Applies watch events to `state`, and records out-of-order revisions in `violations`. */
async function mirrorWatch(
  store: CoordinationStore,
  state: Map<string, string>,
  violations: string[],
  signal: AbortSignal,
) {
  let last = 0n;
  const take = (event: WatchEvent): void => {
    const revision = event.type === 'put' ? event.entry.revision : event.revision;
    if (revision < last) violations.push(`${event.type} of revision ${revision} came after ${last}`);
    last = revision;
    if (event.type === 'delete') state.delete(event.key);
    else if (event.type === 'put') state.set(event.entry.key, event.entry.text);
    else {
      state.clear();
      for (const { key, text } of event.entries) state.set(key, text);
    }
  };
  try {
    for await (const event of store.watch('', { signal })) take(event);
  } catch (error) {
    if (!signal.aborted) throw error;
  }
}

describe('the embedded store, under partitions and crashes', () => {
  it.each(seedsFor(1, 60))(
    'is linearizable, and a watch reaches the same state in revision order (seed %i)',
    async (seed) => {
      const cluster = await StoreCluster.start(seed);
      const recorder: Recorder = new HistoryRecorder({ clock: cluster.clock });
      const clients = Array.from({ length: 4 }, () => cluster.client());
      let isOver = false;
      const workers = clients.map(({ id, store }) => runWorkload(cluster, store, id, recorder, () => isOver));
      const watchedState = new Map<string, string>();
      const violations: string[] = [];
      const end = new AbortController();
      const watching = mirrorWatch(cluster.client().store, watchedState, violations, end.signal);

      const processes = [...ids, ...clients.map(({ id }) => id)];
      for (let step = 0; step < 40; step++) {
        const id = processes[Math.floor(cluster.random() * processes.length)]!;
        if (cluster.random() < 0.15 && ids.includes(id)) await cluster.restart(id);
        else if (cluster.random() < 0.4) cluster.cut(id, cluster.random() < 0.5);
        await cluster.clock.run(cluster.random() * 500);
      }
      for (const id of processes) cluster.cut(id, false);
      await cluster.clock.run(5000); // with some seeds, a majority was cut off almost all the time
      isOver = true;
      await cluster.settled(Promise.all(workers));

      const { entries } = await cluster.settled(clients[0]!.store.list(''));
      const expected = entries.map(({ key, text }) => [key, text]);
      const sorted = (): unknown => [...watchedState].sort(([a], [b]) => (a < b ? -1 : 1));
      await cluster.until(() => JSON.stringify(sorted()) === JSON.stringify(expected));
      end.abort();
      await cluster.settled(watching);
      expect(violations).toEqual([]);
      const history = recorder.history();
      expect(history.filter(({ outcome }) => outcome === 'ok').length).toBeGreaterThan(50);
      expect(checkLinearizability(history, keyValueModel()).verdict).toBe('ok');
    },
  );
});
