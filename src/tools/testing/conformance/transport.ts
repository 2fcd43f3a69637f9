import { checkNumber } from '../../../base/core/options.js';
import { systemClock } from '../../../base/core/system.js';
import { bounded, type ConformanceCase } from './case.js';
import { TransportBench, type TransportSetup, type TransportSupports, type TransportTest } from './transport-bench.js';
import { deliveryCases } from './transport-delivery.js';
import { lifetimeCases } from './transport-lifetime.js';
import { limitCases } from './transport-limits.js';

/** An upper bound on the number of waits in a case, which sets the case's overall timeout. */
const MOST_WAITS = 10;

/**
 * Returns the conformance cases that every `Transport` must pass, for any test runner. They run on the system clock or
 * one that you give, use no platform APIs, and wait for events instead of sleeping.
 *
 * The cases use the same kind of transport at both ends, on a working network. Write your own tests for malformed
 * bytes, lost connections and full system buffers.
 *
 * @throws InvalidOptionError
 */
export function transportCases(setup: TransportSetup, supports: TransportSupports): readonly ConformanceCase[] {
  const timeoutMs = checkNumber('timeoutMs', setup.timeoutMs ?? 5000, { min: 1, integer: false });
  const patience = { clock: setup.clock ?? systemClock, timeoutMs };
  const test: TransportTest = (name, run) => ({
    name,
    run: () =>
      bounded(MOST_WAITS * timeoutMs, async () => {
        const bench = new TransportBench(await setup.network(), supports, patience);
        try {
          await run(bench);
        } finally {
          await bench.end();
        }
      }),
  });
  return [...deliveryCases(test, supports), ...limitCases(test, supports), ...lifetimeCases(test, supports)];
}
