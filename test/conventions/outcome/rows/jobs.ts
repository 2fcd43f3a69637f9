import { Jobs, type Queue } from '../../../../src/entries/jobs.ts';
import { memoryJobs } from '../../../../src/entries/jobs/embedded.ts';
import type { Row, Table } from '../driver.ts';
import { DENIED, ENGINE_FAULTS, LOCK_LOST, SOCKET_FAULTS } from '../faults.ts';
import type { Trial } from '../trial.ts';

type Call = (queue: Queue, options: { signal: AbortSignal }) => unknown;
type Prepare = (direct: Queue, trial: Trial) => unknown;

const onQueue =
  (call: Call, prepare: Prepare = () => {}): Row =>
  async (trial) => {
    const { engine } = trial.keep(memoryJobs(trial.options));
    const direct = trial.keep(new Jobs(engine, trial.options)).queue('q');
    const queue = trial.subject(new Jobs(trial.faulty(engine), trial.options)).queue('q');
    await prepare(direct, trial);
    const view = async (): Promise<unknown> => {
      const { waiting, dead, isPaused } = await direct.counts();
      const job = await direct.get('0');
      return [waiting, dead, isPaused, job?.runAt, job?.isCancelled, (await direct.schedules()).length];
    };
    return [() => call(queue, { signal: trial.signal }), view];
  };

const idsOf = (count: number): string[] => Array.from({ length: count }, (_, index) => `${index}`);
const waiting = (ids: readonly string[]) => (queue: Queue) =>
  queue.addMany(ids.map((id) => ({ id, input: 0, delayMs: 3_600_000 })));
const dead = (ids: readonly string[]) => (queue: Queue) => waiting(ids)(queue).then(() => queue.cancel(ids));

/** Starts a job with a key, whose handler ends only when its signal aborts. */
async function running(queue: Queue): Promise<void> {
  await queue.add(0, { id: '0', key: 'k' });
  await new Promise<void>((started) => {
    queue.work(({ signal }) => new Promise((end) => (started(), signal.addEventListener('abort', end))), {
      drainMs: 0,
    });
  });
}

/** The rows of the calls that split their ids into batches. */
const changesOf = (ids: readonly string[], condition: string): Table['rows'] => ({
  [`Queue.addMany${condition}`]: onQueue((queue, options) =>
    queue.addMany(
      ids.map((input) => ({ input })),
      options,
    ),
  ),
  [`Queue.cancel${condition}`]: onQueue((queue, options) => queue.cancel(ids, options), waiting(ids)),
  [`Queue.runNow${condition}`]: onQueue((queue, options) => queue.runNow(ids, options), waiting(ids)),
  [`Queue.remove${condition}`]: onQueue((queue, options) => queue.remove(ids, options), waiting(ids)),
  [`Queue.retry${condition}`]: onQueue((queue, options) => queue.retry(ids, options), dead(ids)),
  [`Queue.clear${condition}`]: onQueue((queue, options) => queue.clear('waiting', options), waiting(ids)),
});

const hourly = { everyMs: 3_600_000, input: 0 };

export const jobs: Table = {
  faults: ENGINE_FAULTS,
  rows: {
    ...changesOf(idsOf(2), ''),
    'Queue.add': onQueue((queue, options) => queue.add(0, options)),
    'Queue.add, with ifWaiting': onQueue((queue, options) => queue.add(0, { ...options, key: 'k', ifWaiting: 'keep' })),
    'Queue.remove, while the job runs': onQueue((queue, options) => queue.remove('0', options), running),
    'Queue.clear, while another job runs': onQueue(
      (queue, options) => queue.clear('waiting', options),
      (queue) => running(queue).then(() => waiting(['1'])(queue)),
    ),
    'Queue.pause': onQueue((queue, options) => queue.pause(options)),
    'Queue.resume': onQueue(
      (queue, options) => queue.resume(options),
      (queue) => queue.pause(),
    ),
    'Queue.schedule': onQueue((queue, options) => queue.schedule('s', { ...hourly, ...options })),
    'Queue.unschedule': onQueue(
      (queue, options) => queue.unschedule('s', options),
      (queue) => queue.schedule('s', hourly),
    ),
  },
};

export const jobBatches: Table = {
  faults: [DENIED, SOCKET_FAULTS[0]!, LOCK_LOST],
  rows: changesOf(idsOf(1001), ', in several batches'),
};
