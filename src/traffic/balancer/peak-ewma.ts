import { checkOptionKeys } from '../../base/core/options.js';
import type { Nodes } from './balancer.js';
import { LatencyChoices, LatencyMember, type LatencyOptions } from './latency-choices.js';

/** Options of {@link PeakEwma}. */
export type PeakEwmaOptions = LatencyOptions;

/**
 * Draws two servers and picks the one with the lower cost: its average latency times its requests in flight and one more,
 * by its weight. As Peak EWMA of Finagle, the average jumps to each higher latency and falls slowly (`decayMs`), so a slow
 * server is left after one request and tried again later.
 *
 * For servers whose latencies differ or change. If some requests take a hundred times as long on any server, use
 * `LatencyQuantile` or `PowerOfTwoChoices`. Give requests a timeout: one that hangs counts as one in flight only.
 *
 * A new server is tried first, with a single request. O(1); reads the clock at each pick and at each end.
 */
export class PeakEwma extends LatencyChoices<LatencyMember> {
  /** @throws InvalidOptionError */
  constructor(nodes: Nodes = [], options: PeakEwmaOptions = {}) {
    super(options);
    checkOptionKeys('PeakEwma', options, 'random now decayMs failureLatencyMs');
    this.addAll(nodes);
  }

  /** @internal */
  protected member(node: string, order: number): LatencyMember {
    return new LatencyMember(node, order, this);
  }

  /** @internal */
  protected learn(member: LatencyMember, latency: number, remembered: number): void {
    member.latency = latency + Math.max(0, member.latency - latency) * remembered;
  }
}
