/**
 * Plans which shard replicas to move so that every node holds its fair share. It first computes each node's share from
 * weights and zones, then finds the placement with the fewest copies as a minimum-cost flow. In the flow network,
 * vertex 0 is the source and vertex 1 the sink.
 */
import { greatestCommonDivisor, sum } from '../../core/arithmetic.ts';
import { InvalidOptionError } from '../../core/errors.ts';
import { checkNumber } from '../../core/options.ts';
import { checkNodes, type NodesLike } from '../consistent-hash.ts';
import { derive32 } from '../mix.ts';
import { FlowNetwork } from './flow.ts';
import { movesBetween, orderedMovesBetween, type Move } from './move.ts';
import { withEvenPrimaries } from './primaries.ts';
import { MAX_REPLICAS } from './shard-map-json.ts';
import { type ShardMap, checkMap } from './shard-map.ts';

/** The maximum number of shard-node pairs to consider. Each takes about 70 bytes during planning. */
const MAX_PAIRS = 2 ** 22;

/** Options of {@link rebalance}. */
export interface RebalanceOptions {
  /**
   * How many replicas each shard has. It is required if the shards have different numbers, as during a move or after
   * the loss of a node.
   *
   * @defaultValue the number of replicas that the placed shards have; 1 if there are none
   */
  readonly replicas?: number;
  /**
   * Returns the zone (failure domain) of a node. Every zone gets one replica of a shard before any zone gets two.
   *
   * @defaultValue no zones
   */
  readonly zoneOf?: (node: string) => string;
}

/** Options of {@link planMoves}. */
export interface PlanMovesOptions {
  /**
   * Whether the plan also gives each shard's nodes the target's order, and so the target's primary.
   *
   * @defaultValue false: a new node takes the position of the node that it replaces
   */
  readonly matchOrder?: boolean;
}

/**
 * The moves from one map to another with the same shards. Pass `matchOrder` if primaries matter. O(shards).
 *
 * @throws InvalidOptionError if the two maps do not have the same shards
 */
export function planMoves(from: ShardMap, to: ShardMap, options: PlanMovesOptions = {}): Move[] {
  const { matchOrder = false } = options;
  checkMap('from', from);
  checkMap('to', to);
  if (!from.hasSameShards(to))
    throw new InvalidOptionError('to', to, 'a map with the same shards; split or merge first');
  const movesOf = matchOrder ? orderedMovesBetween : movesBetween;
  return from.shards.flatMap(({ id, nodes }, i) => movesOf(id, nodes, to.shards[i]!.nodes));
}

/**
 * Plans the fewest moves that give each node its fair share by weight. The replicas of a shard end up on different
 * nodes and, if possible, in different zones. Use it to place a new map, to add, drain (weight 0) or remove nodes, and
 * to change the number of replicas. Equal inputs give equal plans everywhere.
 *
 * The plan also spreads the primaries: with three replicas, each node is the primary of a third of its shards. A move
 * whose `from` and `to` are both null only changes a primary, and copies nothing.
 *
 * A node's share is rounded to whole replicas, and the rules for nodes and zones come before the weights: no weight
 * gives a node two replicas of a shard. The plan ignores the size and load of shards. With 100 nodes,
 * it takes 40 ms for 1,024 shards and half a second for 16,384. If shards times nodes exceeds 4,194,304, a plan may
 * copy a few more replicas than necessary.
 *
 * @param nodes - names, or names with weights; there must be at least as many nodes with a weight above 0 as a shard
 * has replicas
 * @throws InvalidOptionError
 */
export function rebalance(map: ShardMap, nodes: NodesLike, options: RebalanceOptions = {}): Move[] {
  checkMap('map', map);
  const replicas = checkNumber('replicas', options.replicas ?? defaultReplicas(map), { min: 1, max: MAX_REPLICAS });
  const targetNodes = targetNodesOf(nodes, options.zoneOf);
  if (targetNodes.length < replicas)
    throw new InvalidOptionError(
      'replicas',
      replicas,
      `at most ${targetNodes.length}, the number of nodes with a weight above 0`,
    );
  const targets = new PlacementSolver(map, replicas, targetNodes).targets();
  const moves = map.shards.flatMap(({ id, nodes: before }, i) => movesBetween(id, before, targets[i]!));
  const ordered = withEvenPrimaries(map.shards, map.move(moves).shards);
  return map.shards.flatMap(({ id, nodes: before }, i) => orderedMovesBetween(id, before, ordered[i]!));
}

/** The replica count of the placed shards. If they differ, an unfinished copy looks the same as a lost replica. */
function defaultReplicas({ shards }: ShardMap): number {
  const counts = [...new Set(shards.map(({ nodes }) => nodes.length))].filter((count) => count > 0);
  if (counts.length <= 1) return counts[0] ?? 1;
  const allowed = `given, since the shards have from ${Math.min(...counts)} to ${Math.max(...counts)} replicas`;
  throw new InvalidOptionError('replicas', undefined, allowed);
}

interface TargetNode {
  readonly node: string;
  readonly weight: number;
  readonly zone: string;
}

/** The nodes with a positive weight, sorted by name. Without `zoneOf`, all nodes are in one zone. */
function targetNodesOf(nodes: NodesLike, zoneOf: (node: string) => string = () => ''): TargetNode[] {
  const weights = new Map(checkNodes(nodes));
  const names = [...weights.keys()].filter((name) => weights.get(name)! > 0).sort();
  return names.map((node) => ({ node, weight: weights.get(node)!, zone: checkZone(node, zoneOf(node)) }));
}

function checkZone(node: string, zone: string): string {
  if (typeof zone === 'string') return zone;
  throw new InvalidOptionError(`zoneOf(${JSON.stringify(node)})`, zone, 'the name of a zone');
}

/** A shard's candidate nodes, and the network edge that leads to each. */
interface ShardEdges {
  /** The indexes of the candidate nodes. */
  readonly nodeIndexes: number[];
  readonly edges: number[];
}

/** Solves replica placement as a minimum-cost flow: source → shard → shard in a zone → node → sink. */
class PlacementSolver {
  readonly #map: ShardMap;
  readonly #replicas: number;
  readonly #nodes: readonly TargetNode[];
  readonly #zones: readonly Zone[];
  readonly #shares: readonly number[];

  constructor(map: ShardMap, replicas: number, nodes: readonly TargetNode[]) {
    this.#map = map;
    this.#replicas = replicas;
    this.#nodes = nodes;
    this.#zones = zonesOf(nodes, replicas);
    this.#shares = this.#fairShares();
  }

  /** Returns the planned nodes of each shard. */
  targets(): string[][] {
    const { shards } = this.#map;
    if (shards.length * this.#nodes.length <= MAX_PAIRS) return this.#solve(allCandidates(shards.length, this.#zones))!;
    // There are too many shard-node pairs to consider them all, so sample candidate nodes. Fail early if even the
    // smallest sample, one more node per shard than it has replicas, is too large.
    this.#checkPairCount(shards.length * Math.min(this.#replicas + 1, this.#nodes.length));
    const indexByName = new Map(this.#nodes.map(({ node }, nodeIndex) => [node, nodeIndex]));
    const holders = shards.map(({ nodes }) =>
      nodes.map((node) => indexByName.get(node)).filter((n) => n !== undefined),
    );
    const input = { holders, zones: this.#zones, shares: this.#shares, replicas: this.#replicas };
    for (let spareCount = 2; ; spareCount *= 2) {
      const targets = this.#solve(sampleCandidates(input, spareCount));
      if (targets !== null) return targets;
    }
  }

  /** Chooses each shard's nodes from its candidates. Returns null if the candidates allow no fair plan. */
  #solve(candidates: readonly Candidates[]): string[][] | null {
    const network = this.#createNetwork(candidates);
    const { edgesByShard, optionalEdges } = this.#connect(
      network,
      this.#zones.length > 1 ? candidates.map(shuffleCandidates) : candidates,
    );
    const total = candidates.length * this.#replicas;
    // The plan is fair only if the flow fills the minimum share of every node and zone. That is always possible if
    // every node is a candidate: the fair shares are a fractional solution, so an integer one exists (integral flow
    // theorem).
    const requiredFlow = sum(this.#shares.map(Math.floor)) + candidates.length * sum(this.#zones.map(({ min }) => min));
    // Each replica passes through one zone and one node, which makes `2 * total` units of flow. Of these,
    // `requiredFlow` must use the edges for minimum shares, so at most the rest may use the optional edges.
    if (network.run(0, 1) < total || sum(optionalEdges.map((edge) => network.flow(edge))) > 2 * total - requiredFlow)
      return null;
    return edgesByShard.map((shardEdges, shard) => {
      const chosen = shardEdges.nodeIndexes
        .filter((_, i) => network.flow(shardEdges.edges[i]!) > 0)
        .sort((a, b) => a - b);
      const nodes = chosen.map((nodeIndex) => this.#nodes[nodeIndex]!.node);
      const first = shard % this.#replicas; // rotate the list to spread the primaries, which come first
      return [...nodes.slice(first), ...nodes.slice(0, first)];
    });
  }

  #createNetwork(candidates: readonly Candidates[]): FlowNetwork {
    const [shards, nodeCount] = [candidates.length, this.#nodes.length];
    const zoneVertexCount = sum(candidates.map(({ size }) => size));
    const pairs = sum(candidates.map((zones) => sum(Array.from(zones.values(), ({ length }) => length))));
    this.#checkPairCount(pairs);
    return new FlowNetwork(
      2 + shards + zoneVertexCount + nodeCount,
      shards + 2 * zoneVertexCount + pairs + 2 * nodeCount,
    );
  }

  /** Throws if there are too many shard-node pairs to plan with. */
  #checkPairCount(pairs: number): void {
    if (pairs <= MAX_PAIRS) return;
    const allowed = `lower for ${this.#map.shards.length} shards on ${this.#nodes.length} nodes; or use fewer shards`;
    throw new InvalidOptionError('replicas', this.#replicas, allowed);
  }

  /** Adds all edges. Returns each shard's edges to nodes, and the edges for capacity above the minimum. */
  #connect(
    network: FlowNetwork,
    candidates: readonly Candidates[],
  ): { edgesByShard: ShardEdges[]; optionalEdges: number[] } {
    const { shards } = this.#map;
    /**
     * The cost of using capacity above a node's or zone's minimum share. It is higher than the cost of copying every
     * replica (1 each), so the solver fills all minimum shares first.
     */
    const optionalCost = shards.length * this.#replicas + 1;
    const optionalEdges: number[] = [];
    let zoneVertex = 2 + shards.length;
    const firstNodeVertex = zoneVertex + sum(candidates.map(({ size }) => size));
    this.#shares.forEach((share, nodeIndex) => {
      const minShare = Math.floor(share);
      network.addEdge(firstNodeVertex + nodeIndex, 1, minShare, 0);
      optionalEdges.push(network.addEdge(firstNodeVertex + nodeIndex, 1, Math.ceil(share) - minShare, optionalCost));
    });
    const edgesByShard = shards.map(({ nodes }, shard) => {
      const shardEdges: ShardEdges = { nodeIndexes: [], edges: [] };
      network.addEdge(0, 2 + shard, this.#replicas, 0);
      for (const [zone, nodeIndexes] of candidates[shard]!) {
        const { min, max } = this.#zones[zone]!;
        if (min > 0) network.addEdge(2 + shard, zoneVertex, min, 0);
        if (max > min) optionalEdges.push(network.addEdge(2 + shard, zoneVertex, max - min, optionalCost));
        for (const nodeIndex of nodeIndexes) {
          const copyCost = nodes.includes(this.#nodes[nodeIndex]!.node) ? 0 : 1;
          shardEdges.nodeIndexes.push(nodeIndex);
          shardEdges.edges.push(network.addEdge(zoneVertex, firstNodeVertex + nodeIndex, 1, copyCost));
        }
        zoneVertex++;
      }
      return shardEdges;
    });
    return { edgesByShard, optionalEdges };
  }

  /** Each node's fair number of replicas, which may be fractional. */
  #fairShares(): number[] {
    const shards = this.#map.shards.length;
    const weightOf = (nodeIndexes: readonly number[]): number =>
      sum(nodeIndexes.map((nodeIndex) => this.#nodes[nodeIndex]!.weight));
    const zoneShares = fairShares(
      shards * this.#replicas,
      this.#zones.map(({ nodeIndexes, min, max }) => ({
        weight: weightOf(nodeIndexes),
        min: min * shards,
        max: max * shards,
      })),
    );
    const shares: number[] = [];
    this.#zones.forEach(({ nodeIndexes }, zone) => {
      const constraints = nodeIndexes.map((nodeIndex) => ({
        weight: this.#nodes[nodeIndex]!.weight,
        min: 0,
        max: shards,
      }));
      fairShares(zoneShares[zone]!, constraints).forEach((share, i) => (shares[nodeIndexes[i]!] = share));
    });
    return shares;
  }
}

function zonesOf(nodes: readonly TargetNode[], replicas: number): Zone[] {
  const members = [...Map.groupBy(nodes.keys(), (nodeIndex) => nodes[nodeIndex]!.zone).values()];
  const sizes = members.map((inZone) => inZone.length);
  const limits = zoneLimits(replicas, sizes);
  return members.map((inZone, i) => ({ nodeIndexes: inZone, ...limits[i]! }));
}

/** The constraints on one share of a total: its relative weight, its minimum and its maximum. */
export interface ShareConstraint {
  readonly weight: number;
  readonly min: number;
  readonly max: number;
}

/** A share this close to a whole number is rounded to it, to remove floating-point error. */
const TOLERANCE = 1e-6;

/**
 * Divides an amount by weight, with each share clamped to its limits. The surplus or deficit goes to the other shares,
 * as in CSS flexbox. The limits must admit the amount. O(shares) for each of a few rounds.
 */
export function fairShares(amount: number, constraints: readonly ShareConstraint[]): number[] {
  const shares = constraints.map(() => 0);
  let unfrozen = constraints.map((_, i) => i);
  let remaining = amount;
  while (unfrozen.length > 0) {
    const amountPerWeight = remaining / unfrozen.reduce((sum, i) => sum + constraints[i]!.weight, 0);
    let clampedAmount = 0;
    for (const i of unfrozen) {
      const { weight, min, max } = constraints[i]!;
      shares[i] = Math.min(max, Math.max(min, weight * amountPerWeight));
      clampedAmount += shares[i] - weight * amountPerWeight;
    }
    // Freeze some shares, and redistribute the rest in the next round. If clamping raised the total, freeze those that
    // hit their minimum; if it lowered the total, those that hit their maximum.
    unfrozen = unfrozen.filter((i) => {
      const adjustment = shares[i]! - constraints[i]!.weight * amountPerWeight;
      const isFrozen = clampedAmount > TOLERANCE ? adjustment > 0 : clampedAmount < -TOLERANCE ? adjustment < 0 : true;
      if (isFrozen) remaining -= shares[i]!;
      return !isFrozen;
    });
  }
  return shares.map(snapToInteger);
}

function snapToInteger(share: number): number {
  const whole = Math.round(share);
  return Math.abs(share - whole) < TOLERANCE ? whole : share;
}

/**
 * The minimum and maximum number of a shard's replicas in each zone. Every zone with unused nodes gets one replica
 * before any zone gets two, and so on.
 *
 * @param sizes - the node count of each zone; the total must be at least `replicas`
 */
export function zoneLimits(
  replicas: number,
  sizes: readonly number[],
): { readonly min: number; readonly max: number }[] {
  const capacityAtLevel = (level: number): number => sizes.reduce((sum, size) => sum + Math.min(size, level), 0);
  let level = 0;
  while (level < replicas && capacityAtLevel(level + 1) <= replicas) level++;
  return sizes.map((size) => ({ min: Math.min(size, level), max: Math.min(size, level + 1) }));
}

/** A zone's nodes, and the minimum and maximum number of replicas of one shard that it may hold. */
export interface Zone {
  /** The indexes of the nodes in this zone. */
  readonly nodeIndexes: readonly number[];
  readonly min: number;
  readonly max: number;
}

/** A shard's candidate nodes, keyed by zone index, in the order in which they are tried. */
export type Candidates = ReadonlyMap<number, readonly number[]>;

/** Makes every node a candidate, in a different order for each shard. */
function allCandidates(shards: number, zones: readonly Zone[]): Candidates[] {
  const candidatesOf = (shard: number): Candidates =>
    new Map(zones.map(({ nodeIndexes }, i) => [i, orderForShard(nodeIndexes, shard)]));
  return Array.from({ length: shards }, (_, shard) => candidatesOf(shard));
}

/**
 * Shuffles a shard's zones, and the nodes of each zone with a separate seed. With a single seed, zones of equal size
 * would get the same order, so the same nodes would always hold replicas together.
 */
function shuffleCandidates(candidates: Candidates, shard: number): Candidates {
  const seed = derive32(shard, 0);
  const zones = orderForShard([...candidates.keys()], seed);
  return new Map(zones.map((zone) => [zone, orderForShard(candidates.get(zone)!, derive32(seed, zone))]));
}

/** The input of {@link sampleCandidates}. */
export interface PlacementInput {
  /** For each shard, the indexes of the nodes that currently hold it. */
  readonly holders: readonly (readonly number[])[];
  readonly zones: readonly Zone[];
  /** The target number of replicas on each node. */
  readonly shares: readonly number[];
  readonly replicas: number;
}

/** The total number of extra candidates for shards that lack replicas. */
const EXTRA_CANDIDATES = 2 ** 20;

/**
 * Samples candidate nodes for each shard, so that the flow network grows with the number of replicas instead of shards
 * times nodes. A shard's candidates are its current nodes, plus a few nodes from several zones. Each node is a
 * candidate for more shards than its share requires. Under-replicated shards get extra candidates, so that placing them
 * need not move other shards.
 *
 * @param spareCount - the number of spare candidates
 */
function sampleCandidates({ holders, zones, shares, replicas }: PlacementInput, spareCount: number): Candidates[] {
  const shards = holders.length;
  const zoneOf = new Uint32Array(shares.length);
  zones.forEach(({ nodeIndexes }, zone) => nodeIndexes.forEach((nodeIndex) => (zoneOf[nodeIndex] = zone)));
  const zoneIndexes = [...zones.keys()];
  const all = [...shares.keys()];
  const extraPerShard = Math.floor(EXTRA_CANDIDATES / holders.filter((current) => current.length < replicas).length);
  const deficits = Float64Array.from(shares);
  const chosen = holders.map((current, shard) => {
    for (const nodeIndex of current) deficits[nodeIndex]!--;
    const missing = Math.max(0, replicas - current.length);
    const sample = orderForShard(zoneIndexes, shard, replicas + spareCount).flatMap((zone) =>
      orderForShard(zones[zone]!.nodeIndexes, shard, Math.min(missing, zones[zone]!.max) + spareCount),
    );
    return new Set([...current, ...sample, ...(missing > 0 ? orderForShard(all, shard, extraPerShard) : [])]);
  });
  deficits.forEach((share, nodeIndex) => {
    const count = Math.min(shards, Math.ceil((Math.max(0, share) * spareCount) / 2) + spareCount);
    // Offer the node to evenly spaced shards, with a different start for each node.
    for (let i = 0; i < count; i++) chosen[(nodeIndex + Math.floor((i * shards) / count)) % shards]!.add(nodeIndex);
  });
  return chosen.map((nodeIndexes) => Map.groupBy(nodeIndexes, (nodeIndex) => zoneOf[nodeIndex]!));
}

/**
 * Returns a different permutation of the items for each shard. The solver breaks ties by edge order, so with one fixed
 * order the same few nodes would always hold replicas together. If one of them failed, its whole load would fall on
 * those few.
 */
function orderForShard(items: readonly number[], shard: number, wanted = items.length): number[] {
  const count = items.length;
  let step = 1 + (Math.floor(shard / count) % count);
  while (greatestCommonDivisor(step, count) > 1) step = (step + 1) % count;
  return Array.from({ length: Math.min(wanted, count) }, (_, i) => items[(shard + i * step) % count]!);
}
