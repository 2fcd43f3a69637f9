import type { Clock } from '../../../core/clock.ts';
import { checkNumber } from '../../../core/options.ts';
import { systemRandomId, systemClock } from '../../../core/system.ts';
import type { JobEngine } from '../../../services/jobs/engine.ts';
import { skippableCase, type ConformanceCase } from './case.ts';
import { claimCases } from './job-claims.ts';
import { dataCases } from './job-data.ts';
import { featureCases } from './job-features.ts';
import { JobFixture, type JobEnginePlace, type JobTest } from './job-fixture.ts';
import { handlerCases } from './job-handlers.ts';
import { modelCases } from './job-model.ts';
import { operatingCases } from './job-operating.ts';
import { raceCases } from './job-races.ts';
import { repeatCases } from './job-repeats.ts';
import { roundTripCases } from './job-round-trips.ts';

/** How {@link jobEngineCases} makes engines. */
export interface JobEngineSetup {
  /** Returns the storage for a case. It may be the same each time, since each case uses its own queues. */
  place(): JobEnginePlace | Promise<JobEnginePlace>;
  /**
   * The clock that the cases wait on. If it is a `VirtualClock`, you must advance it until the case ends.
   * @defaultValue the system clock
   */
  readonly clock?: Clock;
  /** The timeout for each case, in milliseconds. Each single wait is limited to half of it. @defaultValue 60000 */
  readonly timeoutMs?: number;
}

/**
 * Returns the conformance cases that every `JobEngine` must pass, for any test runner. They need a healthy server, and
 * do not delete their queues. The cases of an optional method or capability are skipped if the engine lacks it.
 *
 * Vitest and `node:test` report a skipped case as such. Other runners show it as passed; call
 * `run({ skip: console.log })` to see the reason.
 *
 * @throws InvalidOptionError
 */
export function jobEngineCases(setup: JobEngineSetup): readonly ConformanceCase[] {
  const timeoutMs = checkNumber('timeoutMs', setup.timeoutMs ?? 60_000, { min: 1, integer: false });
  const waitLimit = { clock: setup.clock ?? systemClock, timeoutMs: timeoutMs / 2 };
  const test: JobTest = (name, run) =>
    skippableCase(name, timeoutMs, async () => {
      const storage = await setup.place();
      const engines: JobEngine[] = [];
      try {
        while (engines.length < 2) engines.push(await storage.open());
        const queue = `kit${systemRandomId().slice(0, 16)}`;
        await run(new JobFixture(engines[0]!, engines[1]!, queue, waitLimit));
      } finally {
        await Promise.allSettled(engines.map((engine) => engine.close()));
        await storage.remove?.();
      }
    });
  return [
    dataCases,
    claimCases,
    operatingCases,
    raceCases,
    repeatCases,
    featureCases,
    roundTripCases,
    modelCases,
    handlerCases,
  ].flatMap((cases) => cases(test, waitLimit.clock));
}
