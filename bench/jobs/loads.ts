import { setTimeout } from 'node:timers/promises';
import { closedLoop, type Load, type Timing } from '../compare/subject.ts';
import { median } from '../statistics.ts';
import { CONCURRENCY, type JobQueue } from './contenders.ts';

const BULK = 1000;
/** Long enough for a worker to complete a job and become idle. */
const GAP_MS = 10;
const LISTENING_MS = 50;

export type LoadName = keyof ReturnType<typeof loadsOf>;

/** Tracks the jobs of a queue from `add` to their completion. */
class JobTracker {
  readonly queue: JobQueue;
  /** The number of jobs added but not yet handled. */
  open = 0;
  stopWorker = async (): Promise<unknown> => undefined;
  #firstCallAt: number | undefined;
  #onEmpty = (): void => {};

  constructor(queue: JobQueue) {
    this.queue = queue;
  }

  add(): Promise<unknown> {
    this.open++;
    return this.queue.add();
  }

  async addInBulk(count: number): Promise<void> {
    this.open += count;
    for (; count > 0; count -= BULK) await this.queue.addMany(Math.min(count, BULK));
  }

  untilHandled(): Promise<void> {
    return new Promise((resolve) => (this.open === 0 ? resolve() : (this.#onEmpty = resolve)));
  }

  async untilCommitted(): Promise<void> {
    await this.untilHandled();
    while (await this.queue.hasRunning()) await setTimeout(1);
  }

  /** Starts a worker, and waits until it has drained the backlog. The worker's own start is not timed. */
  async drain(): Promise<Timing> {
    const backlog = this.open;
    this.#firstCallAt = undefined;
    this.stopWorker = await this.queue.work(() => {
      this.#firstCallAt ??= performance.now();
      if (--this.open === 0) this.#onEmpty();
    });
    await this.untilCommitted();
    return { opsPerSecond: (1000 * backlog) / (performance.now() - this.#firstCallAt!) };
  }

  async latencyOf(count: number): Promise<Timing> {
    const waits: number[] = [];
    while (waits.length < count) {
      const start = performance.now();
      await Promise.all([this.add(), this.untilHandled().then(() => waits.push(performance.now() - start))]);
      await setTimeout(GAP_MS);
    }
    return { p50Ms: median(waits) };
  }
}

/** The loads that only add leave their jobs for `work` to drain. */
export function loadsOf(queue: JobQueue) {
  const tracker = new JobTracker(queue);
  const add = closedLoop(CONCURRENCY, () => tracker.add());
  const settle = async (): Promise<unknown> => queue.removeFinished?.();
  const after = (): Promise<unknown> => tracker.stopWorker();
  const before = async (): Promise<void> => {
    await tracker.drain();
    await settle();
    await setTimeout(LISTENING_MS);
  };
  const fillTo = async (count: number): Promise<void> => {
    if (tracker.open > count) await before().then(after);
    await tracker.addInBulk(count - tracker.open);
    await queue.analyze?.();
  };
  return {
    add,
    'add, 1,000 in a call': { run: (count) => tracker.addInBulk(count) },
    work: { before: fillTo, run: () => tracker.drain(), settle, after },
    'from add to done': { before, run: (count) => add.run(count).then(() => tracker.untilCommitted()), settle, after },
    'from add to an idle handler': { before, run: (count) => tracker.latencyOf(count), settle, after },
    // The count is a duration here, since the contenders' rates differ too much for one number of jobs.
    sustained: { before, run: (ms) => sustain(tracker, ms), settle, after },
  } satisfies Record<string, Load>;
}

async function sustain(tracker: JobTracker, ms: number): Promise<Timing> {
  const start = performance.now();
  let count = 0;
  const caller = async (): Promise<void> => {
    for (; performance.now() < start + ms; count++) {
      while (tracker.open > 10 * BULK) await setTimeout(GAP_MS);
      await tracker.add();
    }
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, caller));
  await tracker.untilCommitted();
  return { count };
}
