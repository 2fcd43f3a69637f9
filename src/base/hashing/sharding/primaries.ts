import { groupBy } from '../../collections/grouped.js';
import { FlowNetwork } from './flow.js';
import type { Shard } from './shard-map.js';

/**
 * Puts a primary first in each shard's planned nodes. With r replicas per shard, a node becomes the primary of 1/r of
 * its shards, rounded, and as few primaries as possible change. This is a minimum-cost flow: source (vertex 0) → shard
 * → node → sink (vertex 1).
 */
export function withEvenPrimaries(current: readonly Shard[], planned: readonly Shard[]): string[][] {
  const replicas = planned.flatMap(({ nodes }) => nodes);
  const replicasByNode = groupBy(replicas, (node) => node);
  const firstNode = 2 + planned.length;
  const network = new FlowNetwork(
    firstNode + replicasByNode.size,
    planned.length + replicas.length + 2 * replicasByNode.size,
  );
  const vertices = new Map<string, number>();
  for (const [node, { length }] of replicasByNode) {
    const vertex = firstNode + vertices.size;
    const share = (length * planned.length) / replicas.length;
    vertices.set(node, vertex);
    network.addEdge(vertex, 1, Math.floor(share), 0);
    // Rounding up costs more than changing every primary, so all minimum shares are filled first.
    network.addEdge(vertex, 1, Math.ceil(share) - Math.floor(share), planned.length + 1);
  }
  const edges = planned.map(({ nodes }, i) => {
    network.addEdge(0, 2 + i, 1, 0);
    return nodes.map((node) => network.addEdge(2 + i, vertices.get(node)!, 1, node === current[i]!.nodes[0] ? 0 : 1));
  });
  network.run(0, 1);
  return planned.map(({ nodes }, i) => {
    const primary = edges[i]!.findIndex((edge) => network.flow(edge) > 0);
    return [...nodes.slice(primary), ...nodes.slice(0, primary)];
  });
}
