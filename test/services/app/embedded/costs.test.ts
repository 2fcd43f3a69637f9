import { AsyncLocalStorage } from 'node:async_hooks';
import { expect, it, onTestFinished, vi } from 'vitest';
import { Mutex } from '../../../../src/entries/coordination.ts';
import type { Clock } from '../../../../src/entries/core.ts';
import { MemoryJournal } from '../../../../src/entries/storage/memory.ts';
import { memorySegmentFiles } from '../../../../src/entries/stream/embedded.ts';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { openCoordinator, saga } from '../../../../src/entries/transaction.ts';
import { MemoryNetwork } from '../../../../src/entries/transport/memory.ts';
import { openAppReplica } from '../../../../src/services/app/embedded/member.ts';
import { drive } from '../../jobs/drive.ts';

/**
 * Opens a single member. Batching uses real event loop turns, but the clock is frozen so that no timer adds a write.
 */
async function open() {
  const time = new VirtualClock(0, 1.8e12);
  const clock: Clock = {
    now: () => time.now(),
    wall: () => time.wall(),
    after: (ms, callback) => time.after(ms, callback),
    soon: (callback) => void setImmediate(callback),
  };
  const journal = new MemoryJournal();
  const append = vi.spyOn(journal, 'append');
  const transport = new MemoryNetwork().transport('a');
  const app = await openAppReplica({ clock, journal, transport, files: memorySegmentFiles(), members: { a: null } });
  onTestFinished(() => drive(time, app.close(), 10));
  await drive(time, app.member.ready(), 10);
  /** Runs the work twice, since the first call opens sessions. Each commit is one fsync in a file journal. */
  async function costOf(work: (round: number) => Promise<unknown>) {
    for (const round of [0, 1]) {
      append.mockClear();
      await work(round);
      for (let turn = 0; turn < 50; turn++) await new Promise((resolve) => setImmediate(resolve));
    }
    const entries = append.mock.calls.flatMap(([records]) => records).filter(({ index }) => index > 0);
    return { commits: append.mock.calls.length, entries: entries.length };
  }
  return { app, clock, costOf };
}

it('a `put` costs one commit, and acquiring and releasing a free lock costs two commits', async () => {
  const { app, costOf } = await open();
  expect(await costOf(() => app.store.put('key', 'value'))).toEqual({ commits: 1, entries: 1 });
  expect(await costOf(() => new Mutex(app.store, 'lock').run(() => {}))).toEqual({ commits: 2, entries: 2 });
});

it('concurrent sagas share log entries, and keep their own async context', async () => {
  const { app, clock, costOf } = await open();
  const context = new AsyncLocalStorage<number>();
  const order = saga('order', async (step) => {
    await step('charge', () => 1, { pivot: true });
    return context.getStore();
  });
  await using sagas = openCoordinator({ store: app.transactions, clock });
  sagas.work([order]);
  const numbers = Array.from({ length: 64 }, (_, at) => at);
  const { entries } = await costOf(async (round) => {
    const results = numbers.map((at) => context.run(at, () => sagas.run(order, `${round}-${at}`)));
    expect(await Promise.all(results)).toEqual(numbers);
  });
  expect(entries / numbers.length).toBeLessThan(0.1);
});

it('adding and claiming a job costs a single commit when a worker is idle', async () => {
  const { app, costOf } = await open();
  const queue = app.jobs.queue('mails');
  const events: string[] = [];
  const finishes: (() => void)[] = [];
  const handler = () => new Promise<void>((finish) => (events.push('started'), finishes.push(finish)));
  queue.work(handler, { concurrency: 3 });
  await costOf(() => queue.counts()); // the worker finds its queue empty
  const { commits } = await costOf(() => queue.add(1).then(() => events.push('added')));
  for (const finish of finishes) finish();
  expect(events).toEqual(['added', 'started', 'added', 'started']);
  expect(commits).toBe(1);
});

it('a job added while an idle worker is closing is stored as `waiting`', async () => {
  const { app, costOf } = await open();
  const queue = app.jobs.queue('mails');
  const worker = queue.work(() => {});
  await costOf(() => queue.add(1));
  await Promise.all([queue.add(2), worker.close()]);
  expect(await queue.counts()).toMatchObject({ waiting: 1 });
});
