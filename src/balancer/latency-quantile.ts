import { checkNumber, checkOptionKeys } from '../core/index.js';
import type { Nodes } from './balancer.js';
import { LatencyChoices, LatencyMember, type LatencyOptions } from './latency-choices.js';
import { learnQuantile, type QuantileEstimate } from './quantile-estimate.js';

/** Options of {@link LatencyQuantile}. */
export interface LatencyQuantileOptions extends LatencyOptions {
  /**
   * Which quantile counts, from 0.01 to 0.9999.
   *
   * @defaultValue 0.95: the slow requests that users notice. Each further nine needs ten times as many requests
   */
  readonly quantile?: number;
}

class QuantileMember extends LatencyMember implements QuantileEstimate {
  requests = 0;
}

/**
 * Draws two servers and picks the one with the lower cost: a quantile of its latency times its requests in flight and one
 * more, by its weight. A slow server is tried again when its cost has fallen (`decayMs`).
 *
 * For servers that differ in their slowest requests, such as one that pauses now and then, which an average hides. To leave
 * a server after a single slow answer use `PeakEwma`. Not for a few requests a minute.
 *
 * The estimate remembers 20 / (1 - `quantile`) requests, or those within about `decayMs`, and is about a tenth off. It
 * follows a rise to ten times within 60 requests, a fall to a tenth within 1000 (Robbins & Monro 1951; Ma, Muthukrishnan &
 * Sandler 2013).
 *
 * A new server is tried first, with a single request. O(1); reads the clock at each pick and at each end.
 */
export class LatencyQuantile extends LatencyChoices<QuantileMember> {
  readonly #quantile: number;

  /** @throws InvalidOptionError */
  constructor(nodes: Nodes = [], options: LatencyQuantileOptions = {}) {
    super(options);
    checkOptionKeys('LatencyQuantile', options, 'quantile random now decayMs failureLatencyMs');
    const { quantile = 0.95 } = options;
    this.#quantile = checkNumber('quantile', quantile, { min: 0.01, max: 0.9999, integer: false });
    this.addAll(nodes);
  }

  /** @internal */
  protected member(node: string, order: number): QuantileMember {
    return new QuantileMember(node, order, this);
  }

  /** @internal */
  protected learn(member: QuantileMember, latency: number, remembered: number): void {
    learnQuantile(member, latency, remembered, this.#quantile);
  }
}
