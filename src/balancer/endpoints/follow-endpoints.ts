import { namesOf } from '../../core/members.ts';
import { checkNumber, checkOptionKeys } from '../../core/options.ts';
import { resolveOnError, type LogOptions } from '../../core/report.ts';
import type { Endpoint } from '../../host/members/endpoint.ts';
import {
  EndpointsRefusedError,
  followSource,
  MAX_NODES,
  sourceReporter,
  type ApplyList,
} from '../../host/members/follow-source.ts';
import { isMemberSource, type Members } from '../../host/members/member-source.ts';
import type { Balancer } from '../balancer.ts';
import { rankingLayerOf, walkLayers } from '../layers/layer.ts';
import { replaceValidNodes } from '../replace-nodes.ts';

/** Options of {@link followEndpoints}. */
export interface FollowEndpointsOptions extends LogOptions {
  /**
   * When this signal aborts, `followEndpoints` rejects, and ends the source unless it has other consumers. The balancer
   * keeps its servers.
   *
   * @defaultValue none
   */
  readonly signal?: AbortSignal | undefined;
  /**
   * Called with each list before it is applied to the balancer. Note priorities and zones for grouping layers here. If it
   * throws, the list is not used.
   *
   * @defaultValue none
   */
  readonly onEndpoints?: (endpoints: readonly Endpoint[]) => void;
  /**
   * Called for each rejected list, with an {@link EndpointsRefusedError} or the balancer's error; the servers stay
   * unchanged. Also called for each entry skipped from a source with `skipInvalid`. If this function throws,
   * `followEndpoints` rejects.
   *
   * @defaultValue none: the errors go to `log`
   */
  readonly onError?: ((error: unknown) => void) | undefined;
  /**
   * Whether to accept an empty list.
   *
   * @defaultValue true for `kubernetesEndpoints`. Otherwise false, since an empty list more often means that discovery
   * failed than that all servers are gone
   */
  readonly allowEmpty?: boolean;
  /** The maximum number of servers in a list. A longer list is rejected. @defaultValue 65536 */
  readonly maxNodes?: number;
}

/**
 * Keeps a balancer's servers in sync with a source: adds new servers, removes missing ones, and sets weights.
 * A weight that you set yourself, such as 0 to drain a server, stays until the source changes that server's weight.
 * That needs the balancer's `stateOf`: a bare hash, such as a `HashRing`, gets the source's weights with each list.
 * The source is `dnsEndpoints` from `quorate/health/node`, or any async iterable that yields the whole list each time,
 * as names or {@link Endpoint}s. A fixed list, or the names in a record of addresses, count as a source of one list.
 *
 * The last good list stays if the source fails, or yields an empty or invalid list. If the source has
 * `skipInvalid: true`, as registries and `memberEndpoints` do, only the invalid entries are skipped.
 *
 * A list with several priorities, such as SRV records with a standby, is rejected unless the balancer has a
 * `PriorityLevels` or `Backups` layer.
 *
 * Resolves when the source ends. It runs in the background and does not keep the process alive. O(servers) per list.
 *
 * To skip invalid entries in a custom source, use `Object.assign(source, { skipInvalid: true })`. If the balancer then
 * rejects a server's weight, that server stays unchanged. A source reports its own failed queries. Only `onError` is
 * told about an empty list from a registry.
 *
 * @throws InvalidOptionError for an invalid option; the signal's reason if it aborts; any error that the source throws
 */
export async function followEndpoints(
  balancer: Pick<Balancer, 'nodes' | 'add'> & { remove(node: string): unknown },
  source: Members,
  options: FollowEndpointsOptions = {},
): Promise<void> {
  checkOptionKeys('followEndpoints', options, 'signal onEndpoints onError log allowEmpty maxNodes');
  const { signal, onEndpoints } = options;
  const onError = resolveOnError(options) ?? sourceReporter(options, source);
  const maxNodes = checkNumber('maxNodes', options.maxNodes ?? MAX_NODES, { min: 1 });
  const update = applyingTo(balancer);
  const apply: ApplyList = (endpoints, skipped) => {
    checkPriorities(balancer, endpoints);
    onEndpoints?.(endpoints);
    update(endpoints, skipped);
  };
  const rules = { signal, maxNodes, apply, onError, allowEmpty: options.allowEmpty };
  await followSource(isMemberSource(source) ? source : once(namesOf('source', source)), rules);
}

/**
 * Refuses a list with several priorities if the balancer would treat them alike, and so send requests to a standby.
 *
 * @throws EndpointsRefusedError
 */
export function checkPriorities(balancer: object, endpoints: readonly Endpoint[]): void {
  const priorities = [...new Set(endpoints.map(({ priority = 0 }) => priority))].sort((a, b) => a - b);
  if (priorities.length < 2) return;
  // Only balancers and hashes choose servers. `HealthChecks` must get the standby too.
  const choosesServers = walkLayers(balancer as Balancer<never>).some((layer) => 'pick' in layer || 'getN' in layer);
  if (!choosesServers || rankingLayerOf(balancer)) return;
  throw new EndpointsRefusedError(
    `it has the priorities ${priorities.join(', ')}, which the balancer would treat alike; add PriorityLevels or Backups`,
  );
}

async function* once(names: readonly string[]): AsyncGenerator<readonly string[], void> {
  yield names;
}

/** A balancer, a hash ring, or anything else that holds a set of servers. */
type HasNodes = Pick<Balancer, 'nodes' | 'add' | 'stateOf'> & { remove(node: string): unknown };

/** Returns a function that gives each list of one source to a balancer. */
export function applyingTo(balancer: HasNodes): ApplyList {
  let lastWeights = new Map<string, SourceWeight>();
  return (endpoints, skipped) => {
    const weights = new Map(endpoints.map(({ node, weight = 1 }) => [node, weight]));
    lastWeights = applyWeights(balancer, weights, lastWeights, skipped);
  };
}

/**
 * A server's weight as listed by the source, and as stored by the balancer. They differ if a custom balancer's `add`
 * scales weights.
 */
interface SourceWeight {
  readonly listed: number;
  readonly applied: number | undefined;
}

/**
 * Applies the source's servers and weights to the balancer. A weight that the user set directly, such as 0 to drain a
 * server, is kept until the source changes that server's weight.
 */
function applyWeights(
  balancer: HasNodes,
  weights: ReadonlyMap<string, number>,
  lastWeights: ReadonlyMap<string, SourceWeight>,
  skipped: unknown[] | undefined,
): Map<string, SourceWeight> {
  const userWeights = new Map<string, number>();
  for (const [node, { listed, applied }] of lastWeights) {
    const current = balancer.stateOf?.(node)?.weight;
    if (weights.get(node) === listed && current !== undefined && current !== applied) userWeights.set(node, current);
  }
  replaceValidNodes(balancer, new Map([...weights, ...userWeights]), skipped);
  const next = new Map<string, SourceWeight>();
  for (const [node, listed] of weights)
    next.set(
      node,
      userWeights.has(node) ? lastWeights.get(node)! : { listed, applied: balancer.stateOf?.(node)?.weight },
    );
  return next;
}
