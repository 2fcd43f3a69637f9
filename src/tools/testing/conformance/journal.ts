/** The journal conformance suite. Each case gets empty storage from `setup.place()`. */
import { checkNumber } from '../../../core/options.ts';
import { runWithTimeout, type ConformanceCase } from './case.ts';
import { appendCases } from './journal-append.ts';
import { checkpointCases } from './journal-checkpoint.ts';
import { JournalFixture, type JournalSetup, type JournalSupports, type JournalTest } from './journal-fixture.ts';
import { lifetimeCases } from './journal-lifetime.ts';
import { readCases } from './journal-read.ts';

/**
 * Returns the conformance cases that every `Journal` must pass, for any test runner. They use no platform APIs and wait
 * only for the journal.
 *
 * They do not prove that the journal has synced every write that it reports as durable. For that, write a test that
 * cuts the power at every operation; these cases do so only at a few (see `crashes` of {@link JournalSupports}).
 *
 * @throws InvalidOptionError
 */
export function journalCases(setup: JournalSetup, supports: JournalSupports): readonly ConformanceCase[] {
  const timeoutMs = checkNumber('timeoutMs', setup.timeoutMs ?? 10_000, { min: 1, integer: false });
  const test: JournalTest = (name, run) => ({
    name,
    run: () =>
      runWithTimeout(timeoutMs, async () => {
        const storage = await setup.place();
        const fixture = new JournalFixture(storage, await storage.open(), supports);
        try {
          await run(fixture.journal, fixture);
        } finally {
          await fixture.end();
        }
      }),
  });
  return [...appendCases(test), ...readCases(test), ...checkpointCases(test), ...lifetimeCases(test, supports)];
}
