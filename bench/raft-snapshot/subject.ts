// The child process that fills a store of three members, and times puts and snapshots.
import { setTimeout } from 'node:timers/promises';
import { connectStore } from 'quorate/coordination/node';
import { Cluster } from '../cluster/cluster.ts';
import { atEnd, closeAtEnd } from '../compare/servers.ts';
import { closedLoop, serve, type Load, type Timing } from '../compare/subject.ts';
import { median, quantile } from '../statistics.ts';

const VALUE = 'v'.repeat(128);
const PUT_INTERVAL_MS = 5;
const ONLY_ON_REQUEST = { snapshotEveryEntries: 1e9, snapshotEveryBytes: 1e12 };

/** Starts calls on a fixed schedule, without waiting for earlier ones, so a stall counts for each call it delays. */
async function openLoop(call: () => Promise<unknown>, isDone: (calls: number) => boolean): Promise<Timing> {
  const pending: Promise<number>[] = [];
  for (let due = performance.now(); !isDone(pending.length);) {
    const start = performance.now();
    pending.push(call().then(() => performance.now() - start));
    due += PUT_INTERVAL_MS;
    const earlyMs = due - performance.now();
    if (earlyMs > 0) await setTimeout(earlyMs);
  }
  const latencies = await Promise.all(pending);
  return { count: latencies.length, p50Ms: median(latencies), p99Ms: quantile(latencies, 0.99) };
}

serve(async (keys: string): Promise<Record<string, Load>> => {
  const cluster = await Cluster.start(3, { engine: 'store', ...ONLY_ON_REQUEST });
  atEnd(() => cluster.stop());
  const store = closeAtEnd(await connectStore(cluster.clientOptions));
  let next = 0;
  const put = () => store.put(`key-${next++ % Number(keys)}`, VALUE);
  await closedLoop(512, put).run(Number(keys));
  // Filling uses large batches, which leaves the path of a single put cold.
  await closedLoop(2, put).run(Number(keys) / 100);

  async function timeSnapshot(where: 'leader' | 'all'): Promise<number> {
    const start = performance.now();
    await cluster.snapshot(where);
    return performance.now() - start;
  }
  // A member needs a new entry to take a snapshot, and a follower learns of a commit from the next append.
  const before = () => openLoop(put, (calls) => calls >= 20);
  const during = (where: 'leader' | 'all'): Load => ({
    before,
    async run() {
      let isTaken = false;
      const taken = timeSnapshot(where).finally(() => (isTaken = true));
      const [value, timing] = await Promise.all([taken, openLoop(put, () => isTaken)]);
      return { ...timing, details: [{ name: 'duration', unit: 'ms', value }] };
    },
  });
  return {
    'put before a snapshot': { run: (count) => openLoop(put, (calls) => calls >= count) },
    'put while all members take a snapshot': during('all'),
    'put while the leader takes a snapshot': during('leader'),
    'snapshot of an idle member': {
      before: () => put().then(() => setTimeout(250)),
      run: async () => ({ count: 1, p50Ms: await timeSnapshot('leader') }),
    },
  };
});
