/** The store conformance suite. Each case gets empty storage from `setup.place()`. */
import { checkNumber } from '../../../core/options.ts';
import { skippableCase, type ConformanceCase } from './case.ts';
import { entryCases } from './store-entries.ts';
import { StoreFixture, type StoreSetup, type StoreTest } from './store-fixture.ts';
import { sessionCases } from './store-sessions.ts';
import { watchCases } from './store-watches.ts';

/**
 * Returns the conformance cases that every `CoordinationStore` must pass, for any test runner. They run on the system
 * clock, against a healthy engine. To test server failures, use `productionCases`.
 *
 * @throws InvalidOptionError
 */
export function storeCases(setup: StoreSetup): readonly ConformanceCase[] {
  const timeoutMs = checkNumber('timeoutMs', setup.timeoutMs ?? 30_000, { min: 1, integer: false });
  const test: StoreTest = (name, run) =>
    skippableCase(name, timeoutMs, async () => {
      const fixture = new StoreFixture(await setup.place(), setup);
      try {
        await run(await fixture.open(), fixture);
      } finally {
        await fixture.end();
      }
    });
  return [...entryCases(test), ...sessionCases(test), ...watchCases(test)];
}
