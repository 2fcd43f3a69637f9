import { checkNumber } from '../../../base/core/options.js';
import { bounded, type ConformanceCase } from './case.js';
import { StoreBench, type StoreSetup, type StoreTest } from './store-bench.js';
import { entryCases } from './store-entries.js';
import { sessionCases } from './store-sessions.js';
import { watchCases } from './store-watches.js';

/**
 * What every `CoordinationStore` must do, as cases for any test runner. They run on the platform's clock, against an engine that
 * works: `productionCases` tries what happens when servers fail.
 *
 * @throws InvalidOptionError
 */
export function storeCases(setup: StoreSetup): readonly ConformanceCase[] {
  const timeoutMs = checkNumber('timeoutMs', setup.timeoutMs ?? 30_000, { min: 1, integer: false });
  const test: StoreTest = (name, run) => ({
    name,
    run: () =>
      bounded(timeoutMs, async () => {
        const bench = new StoreBench(await setup.place(), setup);
        try {
          await run(await bench.open(), bench);
        } finally {
          await bench.end();
        }
      }),
  });
  return [...entryCases(test), ...sessionCases(test), ...watchCases(test)];
}
