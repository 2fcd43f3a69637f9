/** Decides when a request that cannot connect should stop trying further servers. */
import type { Balancer } from '../balancer.ts';
import { isUsable } from './effective-state.ts';
import { walkLayers } from './layer.ts';
import { historyOf } from './request-history.ts';

/**
 * After failing to connect to this many servers, a request also takes into account which servers other requests could
 * not reach.
 */
const MAX_INDEPENDENT_CONNECTS = 10;
/** How long failed connects are remembered, and how long a request keeps searching beyond `MAX_INDEPENDENT_CONNECTS`. */
const WINDOW_MS = 10_000;

/** One request's search for a server that accepts connections. */
interface Search {
  readonly tried: ReadonlySet<string>;
  readonly unreachable: ReadonlySet<string>;
  readonly startedAt: number;
}

/** The outermost layer that lists the servers. `CookieSessions` does not. */
function outermostOf(balancer: Balancer<never>): Partial<Balancer<never>> | undefined {
  return [...walkLayers(balancer)].find((layer) => 'nodes' in layer);
}

/** Whether a server that has not been tried is up. */
export function hasUntried(balancer: Balancer<never>, tried: ReadonlySet<string>): boolean {
  const outermost = outermostOf(balancer);
  return outermost?.nodes?.some((node) => !tried.has(node) && isUsable(outermost, node)) ?? false;
}

/**
 * Whether an untried server may accept a connection. Requests that fail to reach many servers pool their findings, so
 * that in an outage of a large fleet they do not each try every server.
 */
export function mayReachAnother(balancer: Balancer<never>, search: Search, now: number): boolean {
  const { tried, unreachable, startedAt } = search;
  const outermost = outermostOf(balancer);
  const nodes = outermost?.nodes ?? [];
  if (unreachable.size < MAX_INDEPENDENT_CONNECTS) return nodes.some((node) => !tried.has(node));
  const history = historyOf(balancer);
  if (history.outage === undefined || now - history.outage.since >= WINDOW_MS)
    history.outage = { since: now, nodes: new Set() };
  const knownUnreachable = history.outage.nodes;
  for (const node of unreachable) knownUnreachable.add(node);
  const isWorthTrying = (node: string): boolean =>
    !knownUnreachable.has(node) && !tried.has(node) && isUsable(outermost!, node);
  return now - startedAt < WINDOW_MS && nodes.some(isWorthTrying);
}
