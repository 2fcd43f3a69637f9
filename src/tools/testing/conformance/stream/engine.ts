import type { Clock } from '../../../../core/clock.ts';
import { checkNumber } from '../../../../core/options.ts';
import { systemRandomId, systemClock } from '../../../../core/system.ts';
import type { StreamEngine } from '../../../../services/stream/engine.ts';
import { skippableCase, skipUnless, type ConformanceCase } from '../case.ts';
import { StreamFixture, type StreamTest } from './fixture.ts';
import { groupCases } from './groups.ts';
import {
  byteCases,
  offsetAndIdCases,
  optionalCases,
  raceCases,
  readCases,
  recordCases,
  retentionCases,
  sizeCases,
  streamCases,
} from './log.ts';
import { partitionCases, removalCases } from './partitions.ts';
import { keyCases, repeatedAppendCases, versionCases } from './versions.ts';

/** The storage that all engines of one case share. It may hold other streams. */
export interface StreamEnginePlace {
  /** Connects an engine. Each case opens two. */
  open(): StreamEngine | Promise<StreamEngine>;
  /** Deletes the storage, after its engines are closed. @defaultValue no cleanup */
  remove?(): void | Promise<void>;
}

/** How {@link streamEngineCases} makes engines. */
export interface StreamEngineSetup {
  /** Returns the storage for a case. It may be the same each time, since each case uses its own streams. */
  place(): StreamEnginePlace | Promise<StreamEnginePlace>;
  /** How many partitions each stream has. Set it if the server chooses the number. @defaultValue 2 */
  readonly partitions?: number;
  /**
   * The clock that the cases wait on. If it is a `VirtualClock`, you must advance it until the case ends.
   * @defaultValue the system clock
   */
  readonly clock?: Clock;
  /** The timeout for each case, in milliseconds. Each single wait is limited to half of it. @defaultValue 60000 */
  readonly timeoutMs?: number;
}

/**
 * Returns the conformance cases that every `StreamEngine` must pass, for any test runner. A case is skipped if
 * `caps` says that the engine lacks the feature under test. The cases need a healthy server, and do not delete their
 * streams.
 *
 * Set `partitions` if the server chooses the number of partitions; the minimum is 2.
 *
 * @throws InvalidOptionError
 */
export function streamEngineCases(setup: StreamEngineSetup): readonly ConformanceCase[] {
  const timeoutMs = checkNumber('timeoutMs', setup.timeoutMs ?? 60_000, { min: 1, integer: false });
  const partitions = checkNumber('partitions', setup.partitions ?? 2, { min: 2 });
  const fixtureOptions = { clock: setup.clock ?? systemClock, timeoutMs: timeoutMs / 2, partitions };
  const test: StreamTest = (name, run, requiredCapability) =>
    skippableCase(name, timeoutMs, async () => {
      const storage = await setup.place();
      const engines: StreamEngine[] = [];
      try {
        while (engines.length < 2) engines.push(await storage.open());
        if (requiredCapability !== undefined)
          skipUnless(Boolean(engines[0]!.caps[requiredCapability]), `caps.${requiredCapability}`);
        await run(new StreamFixture(engines[0]!, engines[1]!, `kit${systemRandomId().slice(0, 16)}`, fixtureOptions));
      } finally {
        await Promise.allSettled(engines.map((engine) => engine.close()));
        await storage.remove?.();
      }
    });
  const caseGroups = [
    recordCases,
    readCases,
    byteCases,
    sizeCases,
    offsetAndIdCases,
    optionalCases,
    raceCases,
    retentionCases,
    streamCases,
    versionCases,
    repeatedAppendCases,
    keyCases,
    groupCases,
    partitionCases,
    removalCases,
  ];
  return caseGroups.flatMap((cases) => cases(test));
}
