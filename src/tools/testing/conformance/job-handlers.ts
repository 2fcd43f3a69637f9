import type { Clock } from '../../../core/clock.ts';
import { systemClock } from '../../../core/system.ts';
import { sleep } from '../../../core/waiting/index.ts';
import { Jobs } from '../../../services/jobs/jobs.ts';
import type { Job } from '../../../services/jobs/run.ts';
import { assertEqual, type ConformanceCase } from './case.ts';
import { HOUR, SHORT_MS, type JobTest } from './job-fixture.ts';

/**
 * Job handlers that exceed their timeout in different ways. The name of each handler is also the key of the jobs that
 * run it.
 */
const MISBEHAVIOURS: Readonly<Record<string, (clock: Clock, signal: AbortSignal) => unknown>> = {
  hangs: (clock, signal) => sleep(clock, HOUR, signal),
  // Runs longer than the one second that a worker waits for an aborted handler.
  'ignores its signal': (clock) => sleep(clock, 1200),
  blocks() {
    const until = systemClock.now() + 2 * SHORT_MS;
    while (systemClock.now() < until);
  },
};

/** A conformance case that runs real workers on two job engines that share one storage. */
export function handlerCases(test: JobTest, clock: Clock): ConformanceCase[] {
  return [
    test('keeps the order of keys under handlers that hang, block and ignore their signal', async (f) => {
      const events = new Map(Object.keys(MISBEHAVIOURS).map((key) => [key, [] as string[]]));
      const handler = async ({ key, input, signal }: Job<number>): Promise<void> => {
        events.get(key!)!.push(`start ${input}`);
        try {
          if (input === 1) await MISBEHAVIOURS[key!]!(clock, signal);
        } finally {
          events.get(key!)!.push(`end ${input}`);
        }
      };
      await f.add(
        ...[...events.keys()].flatMap((key) => ['1', '2', '3'].map((input) => ({ id: key + input, key, input }))),
      );
      const workers = [f.engine, f.other].map((engine) =>
        new Jobs(engine, { clock, pollMs: SHORT_MS, onError() {} })
          .queue<number>(f.queue, { timeoutMs: SHORT_MS, maxAttempts: 1 })
          .work(handler, { concurrency: 2 }),
      );
      try {
        await f.until('all handlers to end', () => [...events.values()].every(({ length }) => length >= 6));
      } finally {
        await Promise.all(workers.map((worker) => worker.close()));
      }
      for (const [key, seen] of events)
        assertEqual(`the runs after a handler that ${key}`, seen, [
          'start 1',
          'end 1',
          'start 2',
          'end 2',
          'start 3',
          'end 3',
        ]);
    }),
  ];
}
