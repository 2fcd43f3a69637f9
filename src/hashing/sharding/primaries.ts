import { FlowNetwork } from './flow.ts';
import type { Shard } from './shard-map.ts';

/**
 * Chooses a primary for each shard, and returns each shard's planned nodes with the primary first. With r replicas per
 * shard, a node becomes the primary for 1/r of the shards that it holds, and as few primaries as possible change.
 *
 * This is solved as a minimum-cost flow: source (vertex 0) → shard → node → sink (vertex 1). Each shard sends one unit
 * of flow to its primary, at cost 0 for the current primary and cost 1 for any other node.
 */
export function withEvenPrimaries(current: readonly Shard[], planned: readonly Shard[]): string[][] {
  const replicas = planned.flatMap(({ nodes }) => nodes);
  const replicasByNode = Map.groupBy(replicas, (node) => node);
  const firstNodeVertex = 2 + planned.length;
  const network = new FlowNetwork(
    firstNodeVertex + replicasByNode.size,
    planned.length + replicas.length + 2 * replicasByNode.size,
  );
  const vertices = new Map<string, number>();
  for (const [node, { length }] of replicasByNode) {
    const vertex = firstNodeVertex + vertices.size;
    const share = (length * planned.length) / replicas.length;
    vertices.set(node, vertex);
    network.addEdge(vertex, 1, Math.floor(share), 0);
    // This edge lets the node round its share up. It costs more than changing all primaries, so the solver first gives
    // every node its rounded-down share.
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
