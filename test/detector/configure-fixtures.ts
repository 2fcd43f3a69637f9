import * as fc from 'fast-check';
import { isQuorateError } from '../../src/entries/core.ts';
import { configureNfdS, type UnattainableQualityError, type NfdSRequirements } from '../../src/entries/detector.ts';

/** Returns the UnattainableQualityError that `configureNfdS` throws, if any. */
export function configureError(requirements: NfdSRequirements): UnattainableQualityError | undefined {
  try {
    configureNfdS(requirements);
    return undefined;
  } catch (error) {
    if (isQuorateError(error, 'unattainable-quality')) return error as UnattainableQualityError;
    throw error;
  }
}

export const requirements = fc.record({
  detectionTimeMs: fc.double({ min: 20, max: 2000, noNaN: true }),
  mistakeRecurrenceMs: fc.double({ min: 0, max: 12, noNaN: true }).map((digits) => 10 ** digits),
  mistakeDurationMs: fc.double({ min: 0.5, max: 5, noNaN: true }).map((digits) => 10 ** digits),
  loss: fc.oneof(fc.constant(0), fc.double({ min: 0, max: 0.8, noNaN: true })),
  minIntervalMs: fc.constantFrom(5, 10, 20),
});
