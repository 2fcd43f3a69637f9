import { checkNumber } from '../../../core/options.ts';
import { systemClock } from '../../../core/system.ts';
import { runWithTimeout, type ConformanceCase } from './case.ts';
import { deliveryCases } from './transport-delivery.ts';
import {
  TransportFixture,
  type TransportSetup,
  type TransportSupports,
  type TransportTest,
} from './transport-fixture.ts';
import { lifetimeCases } from './transport-lifetime.ts';
import { limitCases } from './transport-limits.ts';

/** An upper bound on the number of waits in a case, which sets the case's overall timeout. */
const MAX_WAITS = 10;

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
  const waitLimit = { clock: setup.clock ?? systemClock, timeoutMs };
  const test: TransportTest = (name, run) => ({
    name,
    run: () =>
      runWithTimeout(MAX_WAITS * timeoutMs, async () => {
        const fixture = new TransportFixture(await setup.network(), supports, waitLimit);
        try {
          await run(fixture);
        } finally {
          await fixture.end();
        }
      }),
  });
  return [...deliveryCases(test, supports), ...limitCases(test, supports), ...lifetimeCases(test, supports)];
}
