import {
  Bertier,
  ChenNfdE,
  ChenNfdS,
  ExponentialPhi,
  FixedTimeout,
  LogisticPhi,
  MissedChecks,
  NormalPhi,
  TwoWindow,
  type FailureDetector,
} from 'quorate/detector';
import { measureDetector, type HeartbeatTrace, type MeasuredDetector } from 'quorate/testing';

/** A detector in the comparison. Its one tuning parameter (the knob) trades detection time against false positives. */
export interface Contender {
  readonly name: string;
  /** The name of the tuning parameter. */
  readonly knob: string;
  /** The minimum and maximum of the knob. Detection time increases with the knob. */
  readonly range: readonly [number, number];
  /** @param targetMs - the target detection time, from which other parameters are derived */
  make(knob: number, intervalMs: number, targetMs: number): FailureDetector;
}

/** As in the paper: no acceptable pause and no minimum standard deviation. */
const paperOptions = { acceptablePauseMs: 0, minStandardDeviationMs: 0.001 };
const DURATIONS = [0.001, 10_000] as const;
const THRESHOLDS = [0.001, 300] as const;
/** The typical WAN delay, used only for an initial estimate. */
const DELAY = 140;

/**
 * The miss count at which checks are about as frequent as heartbeats. Detection takes half an interval more on average.
 */
const misses = (intervalMs: number, targetMs: number): number =>
  Math.max(1, Math.round((targetMs - DELAY) / intervalMs - 0.5));

/** All detectors that have a knob, with their default windows. */
export const contenders: readonly Contender[] = [
  { name: 'FixedTimeout', knob: 'timeout', range: DURATIONS, make: (timeoutMs) => new FixedTimeout({ timeoutMs }) },
  {
    name: 'MissedChecks',
    knob: 'interval of checks',
    range: DURATIONS,
    make: (checkMs, intervalMs, targetMs) =>
      new MissedChecks({ intervalMs: checkMs, misses: misses(intervalMs, targetMs) }),
  },
  {
    name: 'ChenNfdS',
    knob: 'shift',
    range: DURATIONS,
    make: (shiftMs, intervalMs) => new ChenNfdS({ firstSentAt: 0, intervalMs, shiftMs }),
  },
  {
    name: 'ChenNfdE',
    knob: 'margin',
    range: DURATIONS,
    make: (marginMs, intervalMs) => new ChenNfdE({ intervalMs, marginMs }),
  },
  {
    name: 'TwoWindow',
    knob: 'margin',
    range: DURATIONS,
    make: (marginMs, intervalMs) => new TwoWindow({ intervalMs, marginMs }),
  },
  {
    name: 'LogisticPhi',
    knob: 'threshold',
    range: THRESHOLDS,
    make: (threshold, intervalMs) => new LogisticPhi({ intervalMs, threshold, ...paperOptions }),
  },
  {
    name: 'NormalPhi',
    knob: 'threshold',
    range: THRESHOLDS,
    make: (threshold, intervalMs) => new NormalPhi({ intervalMs, threshold, ...paperOptions }),
  },
  {
    name: 'ExponentialPhi',
    knob: 'threshold',
    range: THRESHOLDS,
    make: (threshold, intervalMs) => new ExponentialPhi({ intervalMs, threshold }),
  },
];

/** Bertier's detector has no tuning parameter, so it yields a single data point. */
export const bertier = {
  name: 'Bertier',
  make: (intervalMs: number): FailureDetector => new Bertier({ intervalMs }),
};

/** A detector's results on a trace, and the knob value that produced them. */
export interface TunedResult {
  readonly knob: number;
  readonly measured: MeasuredDetector;
}

/** The allowed relative error between the mean detection time and its target. */
const TOLERANCE = 0.001;
/** The number of heartbeats used for the initial bisection. */
const PREFIX_LENGTH = 30_000;

/**
 * Tunes the knob until the mean detection time is within 0.1 % of the target, and returns the results; `null` if no
 * value comes within 1 %. Bisects on a prefix of the trace (unless `guess` is given), then uses the secant method on
 * the whole trace.
 */
export function tuneToDetectionTime(
  contender: Contender,
  trace: HeartbeatTrace,
  targetMs: number,
  guess?: number,
): TunedResult | null {
  const replay = (on: HeartbeatTrace, knob: number): MeasuredDetector =>
    measureDetector(contender.make(knob, trace.intervalMs, targetMs), on);
  const relativeError = (measured: MeasuredDetector): number => measured.detectionTimeMs.value / targetMs - 1;
  const prefix = {
    intervalMs: trace.intervalMs,
    sentAt: trace.sentAt.subarray(0, PREFIX_LENGTH),
    arrivedAt: trace.arrivedAt.subarray(0, PREFIX_LENGTH),
  };
  const from = guess ?? bisect((knob) => relativeError(replay(prefix, knob)), contender.range);
  return from === null ? null : secantSearch((knob) => replay(trace, knob), relativeError, from, contender.range);
}

/** Finds an approximate root of an increasing function; `null` if the range has none. */
function bisect(relativeError: (knob: number) => number, [min, max]: readonly [number, number]): number | null {
  let [low, high] = [min, max];
  // Allow slack, since a prefix only approximates the trace.
  if (relativeError(low) > 20 * TOLERANCE || relativeError(high) < -20 * TOLERANCE) return null;
  while (high / low - 1 > TOLERANCE / 100) {
    const middle = high > 2 * low ? Math.sqrt(low * high) : (low + high) / 2;
    const found = relativeError(middle);
    if (Math.abs(found) < TOLERANCE / 4) return middle;
    if (found < 0) low = middle;
    else high = middle;
  }
  return low;
}

function secantSearch(
  replay: (knob: number) => MeasuredDetector,
  relativeError: (measured: MeasuredDetector) => number,
  guess: number,
  [min, max]: readonly [number, number],
): TunedResult | null {
  let best = { knob: guess, measured: replay(guess) };
  let [knob, error] = [guess, relativeError(best.measured)];
  let slope = 1 / guess; // assume at first that detection time is proportional to the knob
  for (let step = 0; step < 6 && Math.abs(relativeError(best.measured)) > TOLERANCE; step++) {
    const next = Math.min(Math.max(knob - error / slope, knob / 1.5, min), knob * 1.5, max);
    if (next === knob) break;
    const measured = replay(next);
    if (relativeError(measured) !== error)
      slope = Math.max((relativeError(measured) - error) / (next - knob), 0.01 / knob);
    [knob, error] = [next, relativeError(measured)];
    if (Math.abs(error) < Math.abs(relativeError(best.measured))) best = { knob, measured };
  }
  return Math.abs(relativeError(best.measured)) > 10 * TOLERANCE ? null : best;
}
