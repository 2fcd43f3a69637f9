import {
  checkFunction,
  checkNumber,
  checkOptionKeys,
  checkOptions,
  InvalidOptionError,
  systemRandom,
  type Clock,
} from '../../core/index.js';
import { verdictOf, type Verdict } from '../verdict.js';
import { CountWindow, TimeWindow, type OutcomeWindow } from './outcome-window.js';

/** `closed`: calls pass. `open`: none does. `half-open`: some pass as probes. */
export type BreakerState = 'closed' | 'open' | 'half-open';

/** Options of {@link CircuitBreaker}. */
export interface CircuitBreakerOptions {
  /** Opens when this part of the calls in the window failed. @defaultValue 0.5 */
  readonly failureRate?: number;
  /** Judges the calls of this time. @defaultValue 10000, as Hystrix does */
  readonly windowMs?: number;
  /** Judges so many calls instead, however old. For calls that are rare. */
  readonly windowCalls?: number;
  /** Opens after so many calls in the window at the earliest. @defaultValue 20, or `windowCalls` if that is less */
  readonly minCalls?: number;
  /** How long it stays open. Each failed probe doubles that, up to `maxOpenMs`. @defaultValue 5000 */
  readonly openMs?: number;
  /** How long it stays open at most. @defaultValue 60000 */
  readonly maxOpenMs?: number;
  /** How many calls decide whether it closes, by the same `failureRate`. @defaultValue 1 */
  readonly probes?: number;
  /** A probe that takes longer counts as failed. @defaultValue 10000 */
  readonly probeTimeoutMs?: number;
  /** A call that takes longer counts as failed. @defaultValue none */
  readonly slowCallMs?: number;
  /**
   * Says what an error means: `failed`, or `ignored` when it says nothing of what was called.
   *
   * @defaultValue `ignored` if the caller gave up, is at fault, or got a valid no such as `not-found`; else `failed`
   */
  readonly judge?: (error: unknown, signal: AbortSignal | undefined) => Verdict;
  /** Called after each change. */
  readonly onStateChange?: (state: BreakerState) => void;
  /** Uniform in [0, 1). @defaultValue `Math.random` */
  readonly random?: () => number;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
}

export type BreakerSettings = Required<
  Omit<CircuitBreakerOptions, 'windowMs' | 'windowCalls' | 'clock' | 'onStateChange'>
> &
  Pick<CircuitBreakerOptions, 'onStateChange'> & { readonly window: OutcomeWindow };

const KEYS = `failureRate windowMs windowCalls minCalls openMs maxOpenMs probes probeTimeoutMs slowCallMs judge
  onStateChange random clock`;

/** @throws InvalidOptionError */
export function checkBreaker(options: CircuitBreakerOptions): BreakerSettings {
  checkOptions('options', options);
  checkOptionKeys('CircuitBreaker', options, KEYS);
  const { windowMs, windowCalls, onStateChange } = options;
  if (windowMs !== undefined && windowCalls !== undefined)
    throw new InvalidOptionError('windowCalls', windowCalls, 'left out when there is windowMs');
  const positive = { min: 1, integer: false };
  const most = checkNumber('windowCalls', windowCalls ?? 1_000_000, { min: 1, max: 1_000_000 });
  const openMs = checkNumber('openMs', options.openMs ?? 5000, positive);
  const failureRate = checkNumber('failureRate', options.failureRate ?? 0.5, { min: 0, max: 1, integer: false });
  if (failureRate === 0)
    throw new InvalidOptionError('failureRate', failureRate, 'more than 0, or it opens without a failure');
  return {
    failureRate,
    window:
      windowCalls === undefined
        ? new TimeWindow(checkNumber('windowMs', windowMs ?? 10_000, positive))
        : new CountWindow(windowCalls),
    minCalls: checkNumber('minCalls', options.minCalls ?? Math.min(20, most), { min: 1, max: most }),
    openMs,
    maxOpenMs: checkNumber('maxOpenMs', options.maxOpenMs ?? Math.max(openMs, 60_000), { min: openMs, integer: false }),
    probes: checkNumber('probes', options.probes ?? 1, { min: 1 }),
    probeTimeoutMs: checkNumber('probeTimeoutMs', options.probeTimeoutMs ?? 10_000, positive),
    slowCallMs: options.slowCallMs === undefined ? Infinity : checkNumber('slowCallMs', options.slowCallMs, positive),
    judge: checkFunction('judge', options.judge ?? verdictOf),
    random: checkFunction('random', options.random ?? systemRandom),
    ...(onStateChange !== undefined && { onStateChange: checkFunction('onStateChange', onStateChange) }),
  };
}
