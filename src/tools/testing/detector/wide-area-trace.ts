/**
 * Generates synthetic heartbeat traces with the delays and losses of a wide-area network, for testing failure
 * detectors.
 */
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import { nextRandom, nextUint32, seedRandom, type RandomState } from '../../../core/random.ts';
import { regularTrace, type HeartbeatTrace } from './trace.ts';

/** Options of {@link wideAreaTrace}. */
export interface WideAreaTraceOptions {
  /** Equal seeds give equal traces, to the last bit, on every platform. */
  readonly seed: number;
  /** How many heartbeats are sent. A trace of one week has 5.84 million heartbeats. */
  readonly heartbeats: number;
  /** Whether losses and slow messages come in bursts, rather than independently: see {@link wideAreaTrace}. */
  readonly bursts: boolean;
}

const INTERVAL_MS = 103.5;
const MIN_DELAY_MS = 135;
const LOSS_RATE = 0.004;
const LONGEST_BURST = 1093;
/**
 * The jitter scales of normal, slow and very slow messages, in milliseconds. A delay is `MIN_DELAY_MS` plus the scale
 * times the sum of four uniform random numbers.
 */
const [NORMAL, SLOW, VERY_SLOW] = [1.6, 24, 56];
/** The fraction of messages that are slow or very slow. */
const SLOW_SHARE = 0.068;
/** The fraction of the slow messages that are very slow. */
const VERY_SLOW_SHARE = 1 / 17;
/** The mean length of a run of slow messages. */
const MEAN_SLOW_RUN = 40;

/**
 * Generates a trace of heartbeats over a wide-area network. It is synthetic, and matches only these statistics, which
 * Hayashibara, Defago, Yared & Katayama measured for a week between Japan and Switzerland ("The phi Accrual Failure
 * Detector", 2004): a heartbeat every 103.5 ms, 0.4 % lost, and round trips of 283 ms (standard deviation 27, from 270
 * to 718). A delay is half a round trip.
 *
 * - Without `bursts`, each message is lost, slow or normal independently of the others.
 * - With `bursts`, the totals and the delays are the same, but losses and slow messages come in runs. A run of losses
 *   has n or more messages with probability 1/n, and at most 1093, as in the measured week. A run of slow messages has
 *   40 messages on average.
 *
 * 6.4 % of messages are slow (by 48 ms on average) and 0.4 % very slow (by 112 ms); later messages may overtake them.
 * Delays are sums of uniform numbers (Irwin-Hall), because logarithms may differ between platforms. O(heartbeats).
 *
 * @throws InvalidOptionError
 */
export function wideAreaTrace(options: WideAreaTraceOptions): HeartbeatTrace {
  checkOptionKeys('wideAreaTrace', options, 'seed heartbeats bursts');
  const heartbeats = checkNumber('heartbeats', options.heartbeats, {
    min: 2,
    max: 2 ** 28,
  });
  const random = seedRandom(options.seed, options.bursts ? 1 : 0);
  return regularTrace(heartbeats, INTERVAL_MS, options.bursts ? burstyDelays(random) : independentDelays(random));
}

function independentDelays(random: RandomState): () => number {
  return () => (nextRandom(random) < LOSS_RATE ? Infinity : delay(random, nextRandom(random) < SLOW_SHARE));
}

function burstyDelays(random: RandomState): () => number {
  // The mean burst length. With P(length >= n) = 1/n up to `LONGEST_BURST`, it is the harmonic sum 1 + 1/2 + 1/3 ...
  let meanBurst = 0;
  for (let n = 1; n <= LONGEST_BURST; n++) meanBurst += 1 / n;
  const burstChance = LOSS_RATE / (1 - LOSS_RATE) / meanBurst;
  const slowRunChance = SLOW_SHARE / (1 - SLOW_SHARE) / MEAN_SLOW_RUN;
  let slow = false;
  let lossesLeft = 0;
  return () => {
    slow = nextRandom(random) < (slow ? 1 - 1 / MEAN_SLOW_RUN : slowRunChance);
    if (lossesLeft > 0) return --lossesLeft > 0 ? Infinity : delay(random, slow);
    if (nextRandom(random) >= burstChance) return delay(random, slow);
    lossesLeft = Math.min(Math.floor(0x1_0000_0000 / (nextUint32(random) + 1)), LONGEST_BURST);
    return Infinity;
  };
}

function delay(random: RandomState, slow: boolean): number {
  const scale = slow ? (nextRandom(random) < VERY_SLOW_SHARE ? VERY_SLOW : SLOW) : NORMAL;
  const sum = nextRandom(random) + nextRandom(random) + nextRandom(random) + nextRandom(random);
  return MIN_DELAY_MS + scale * sum;
}
