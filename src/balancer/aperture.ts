import { checkList, checkNumber } from '../core/options.ts';
import { hashKey32 } from '../hashing/key.ts';

/** Options of {@link deterministicAperture}. */
export interface ApertureOptions {
  /** The index of this client, from 0 to `clients` - 1. Each client needs a different index. */
  readonly client: number;
  /** How many clients there are. */
  readonly clients: number;
  /**
   * The minimum number of servers that each client uses.
   *
   * @defaultValue 12, as in Finagle
   */
  readonly minNodes?: number;
}

/**
 * Selects one client's subset of a large fleet, so that all clients together load the servers equally (Finagle's
 * deterministic aperture). This reduces the connections from clients × servers to about clients × `minNodes`.
 *
 * Servers are ordered by a hash of their names, so that each subset spans zones.
 *
 * It works with any weighted balancer, and assumes that all clients make equally many requests. When a server or client
 * joins or leaves, some connections change. O(servers log servers).
 *
 * @param nodes - the names of all servers. Every client must pass the same names, in any order
 * @returns this client's servers, each with a weight above 0 and at most 1. Pass them to {@link replaceNodes}
 * @throws InvalidOptionError
 */
export function deterministicAperture(
  nodes: Iterable<string>,
  options: ApertureOptions,
): [node: string, weight: number][] {
  const { client, clients, minNodes = 12 } = options;
  checkNumber('clients', clients, { min: 1 });
  checkNumber('client', client, { min: 0, max: clients - 1 });
  checkNumber('minNodes', minNodes, { min: 1 });
  const all = [...new Set(checkList('nodes', nodes, 'names'))].sort();
  // In the order of names, a subset would often lie in one subnet or zone.
  all.sort((a, b) => hashKey32(a) - hashKey32(b));
  const count = all.length;
  const weights = new Map<string, number>();
  // Clients and servers are spaced evenly on a ring, and a client uses the servers that its arc overlaps. Positions are
  // in units of 1 / (clients x nodes), so that all arcs are integers and only the final weights are rounded.
  const arcs = count === 0 ? 0 : Math.min(clients, Math.ceil((minNodes * clients) / count));
  const from = client * count;
  const to = from + arcs * count;
  for (let at = Math.floor(from / clients); at * clients < to; at++) {
    const node = all[at % count]!;
    const covered = Math.min(to, (at + 1) * clients) - Math.max(from, at * clients);
    weights.set(node, (weights.get(node) ?? 0) + covered / clients); // an arc that wraps around can cover a node twice
  }
  return [...weights];
}
