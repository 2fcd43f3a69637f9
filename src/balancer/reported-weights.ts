import { checkNumber } from '../core/options.ts';
import { readTime } from '../detector/times.ts';
import type { Balancer, NodeState } from './balancer.ts';
import { checkNode, MAX_WEIGHT } from './checks.ts';

/** The load that a server reports, measured since its last report or over the last few seconds. */
export interface LoadReport {
  /** Requests per second. */
  readonly requestsPerSecond: number;
  /** How busy the server is: 1 is full load, and higher values are allowed. */
  readonly utilization: number;
  /** Failed requests per second. @defaultValue 0 */
  readonly errorsPerSecond?: number;
}

/** Options of {@link ReportedWeights}; the defaults are those of gRPC. */
export interface ReportedWeightsOptions {
  /**
   * How long a server must have been reporting before its reports are used, in milliseconds. A server that is warming
   * up looks weaker than it is.
   *
   * @defaultValue 10000
   */
  readonly blackoutMs?: number;
  /** How long a server's last report stays valid, in milliseconds. @defaultValue 180000 */
  readonly expirationMs?: number;
  /**
   * How strongly failures lower a server's weight: this value, times the fraction of requests that fail, is added to
   * the server's utilization.
   *
   * @defaultValue 1
   */
  readonly errorPenalty?: number;
}

/**
 * The maximum number of servers whose reports are stored. Reports from unknown servers are dropped only at the next
 * `update`, so they could otherwise pile up.
 */
const MAX_REPORTERS = 65_536;

/** The weight computed from a server's latest load report. */
interface ServerReport {
  weight: number;
  /** The start of the server's current unbroken series of reports. */
  since: number;
  /** When the last report arrived. */
  at: number;
}

/**
 * Sets weights from the load that servers report, like gRPC's client-side weighted round robin (proposal A58). The
 * weight is requests per second divided by utilization, and failures add to utilization. Servers without reports get
 * the mean weight of the others.
 *
 * Give the servers to this object, with `followEndpoints(weights, source)` or `replaceNodes`. A weight in your list
 * multiplies the reported one, so a canary stays small, and 0 drains a server. A weight that is set on the balancer
 * instead does the same from the next `update`. Do not combine it with strategies that measure load themselves.
 *
 * Call `update` about once a second: O(servers).
 */
export class ReportedWeights {
  readonly #balancer: Pick<Balancer, 'nodes' | 'add' | 'stateOf'> & Partial<Pick<Balancer, 'remove'>>;
  readonly #blackoutMs: number;
  readonly #expirationMs: number;
  readonly #errorPenalty: number;
  readonly #reporters = new Map<string, ServerReport>();
  /** The reported weights of the last update, relative to their mean. */
  #factors: ReadonlyMap<string, number> = new Map();
  /** Each server's weight as listed, and as the balancer has stored it after the factor. */
  readonly #weights = new Map<string, { readonly listed: number; readonly applied: number | undefined }>();

  /** @throws InvalidOptionError */
  constructor(
    balancer: Pick<Balancer, 'nodes' | 'add' | 'stateOf'> & Partial<Pick<Balancer, 'remove'>>,
    options: ReportedWeightsOptions = {},
  ) {
    const { blackoutMs = 10_000, expirationMs = 180_000, errorPenalty = 1 } = options;
    this.#balancer = balancer;
    this.#blackoutMs = checkNumber('blackoutMs', blackoutMs, { min: 0, integer: false });
    this.#expirationMs = checkNumber('expirationMs', expirationMs, { min: 1, integer: false });
    this.#errorPenalty = checkNumber('errorPenalty', errorPenalty, { min: 0, integer: false });
  }

  /** All servers of the balancer, in the order in which they were added. O(servers). */
  get nodes(): readonly string[] {
    return this.#balancer.nodes;
  }

  /** {@inheritDoc Balancer.stateOf} */
  stateOf(node: string): NodeState | undefined {
    const state = this.#balancer.stateOf?.(node);
    return state && { weight: this.#listedWeight(node), available: state.available };
  }

  /** The balancer that this object feeds, for `walkLayers`. @internal */
  get inside(): readonly object[] {
    return [this.#balancer];
  }

  /** Adds a server to the balancer, or changes the weight that its reports multiply. @throws InvalidOptionError */
  add(node: string, weight = 1): void {
    checkNode(node, weight);
    this.#balancer.add(node, weight * (this.#factors.get(node) ?? 1));
    this.#weights.set(node, { listed: weight, applied: this.#balancer.stateOf?.(node)?.weight });
  }

  /** A server's weight without its reports. A weight that was set directly on the balancer replaces the listed one. */
  #listedWeight(node: string): number {
    const current = this.#balancer.stateOf?.(node)?.weight;
    const { listed, applied } = this.#weights.get(node) ?? {};
    return (current === applied ? listed : current) ?? 1;
  }

  /** Removes a server from the balancer. */
  remove(node: string): void {
    this.#weights.delete(node);
    this.#balancer.remove?.(node);
  }

  /**
   * Records a server's report for the next {@link ReportedWeights.update}. Ignores invalid reports, and reports from
   * further servers once 65,536 servers have reported. O(1).
   *
   * @param now - the time of a monotonic clock, in milliseconds
   */
  report(node: string, load: LoadReport, now: number): void {
    now = readTime('now', now);
    const { requestsPerSecond: rate, utilization, errorsPerSecond: errors = 0 } = load;
    const weight = rate / (utilization + (errors / rate) * this.#errorPenalty);
    if (!(rate > 0 && utilization > 0 && errors >= 0 && weight > 0 && weight < MAX_WEIGHT)) return;
    const before = this.#reporters.get(node);
    if (before === undefined && this.#reporters.size >= MAX_REPORTERS) return;
    const since = before !== undefined && now - before.at < this.#expirationMs ? before.since : now;
    this.#reporters.set(node, { weight, since, at: now });
  }

  /** Sets the weights of all servers. O(servers). @param now - the time of a monotonic clock, in milliseconds */
  update(now: number): void {
    now = readTime('now', now);
    const nodes = new Set(this.#balancer.nodes);
    const validWeights = new Map<string, number>();
    for (const [node, { weight, since, at }] of this.#reporters) {
      if (!nodes.has(node) || now - at >= this.#expirationMs) this.#reporters.delete(node);
      else if (now - since >= this.#blackoutMs) validWeights.set(node, weight);
    }
    const mean = [...validWeights.values()].reduce((a, b) => a + b, 0) / validWeights.size;
    // Divide by the mean, so that the default factor of 1 makes a server without reports average. Never return 0, which
    // would drain the server.
    const relativeWeight = (weight: number): number => Math.max(weight / mean, Number.MIN_VALUE);
    this.#factors = new Map(
      validWeights.size < 2 ? [] : Array.from(validWeights, ([node, weight]) => [node, relativeWeight(weight)]),
    );
    for (const node of this.#weights.keys()) if (!nodes.has(node)) this.#weights.delete(node);
    for (const node of nodes) this.add(node, this.#listedWeight(node));
  }
}
