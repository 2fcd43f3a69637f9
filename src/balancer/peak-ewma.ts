import type { NodesLike } from './balancer.ts';
import { LatencyChoices, LatencyMember, type LatencyOptions } from './latency-choices.ts';

/** Options of {@link PeakEwma}. */
export type PeakEwmaOptions = LatencyOptions;

/**
 * Draws two servers at random and picks the one with the lower cost: average latency × (requests in flight +
 * 1). As in Finagle's Peak EWMA, the average jumps up to any higher latency and falls slowly (`decayMs`). So a slow
 * server is avoided after one request, and tried again later.
 *
 * Use it when the latencies of servers differ or change. If some requests take a hundred times longer on any server,
 * use `LatencyQuantile` or `PowerOfTwoChoices`. Give requests a timeout: a request that hangs counts as in flight, but
 * does not raise the average latency until it ends.
 *
 * Servers are drawn by weight. A server loses requests to one of another weight only if it is much busier, or more
 * than three times as slow. Speed wins no requests from a server with three times the weight or more, so a fast canary
 * keeps its share.
 *
 * A new server is tried with a single request. O(1), or O(log servers) while weights differ; reads the clock at the
 * start and end of each request.
 */
export class PeakEwma extends LatencyChoices<LatencyMember> {
  readonly #hasFixedPenalty: boolean;

  /** @throws InvalidOptionError */
  constructor(nodes: NodesLike = [], options: PeakEwmaOptions = {}) {
    super(options);
    this.#hasFixedPenalty = options.failureLatencyMs !== undefined;
    this.addAll(nodes);
  }

  /**
   * Returns the latency to record for a failed request: twice the server's recent peak latency. Requests that were in
   * flight together are penalized only once.
   *
   * The peak decays with each success, while the average decays only with time. If the average were doubled, a busy
   * server's occasional failures would add up faster than they decay.
   *
   * @internal
   */
  protected override failurePenaltyMs(member: LatencyMember, startedAt: number, now: number): number {
    const maxMs = super.failurePenaltyMs(member, startedAt, now);
    if (this.#hasFixedPenalty) return maxMs;
    if (startedAt < member.penalizedAt) return 0;
    member.penalizedAt = now;
    // A server without an estimate counts as the slowest so far.
    const estimate =
      Math.min(member.peak, member.latency) ||
      [...this.members()].reduce((max, { latency }) => Math.max(max, latency), 0);
    return (member.peak = Math.min(2 * estimate || maxMs, maxMs));
  }

  /** @internal */
  protected member(node: string, order: number): LatencyMember {
    return new LatencyMember(node, order, this);
  }

  /**
   * Updates the average: it jumps up to a higher latency at once, and decays towards a lower one. `retention` is the
   * weight of the old average, from 0 to 1.
   *
   * @internal
   */
  protected learn(member: LatencyMember, latency: number, retention: number): void {
    member.latency = latency + Math.max(0, member.latency - latency) * retention;
  }
}
