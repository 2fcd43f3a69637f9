/**
 * Balancing by latency. Old measurements must decay over time. Instead of shrinking all old costs, each new cost is
 * multiplied by a "growth factor" that rises exponentially with time.
 */
import { checkNumber } from '../core/options.ts';
import { systemNow, systemRandom } from '../core/system.ts';
import { readTime } from '../detector/times.ts';
import { readResult, type Lease, type RequestResult } from './balancer.ts';
import { MIN_RELATIVE_WEIGHT } from './candidates.ts';
import { CountedMember } from './members.ts';
import { TwoChoices } from './power-of-two-choices.ts';

/** The minimum latency, since a coarse clock may measure 0. */
const MIN_LATENCY_MS = 0.001;
/** The cost of a server that was never picked. It is below all other costs, so that server is tried first. */
const UNTRIED = 1e-300;
/** The lower bound of the growth factor. It keeps every measured cost above `UNTRIED`. */
const MIN_GROWTH = 1e-290;
/**
 * The cost of a server whose first request is still in flight. It is above all other costs, so that the server is
 * avoided until its latency is known.
 */
const AWAITING_FIRST_SAMPLE = 1e300;
/**
 * The growth factor rises without bound, so after this many periods of `decayMs` it is reset to 1, and all costs are
 * rescaled. That keeps measured costs between `UNTRIED` and `AWAITING_FIRST_SAMPLE`.
 */
const RESCALE_AFTER_DECAYS = 300;

/**
 * The factor by which each success multiplies a server's `peak`. A failure can double the peak, so it keeps growing
 * only if more than about 7 % of requests fail.
 */
const PEAK_RETENTION = 0.95;

/** A server is far slower than another if it takes this many times as long, plus the margin. */
const FAR_SLOWER_FACTOR = 3;
const FAR_SLOWER_MARGIN_MS = 1;

/** Options of the strategies that pick by latency. */
export interface LatencyOptions {
  /** Returns a random number in [0, 1). @defaultValue `Math.random` */
  readonly random?: () => number;
  /** Returns the time of a monotonic clock, in milliseconds. @defaultValue `performance.now` */
  readonly now?: () => number;
  /**
   * The time in which an unused server's cost falls to 1 / e (37 %) of its value, in milliseconds. This decay lets a
   * slow server be tried again.
   *
   * @defaultValue 10000, as in Finagle: a server that took 100 times as long as others is tried again after 46 s
   */
  readonly decayMs?: number;
  /**
   * The minimum latency recorded for a failed request, in milliseconds. Keep it above the latency of healthy servers,
   * or a server that fails at once is preferred.
   *
   * @defaultValue 10000 for `LatencyQuantile`. For `PeakEwma`, twice the server's recent latency. That doubles with
   * each failure while failures are frequent, up to 10000
   */
  readonly failureLatencyMs?: number;
}

/** A server with its latency estimate. */
export class LatencyMember extends CountedMember {
  /** The estimate in milliseconds; 0 until a request has ended. */
  latency = 0;
  /** The growth factor when the last request ended. */
  growth = 1;
  /**
   * Latency times growth. Scaling new costs up has the same effect as decaying all old ones, and is O(1). It is
   * `UNTRIED` before the first pick, and `AWAITING_FIRST_SAMPLE` until that request ends.
   */
  cost = UNTRIED;
  /** When a failure last raised the estimate. */
  penalizedAt = -Infinity;
  /** The peak of the latest latencies and penalties. Unlike the estimate, it decays with each success, not with time. */
  peak = 0;
  /** The lowest latency of the last one, two and three requests. A few slow responses cannot raise the third. */
  minOf1 = 0;
  minOf2 = 0;
  minOf3 = 0;
  readonly #recorder: LatencyRecorder;

  constructor(node: string, order: number, recorder: LatencyRecorder) {
    super(node, order);
    this.#recorder = recorder;
  }

  override lease(): Lease {
    if (this.cost === UNTRIED) this.cost = AWAITING_FIRST_SAMPLE;
    return timedLease(this, this.#recorder);
  }
}

/** Provides the clock, and records the latency of finished requests. */
interface LatencyRecorder {
  readonly now: () => number;
  requestEnded(member: LatencyMember, startedAt: number, result: RequestResult | undefined): void;
}

/** Creates a lease that counts as in flight until `done`, and then reports its timing to the recorder. */
function timedLease(member: LatencyMember, recorder: LatencyRecorder): Lease {
  const startedAt = readTime('the result of now()', recorder.now());
  member.inFlight++;
  const { order } = member;
  let open: LatencyMember | undefined = member;
  const done = (result?: RequestResult): void => {
    if (open === undefined) return;
    const ended = open;
    open = undefined;
    ended.ended();
    // A changed `order` means that the server was removed and re-added. Its estimate was reset, so drop this older
    // sample.
    if (ended.order === order) recorder.requestEnded(ended, startedAt, result);
  };
  return { node: member.node, done };
}

/** The base class of strategies that compare two servers by latency times requests. */
export abstract class LatencyChoices<M extends LatencyMember> extends TwoChoices<M> {
  /** @internal */
  readonly now: () => number;
  readonly #decayMs: number;
  readonly #failureLatencyMs: number;
  /** The time at which the growth factor is 1. */
  #epoch = 0;

  constructor(options: LatencyOptions) {
    const { random = systemRandom, now = systemNow, decayMs = 10_000, failureLatencyMs = 10_000 } = options;
    super(random);
    this.now = now;
    this.#decayMs = checkNumber('decayMs', decayMs, { min: 1, integer: false });
    this.#failureLatencyMs = checkNumber('failureLatencyMs', failureLatencyMs, { min: 0, integer: false });
  }

  /**
   * Adds a latency sample to the server's estimate. `retention` is the weight of the old estimate, from 0 to 1.
   *
   * @internal
   */
  protected abstract learn(member: M, latency: number, retention: number): void;

  /** Whether `second` has a lower cost than `first`, adjusted for requests in flight. @internal */
  protected better(second: M, first: M): boolean {
    return second.cost * (second.inFlight + 1) < first.cost * (first.inFlight + 1);
  }

  /** Between unequal weights, costs count only if one server is far slower, or noise would decide the shares. @internal */
  protected override farBetter(second: M, first: M): boolean {
    if (!isFarSlower(first, second) && !isFarSlower(second, first)) return super.farBetter(second, first);
    // A canary must not win requests by its speed, since it may be answering wrongly.
    if (second.weight <= MIN_RELATIVE_WEIGHT * first.weight && !super.farBetter(second, first)) return false;
    const minWeight = Math.min(first.weight, second.weight);
    const costOf = ({ cost, inFlight, weight }: M): number => cost * ((inFlight * minWeight) / weight + 1);
    return costOf(second) < costOf(first);
  }

  /** Updates the server's estimate and cost with the latency of a finished request. @internal */
  requestEnded(member: M, startedAt: number, reportedResult: RequestResult | undefined): void {
    const result = readResult(reportedResult);
    const now = this.now();
    let latency = Math.max(now - startedAt, MIN_LATENCY_MS);
    const growth = this.#growthAt(now);
    if (result?.aborted) {
      if (latency <= Math.max(member.latency, MIN_LATENCY_MS)) {
        // The time is only a lower bound, so the estimate stays. But a server that always loses to a hedge must not
        // become cheaper than that bound. Without an estimate, the server counts as untried again.
        member.cost = member.latency ? Math.max(member.cost, latency * growth) : UNTRIED;
        return;
      }
    } else if (result?.failed)
      latency = Math.max(latency, this.failurePenaltyMs(member, startedAt, now), member.latency);
    if (!result?.failed) member.peak = Math.max(latency, member.peak * PEAK_RETENTION);
    member.minOf3 = Math.min(latency, member.minOf2);
    member.minOf2 = Math.min(latency, member.minOf1);
    member.minOf1 = latency;
    this.learn(member, latency, Math.min(1, member.growth / growth));
    member.growth = growth;
    member.cost = member.latency * growth;
  }

  /** The minimum latency that is recorded for a failed request. @internal */
  protected failurePenaltyMs(_member: M, _startedAt: number, _now: number): number {
    return this.#failureLatencyMs;
  }

  /** The factor by which a cost measured now is scaled. */
  #growthAt(now: number): number {
    const age = (now - this.#epoch) / this.#decayMs;
    if (Math.abs(age) < RESCALE_AFTER_DECAYS) return Math.exp(age);
    this.#epoch = now;
    for (const member of this.members()) {
      if (member.latency === 0) continue;
      // At most 1: if the clock went back, earlier measurements count as made now.
      member.growth = Math.max(MIN_GROWTH, Math.min(1, member.growth * Math.exp(-age)));
      member.cost = member.latency * member.growth;
    }
    return 1;
  }
}

/** Whether a server's last three requests were far slower than another's estimate. That evidence decays while it is unused. */
function isFarSlower(member: LatencyMember, other: LatencyMember): boolean {
  const latency = member.minOf3 * Math.min(1, member.growth / other.growth);
  return other.latency > 0 && latency > FAR_SLOWER_FACTOR * other.latency + FAR_SLOWER_MARGIN_MS;
}
