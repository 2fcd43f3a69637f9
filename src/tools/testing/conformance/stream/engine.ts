import type { Clock } from '../../../../base/core/clock.js';
import { checkNumber } from '../../../../base/core/options.js';
import { checkClock, systemLabel } from '../../../../base/core/system.js';
import type { StreamEngine } from '../../../../services/stream/engine.js';
import { bounded, type ConformanceCase } from '../case.js';
import { StreamBench, type StreamTest } from './bench.js';
import { groupCases } from './groups.js';
import { raceCases, recordCases, retentionCases, sizeCases, streamCases } from './log.js';
import { keyCases, versionCases } from './versions.js';

/** What the engines of one case share. Other streams may be there. */
export interface StreamEnginePlace {
  /** Connects an engine. Each case opens two. */
  open(): StreamEngine | Promise<StreamEngine>;
  /** Removes the place; its engines are closed. @defaultValue nothing is left */
  remove?(): void | Promise<void>;
}

/** How {@link streamEngineCases} makes engines. */
export interface StreamEngineSetup {
  /** Makes a place for each case. It may be the same each time, since each case has streams of its own. */
  place(): StreamEnginePlace | Promise<StreamEnginePlace>;
  /** How many partitions the streams have, for a server that decides that itself. @defaultValue 2 */
  readonly partitions?: number;
  /** What the cases wait by. Run a `VirtualClock` yourself until the case ends. @defaultValue the platform's */
  readonly clock?: Clock;
  /** How long a case may take. It waits half as long for any one thing. @defaultValue 60000 */
  readonly timeoutMs?: number;
}

/**
 * What every `StreamEngine` must do, as cases for any test runner. A case passes at once if `caps` says that the engine lacks what it
 * tries. They need a server that works, and leave their streams behind.
 *
 * @throws InvalidOptionError
 */
export function streamEngineCases(setup: StreamEngineSetup): readonly ConformanceCase[] {
  const timeoutMs = checkNumber('timeoutMs', setup.timeoutMs ?? 60_000, { min: 1, integer: false });
  const partitions = checkNumber('partitions', setup.partitions ?? 2, { min: 2 });
  const waiting = { clock: checkClock(setup.clock), patienceMs: timeoutMs / 2, partitions };
  const test: StreamTest = (name, run, needs) => ({
    name,
    run: () =>
      bounded(timeoutMs, async () => {
        const place = await setup.place();
        const engines: StreamEngine[] = [];
        try {
          while (engines.length < 2) engines.push(await place.open());
          if (needs !== undefined && !engines[0]!.caps[needs]) return;
          await run(new StreamBench(engines[0]!, engines[1]!, `kit${systemLabel().slice(0, 16)}`, waiting));
        } finally {
          await Promise.allSettled(engines.map((engine) => engine.close()));
          await place.remove?.();
        }
      }),
  });
  const all = [recordCases, sizeCases, raceCases, retentionCases, streamCases, versionCases, keyCases, groupCases];
  return all.flatMap((cases) => cases(test));
}
