import { checkNumber } from '../core/options.ts';
import type { NodesLike } from './balancer.ts';
import { LatencyChoices, LatencyMember, type LatencyOptions } from './latency-choices.ts';

/** Options of {@link LatencyQuantile}. */
export interface LatencyQuantileOptions extends LatencyOptions {
  /**
   * The latency quantile by which servers are compared, from 0.01 to 0.9999.
   *
   * @defaultValue 0.95, which reflects the slow requests that users notice. Estimating 0.999 takes ten times as many
   * requests as estimating 0.99
   */
  readonly quantile?: number;
}

/** A server with a running estimate of its latency quantile. */
class QuantileMember extends LatencyMember implements QuantileEstimate {
  requests = 0;
}

/**
 * Draws two servers at random and picks the one with the lower cost: latency quantile × (requests in flight +
 * 1). A slow server is tried again once its cost has decayed (`decayMs`).
 *
 * Use it when servers differ in tail latency, for example because one pauses now and then, which an average hides. To
 * avoid a server after a single slow answer, use `PeakEwma`. It needs more than a few requests a minute.
 *
 * The estimate covers 20 / (1 - `quantile`) requests, or those within about `decayMs`, and is off by about 10 %. It
 * follows a tenfold rise within 60 requests, and a tenfold fall within 1000 (Robbins & Monro 1951; Ma, Muthukrishnan &
 * Sandler 2013).
 *
 * Servers are drawn by weight. A server loses requests to one of another weight only if it is much busier, or more
 * than three times as slow. Speed wins no requests from a server with three times the weight or more, so a fast canary
 * keeps its share.
 *
 * A new server is tried with a single request. O(1), or O(log servers) while weights differ; reads the clock at the
 * start and end of each request.
 */
export class LatencyQuantile extends LatencyChoices<QuantileMember> {
  readonly #quantile: number;

  /** @throws InvalidOptionError */
  constructor(nodes: NodesLike = [], options: LatencyQuantileOptions = {}) {
    super(options);
    const { quantile = 0.95 } = options;
    this.#quantile = checkNumber('quantile', quantile, { min: 0.01, max: 0.9999, integer: false });
    this.addAll(nodes);
  }

  /** Creates the state for a new server. @internal */
  protected member(node: string, order: number): QuantileMember {
    return new QuantileMember(node, order, this);
  }

  /** Adds a latency sample. `retention` is the weight of the old estimate, from 0 to 1. @internal */
  protected learn(member: QuantileMember, latency: number, retention: number): void {
    updateQuantile(member, latency, retention, this.#quantile);
  }
}

/** A running estimate of a latency quantile. */
export interface QuantileEstimate {
  /** The estimate in milliseconds; 0 before the first sample. */
  latency: number;
  /**
   * The number of recent requests that the estimate covers. The higher it is, the less a new sample moves the estimate.
   */
  requests: number;
}

/**
 * Updates a streaming quantile estimate with one sample (stochastic approximation). The estimate moves towards the
 * sample, never past it. Upward and downward steps are sized to cancel out when the fraction `quantile` of samples is
 * below the estimate. Steps shrink as the sample count grows, up to a count of 20 / (1 - quantile). `retention` is the
 * weight of earlier samples, from 0 to 1.
 */
export function updateQuantile(estimate: QuantileEstimate, latency: number, retention: number, quantile: number): void {
  const requests = estimate.requests * retention;
  const odds = quantile / (1 - quantile);
  const before = estimate.latency;
  if (requests === 0) estimate.latency = latency;
  else if (latency > before) estimate.latency = Math.min(latency, before * Math.exp(odds / requests));
  else estimate.latency = Math.max(latency, before * Math.exp(-1 / requests));
  estimate.requests = Math.min(requests + 1, 20 / (1 - quantile));
}
