import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import { nextRandom, nextUint32, seedRandom, type RandomState } from '../../../core/random.ts';
import { regularTrace, type HeartbeatTrace } from './trace.ts';

/** Options of {@link exponentialTrace}. */
export interface ExponentialTraceOptions {
  /** Equal seeds give equal traces, to the last bit, on every platform. */
  readonly seed: number;
  /** How many heartbeats are sent. */
  readonly heartbeats: number;
  /** The time between two heartbeats, in milliseconds. @defaultValue 1000 */
  readonly intervalMs?: number;
  /**
   * The fraction of heartbeats that are lost.
   *
   * @defaultValue 0.01, as in the simulations of Chen, Toueg & Aguilera (2002)
   */
  readonly loss?: number;
  /**
   * The mean delay of the heartbeats that arrive, in milliseconds.
   * @defaultValue 20, as in the simulations of Chen, Toueg & Aguilera (2002) for an interval of 1000 ms
   */
  readonly meanDelayMs?: number;
}

/**
 * Generates a trace of heartbeats in which each one is lost or delayed independently, with exponentially distributed
 * delays. This is the link that Chen, Toueg & Aguilera simulate (2002, "On the Quality of Service of Failure
 * Detectors", section 7). Use it to compare what `qualityOfNfdS` predicts with what {@link measureDetector} measures.
 *
 * Delays are drawn by von Neumann's method, which only compares random integers, because `Math.log` may differ between
 * platforms in the last bit. Takes O(heartbeats), about 50 ns per heartbeat.
 *
 * @throws InvalidOptionError
 */
export function exponentialTrace(options: ExponentialTraceOptions): HeartbeatTrace {
  const { seed, intervalMs = 1000, loss = 0.01, meanDelayMs = 20 } = options;
  checkOptionKeys('exponentialTrace', options, 'seed heartbeats intervalMs loss meanDelayMs');
  const heartbeats = checkNumber('heartbeats', options.heartbeats, { min: 2, max: 2 ** 28 });
  checkNumber('intervalMs', intervalMs, { min: 0.001, integer: false });
  checkNumber('loss', loss, { min: 0, max: 1, integer: false });
  checkNumber('meanDelayMs', meanDelayMs, { min: 0, integer: false });
  const random = seedRandom(seed);
  const delay = (): number => (nextRandom(random) < loss ? Infinity : meanDelayMs * nextExponential(random));
  return regularTrace(heartbeats, intervalMs, delay);
}

/**
 * Draws an exponentially distributed number with mean 1 and 32 fractional bits (von Neumann 1951, "Various Techniques
 * Used in Connection with Random Digits"). A descending run of uniform numbers that starts at x has odd length with
 * probability e^-x. In that case x is accepted, and each rejection adds 1.
 */
function nextExponential(random: RandomState): number {
  for (let whole = 0; ; whole++) {
    const first = nextUint32(random);
    let descents = 0;
    for (let last = first, next = nextUint32(random); next < last; next = nextUint32(random)) {
      last = next;
      descents++;
    }
    if (descents % 2 === 0) return whole + first / 0x1_0000_0000;
  }
}
