import type { Balancer } from '../../../balancer/balancer.ts';
import { gauge, type MetricRow } from '../metric.ts';
import { collector, type Collector } from '../metrics.ts';

/** The data that the collector reads from a balancer at each scrape. A field is `null` if the balancer lacks it. */
export interface BalancerReading {
  readonly servers: readonly {
    readonly node: string;
    readonly weight: number | null;
    readonly available: boolean | null;
    readonly inFlight: number | null;
  }[];
  readonly queued: number | null;
}

const rowsOf =
  (field: 'weight' | 'available' | 'inFlight') =>
  ({ servers }: BalancerReading): MetricRow[] =>
    servers.map((server) => [server.node, server[field]]);

/** The members that a strategy or a layer may have. */
interface Part extends Pick<Balancer, 'stateOf'> {
  readonly inside?: readonly Part[];
  readonly queued?: number;
  inFlight?(node: string): number;
}

/** A balancer and the balancers inside it, the innermost first. Stops at a layer that has one for each group. */
function partsOf(part: Part): Part[] {
  return part.inside?.length === 1 ? [...partsOf(part.inside[0]!), part] : [part];
}

/**
 * Collects metrics of a strategy from `quorate/balancer`, with or without layers around it. Weights and availability
 * are those that the layers give to the strategy. Running and waiting requests are reported only if a layer is
 * `ConnectionLimits`. A server's series end when it is removed. For `balancedFetch` and the proxies, use
 * {@link serverMetrics}.
 */
export function balancerMetrics(balancer: Pick<Balancer, 'nodes' | 'stateOf'>): Collector<BalancerReading> {
  const read = (): BalancerReading => {
    const parts = partsOf(balancer);
    const limits = parts.find((part) => typeof part.inFlight === 'function');
    const servers = balancer.nodes.map((node) => {
      const state = parts.map((part) => part.stateOf?.(node)).find((known) => known !== undefined);
      const { weight = null, available = null } = state ?? {};
      return { node, weight, available, inFlight: limits?.inFlight?.(node) ?? null };
    });
    return { servers, queued: limits?.queued ?? null };
  };
  return collector(read, [
    gauge('quorate_balancer_servers', 'Servers, available or not.', ({ servers }) => servers.length),
    gauge('quorate_balancer_server_available', 'Whether the server can be picked.', ['server'], rowsOf('available')),
    gauge('quorate_balancer_server_weight', 'The weight of the server.', ['server'], rowsOf('weight')),
    gauge('quorate_balancer_requests_running', 'Requests in progress.', ['server'], rowsOf('inFlight')),
    gauge('quorate_balancer_requests_queued', 'Requests that wait for a server.', ({ queued }) => queued),
  ]);
}
