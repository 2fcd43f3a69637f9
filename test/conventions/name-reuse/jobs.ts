import { expect } from 'vitest';
import type { Job } from 'quorate/jobs';
import { memoryJobs } from 'quorate/jobs/embedded';
import { VirtualClock } from 'quorate/testing';
import { sleep } from '../../../src/core/waiting/index.ts';
import { drive } from '../../services/jobs/drive.ts';
import { World } from '../../services/jobs/world.ts';
import type { Rows } from '../parts.ts';

/** Removes a running job, which is replaced after `afterMs`. Returns the job that has its id in the end. */
async function removeWhileReplaced({ afterMs }: { readonly afterMs: number }) {
  const clock = new VirtualClock(0, 1.8e12);
  await using jobs = memoryJobs({ clock });
  const { engine } = jobs;
  const queue = jobs.queue('q');
  await drive(clock, queue.add('first', { id: 'x', key: 'k' }));
  await drive(clock, engine.claim('q', { id: 'c', isRepeat: false, maxJobs: 1, ttlMs: 60_000, limits: {} }));
  const removal = queue.remove('x');
  if (afterMs > 0) await drive(clock, sleep(clock, afterMs), 10);
  // Another process finishes the job and reuses its id before this process polls.
  const second = { queue: 'q', id: 'x', key: null, priority: 0, input: '"second"', meta: '', children: null };
  const get = engine.get.bind(engine);
  const replace = () =>
    engine
      .settle('q', [{ id: 'x', claim: 'c', type: 'done' }])
      .then(() => engine.add([{ ...second, delayMs: 0, runAt: 0, maxJobs: 9 }]));
  let replaced: Promise<unknown> | undefined;
  engine.get = (...args) => (replaced ??= replace()).then(() => get(...args));
  await drive(clock, removal, 500);
  return await drive(clock, engine.get('q', 'x'));
}

const CLEANUP_MS = 500;

/** A worker whose handlers run until their abort, and then clean up for `CLEANUP_MS`. */
function slowlyStoppingWorker() {
  const [world, seen, log] = [new World(), [] as Job[], [] as string[]];
  const queue = world.open().queue<number>('q');
  const handler = async (job: Job<number>): Promise<void> => {
    seen.push(job);
    log.push(`start ${job.input}`);
    await world.sleep(Infinity, job.signal);
    await world.sleep(CLEANUP_MS);
    log.push(`end ${job.input}`);
  };
  queue.work(handler, { concurrency: 3, ttlMs: 3000, drainMs: 0 });
  const replaceJob = async (input: number, key?: string): Promise<void> => {
    await queue.remove('x');
    await queue.add(input, { id: 'x', ...(key !== undefined && { key }) });
    await world.run(10_000);
  };
  return { seen, log, replaceJob };
}

export default {
  jobs: {
    async 'removing a running job leaves a new job with the same id intact'() {
      expect(await removeWhileReplaced({ afterMs: 100 })).toMatchObject({ input: '"second"' });
    },

    async 'removing a running job leaves a new job intact that took its id before the first read'() {
      expect(await removeWhileReplaced({ afterMs: 0 })).toMatchObject({ input: '"second"' });
    },

    async 'a job keeps its lease when the handler of a removed job with the same id ends'() {
      const { seen, replaceJob } = slowlyStoppingWorker();
      for (const input of [1, 2]) await replaceJob(input);
      expect(seen.map(({ signal }) => signal.aborted)).toEqual([true, false]);
    },

    async 'a schedule that is closed and opened again keeps running when its old handle is closed twice'() {
      const world = new World();
      const queue = world.open().queue('q');
      const open = () => world.end(queue.schedule('s', { everyMs: 10_000, overlap: 'allow' }));
      const old = await open();
      void old.close();
      await open();
      await world.end(old.close());
      await world.run(30_000);
      expect(await queue.counts()).toMatchObject({ waiting: 3 });
    },

    async 'handlers of a key never overlap, however often its running job is replaced'() {
      const { log, replaceJob } = slowlyStoppingWorker();
      for (const input of [1, 2, 3]) await replaceJob(input, 'k');
      expect(log).toEqual(['start 1', 'end 1', 'start 2', 'end 2', 'start 3']);
    },
  },
} satisfies Rows;
