import { sum } from '../../core/arithmetic.ts';
import { InvalidOptionError } from '../../core/errors.ts';
import { checkNumber } from '../../core/options.ts';
import { reorder, type Move } from './move.ts';
import { MAX_REPLICAS } from './shard-map-json.ts';
import { type ShardMap, checkMap } from './shard-map.ts';

/** Options of {@link Rebalancer}. */
export interface RebalancerOptions {
  /** How many moves run at a time. @defaultValue 8, or `maxMovesPerNode` if that is more */
  readonly maxConcurrentMoves?: number;
  /** How many running moves one node may take part in. @defaultValue 2, as in Elasticsearch */
  readonly maxMovesPerNode?: number;
  /** How many times a step is tried before its move is abandoned. @defaultValue 3 */
  readonly maxAttempts?: number;
}

/** A step that your program must perform now: it adds the new replica of a move, or removes the old one. Plain data. */
export interface MoveStep {
  /**
   * `add`: copy the shard's data to `node`, and keep the copy up to date. `remove`: make sure that all clients have the
   * map with the new replica. Delete the data only after the step has finished and its map is published.
   */
  readonly type: 'add' | 'remove';
  readonly shard: number;
  readonly node: string;
  readonly move: Move;
}

/** The result of {@link Rebalancer.status}. */
export interface RebalancerStatus {
  readonly waiting: number;
  readonly running: readonly MoveStep[];
  readonly finished: number;
  /**
   * Moves in which a step failed `maxAttempts` times, and moves whose old replica stays because another copy of the
   * same shard was abandoned. They are not retried.
   */
  readonly abandoned: readonly Move[];
}

interface PendingMove {
  readonly move: Move;
  step: MoveStep;
  attempts: number;
}

/** The progress of a shard that still lacks some of its new replicas. */
interface IncompleteShard {
  missingReplicas: number;
  isAbandoned: boolean;
  /**
   * Whether the shard's old and new replicas together stay within `MAX_REPLICAS`. If not, old replicas must be removed
   * before all new replicas have been added.
   */
  readonly fitsAllReplicas: boolean;
  /** Removals of old replicas that wait until all new replicas have been added. */
  readonly deferredRemovals: PendingMove[];
}

/**
 * Steps through a plan of moves, a limited number at a time. Perform the steps that `next()` returns, report each with
 * `finished` or `failed`, and publish the map that `finished` returns. It has no clock and sends nothing.
 *
 * All new replicas of a shard enter the map before any old one leaves, unless together they exceed the limit of 64. So
 * a shard never has fewer live replicas or zones than the lesser of its start and its target. Once all moves have
 * finished, the shards equal those of `map.move(moves)`, primaries included.
 *
 * After a crash, or if something else changed the map, create a new rebalancer from the last published map and
 * `planMoves` with the option `matchOrder`, or `rebalance` with the option `replicas`.
 *
 * If `status().abandoned` lists moves, plan again: their shards still list the old nodes, even dead ones.
 *
 * @throws InvalidOptionError if a move cannot be applied to the map, or if the moves of one shard name the same node
 * twice
 */
export class Rebalancer {
  readonly #limits: Required<RebalancerOptions>;
  readonly #running = new Map<string, PendingMove>();
  readonly #abandonedMoves: Move[] = [];
  readonly #waiting: PendingMove[] = [];
  readonly #incompleteShards = new Map<number, IncompleteShard>();
  readonly #target: ShardMap;
  #finishedCount: number;
  #map: ShardMap;

  constructor(map: ShardMap, moves: readonly Move[], options: RebalancerOptions = {}) {
    const { maxMovesPerNode = 2, maxConcurrentMoves = Math.max(8, maxMovesPerNode), maxAttempts = 3 } = options;
    checkNumber('maxMovesPerNode', maxMovesPerNode, { min: 1 });
    checkNumber('maxConcurrentMoves', maxConcurrentMoves, { min: 1 });
    checkNumber('maxAttempts', maxAttempts, { min: 1 });
    this.#limits = { maxConcurrentMoves, maxMovesPerNode, maxAttempts };
    this.#target = checkMap('map', map).move(moves);
    checkIndependent(moves);
    const reorderings = moves.filter((move) => move.nodeOrder !== undefined && firstStep(move) === null);
    this.#map = reorderings.length === 0 ? map : map.move(reorderings);
    this.#finishedCount = reorderings.length;
    const additions = moves.filter(({ to }) => to !== null);
    for (const [id, { length: missingReplicas }] of Map.groupBy(additions, ({ shard }) => shard)) {
      const fitsAllReplicas = map.shard(id)!.nodes.length + missingReplicas <= MAX_REPLICAS;
      this.#incompleteShards.set(id, { missingReplicas, isAbandoned: false, fitsAllReplicas, deferredRemovals: [] });
    }
    for (const move of moves) {
      const step = firstStep(move);
      if (step === null) continue;
      const pending = { move, step, attempts: 0 };
      if (step.type === 'add' || !this.#deferRemoval(pending)) this.#waiting.push(pending);
    }
  }

  /**
   * The map with all finished steps applied. Moves that only change the order of nodes need no step and are applied
   * from the start, so publish this map first if the plan has any.
   */
  get map(): ShardMap {
    return this.#map;
  }

  /** Whether no moves are running or waiting. Some moves may have been abandoned. */
  get done(): boolean {
    return this.#running.size === 0 && this.#waiting.length === 0;
  }

  /** Returns the steps to start now, including retries of failed steps. Empty while the limits are reached. */
  next(): MoveStep[] {
    const movesByNode = this.#runningMovesByNode();
    const started: MoveStep[] = [];
    for (let at = 0; at < this.#waiting.length && this.#running.size < this.#limits.maxConcurrentMoves;) {
      const pending = this.#waiting[at]!;
      const nodes = nodesOf(pending.move);
      if (nodes.some((node) => (movesByNode.get(node) ?? 0) >= this.#limits.maxMovesPerNode)) {
        at++;
        continue;
      }
      for (const node of nodes) movesByNode.set(node, (movesByNode.get(node) ?? 0) + 1);
      this.#waiting.splice(at, 1);
      pending.attempts++;
      this.#running.set(keyOf(pending.step), pending);
      started.push(pending.step);
    }
    return started;
  }

  /**
   * Reports that a step has finished. Returns the next map, which you must publish.
   *
   * @throws InvalidOptionError for a step that is not running
   */
  finished(step: MoveStep): ShardMap {
    const { move } = this.#removeRunning(step);
    const { shard, from } = move;
    const before = this.#map.shard(shard)!.nodes;
    const nodes = step.type === 'add' ? withReplica(before, step.node, from) : before.filter((node) => node !== from);
    const target = this.#target.shard(shard)!.nodes;
    const isComplete = target.every((node) => nodes.includes(node));
    this.#map = this.#map.assign(shard, isComplete ? reorder(nodes, target) : nodes);
    if (step.type === 'add') this.#onReplicaAdded(step, move);
    else this.#finishedCount++;
    return this.#map;
  }

  /**
   * Reports that a step has failed. The map does not change. The step is retried later, unless this was the last
   * attempt.
   *
   * @throws InvalidOptionError for a step that is not running
   */
  failed(step: MoveStep): void {
    const pending = this.#removeRunning(step);
    if (pending.attempts < this.#limits.maxAttempts) this.#waiting.push(pending);
    else this.#abandon(pending);
  }

  /** The waiting, running, finished and abandoned moves. */
  status(): RebalancerStatus {
    const deferredCount = sum(
      Array.from(this.#incompleteShards.values(), ({ deferredRemovals }) => deferredRemovals.length),
    );
    return {
      waiting: this.#waiting.length + deferredCount,
      running: Array.from(this.#running.values(), ({ step }) => step),
      finished: this.#finishedCount,
      abandoned: [...this.#abandonedMoves],
    };
  }

  /**
   * Queues the removals that were waiting for a new replica. They go to the front of the queue, so that the surplus
   * replicas are freed soon.
   */
  #onReplicaAdded(step: MoveStep, move: Move): void {
    const shard = this.#incompleteShards.get(move.shard)!;
    if (--shard.missingReplicas === 0) {
      this.#incompleteShards.delete(move.shard);
      this.#waiting.unshift(...shard.deferredRemovals);
    }
    if (move.from === null) {
      this.#finishedCount++;
      return;
    }
    const removal: PendingMove = { move, step: { ...step, type: 'remove', node: move.from }, attempts: 0 };
    if (!this.#deferRemoval(removal)) this.#waiting.unshift(removal);
  }

  /**
   * Defers a removal until the shard has all its new replicas, because the old replica may be the only live copy, or
   * the only copy in its zone. Returns false if the removal may start now.
   */
  #deferRemoval(removal: PendingMove): boolean {
    const shard = this.#incompleteShards.get(removal.move.shard);
    if (shard === undefined || !shard.fitsAllReplicas) return false;
    if (shard.isAbandoned) this.#abandonedMoves.push(removal.move);
    else shard.deferredRemovals.push(removal);
    return true;
  }

  #abandon({ move, step }: PendingMove): void {
    this.#abandonedMoves.push(move);
    if (step.type === 'remove') return;
    const shard = this.#incompleteShards.get(move.shard)!;
    shard.isAbandoned = true;
    for (const removal of shard.deferredRemovals.splice(0)) this.#abandonedMoves.push(removal.move);
  }

  #removeRunning(step: MoveStep): PendingMove {
    const key = keyOf(step);
    const pending = this.#running.get(key);
    if (pending === undefined) throw new InvalidOptionError('step', key, 'a step from next() that is still running');
    this.#running.delete(key);
    return pending;
  }

  #runningMovesByNode(): Map<string, number> {
    const movesByNode = new Map<string, number>();
    for (const { move } of this.#running.values())
      for (const node of nodesOf(move)) movesByNode.set(node, (movesByNode.get(node) ?? 0) + 1);
    return movesByNode;
  }
}

/** Returns a map key built from a step's fields, so that a deserialized copy of a step is recognized too. */
function keyOf({ type, shard, node }: MoveStep): string {
  return `${type} ${shard} ${node}`;
}

function nodesOf({ from, to }: Move): string[] {
  return [from, to].filter((node) => node !== null);
}

function firstStep(move: Move): MoveStep | null {
  const { shard, from, to } = move;
  if (to !== null) return { type: 'add', shard, node: to, move };
  return from === null ? null : { type: 'remove', shard, node: from, move };
}

/** A shard's nodes, with the new replica right after the one that it replaces, or at the end. */
function withReplica(nodes: readonly string[], node: string, replacedNode: string | null): string[] {
  return nodes.toSpliced(replacedNode === null ? nodes.length : nodes.indexOf(replacedNode) + 1, 0, node);
}

/** Checks that no two moves involve the same shard on the same node, since moves run in any order. */
function checkIndependent(moves: readonly Move[]): void {
  const seen = new Set<string>();
  for (const move of moves)
    for (const node of nodesOf(move)) {
      const key = `${move.shard} ${node}`;
      if (seen.has(key)) throw new InvalidOptionError('moves', key, 'a list with at most one move per shard and node');
      seen.add(key);
    }
}
