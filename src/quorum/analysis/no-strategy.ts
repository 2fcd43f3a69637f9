import { QuorateError } from '../../core/errors.ts';
import { checkNumber } from '../../core/options.ts';
import type { ReadWriteSystem } from '../pairs.ts';
import type { QuorumSystem } from '../system.ts';
import { resilience } from './availability.ts';

/** A measure of a strategy: the load of the busiest member, the members asked per request, or the latency. */
export type Measure = 'load' | 'network' | 'latencyMs';

/** No strategy meets the limits. Code `no-strategy`. The message names the limit and the best possible value. */
export class NoStrategyError extends QuorateError {
  static override get name(): string {
    return 'NoStrategyError';
  }

  /** @internal */
  override ofQuorate?(): void {}

  /** The limit that cannot be met; null if each limit can be met alone, but not all together. */
  readonly limit: Measure | 'resilience' | null;

  constructor(limit: Measure | 'resilience' | null, message: string) {
    super('no-strategy', message);
    this.limit = limit;
  }
}

/**
 * Checks that the system can tolerate this many failures, and returns the number.
 *
 * @throws InvalidOptionError; NoStrategyError if even the set of all members cannot survive this many failures
 */
export function requireResilience(system: QuorumSystem | ReadWriteSystem, failures: number): number {
  checkNumber('resilience', failures, { min: 0 });
  const max = failures === 0 ? 0 : resilience(system);
  if (failures <= max) return failures;
  throw new NoStrategyError('resilience', `resilience is ${failures}; it must be at most ${max} in this system`);
}
