import { InvalidOptionError } from '../../core/errors.js';
import { checkList, checkNumber, checkOptionKeysLite } from '../../core/options.js';
import type { Move } from './move.js';
import { checkMap, type ShardMap } from './shard-map.js';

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
  /** Moves in which a step failed `maxAttempts` times. They are not retried. */
  readonly abandoned: readonly Move[];
}

interface PendingMove {
  readonly move: Move;
  step: MoveStep;
  attempts: number;
}

/**
 * Steps through a plan of moves, a limited number at a time. It never loses a replica: the new one enters the map
 * before the old one leaves. Perform the steps that `next()` returns, report each with `finished` or `failed`, and
 * publish the map that `finished` returns. It has no clock and sends nothing.
 *
 * After a crash, or if something else changed the map, create a new rebalancer from the last published map and
 * `planMoves`, or `rebalance` with the option `replicas`.
 *
 * @throws InvalidOptionError if a move cannot be applied to the map, or if the moves of one shard name the same node
 * twice
 */
export class Rebalancer {
  readonly #limits: Required<RebalancerOptions>;
  readonly #running = new Map<string, PendingMove>();
  readonly #abandoned: Move[] = [];
  readonly #waiting: PendingMove[];
  #finished = 0;
  #map: ShardMap;

  constructor(map: ShardMap, moves: readonly Move[], options: RebalancerOptions = {}) {
    checkOptionKeysLite('Rebalancer', options, 'maxConcurrentMoves maxMovesPerNode maxAttempts');
    const { maxMovesPerNode = 2, maxConcurrentMoves = Math.max(8, maxMovesPerNode), maxAttempts = 3 } = options;
    checkNumber('maxMovesPerNode', maxMovesPerNode, { min: 1 });
    checkNumber('maxConcurrentMoves', maxConcurrentMoves, { min: 1 });
    checkNumber('maxAttempts', maxAttempts, { min: 1 });
    this.#limits = { maxConcurrentMoves, maxMovesPerNode, maxAttempts };
    checkMoves(checkMap('map', map), checkList('moves', moves, 'moves'));
    this.#map = map;
    this.#waiting = moves.flatMap((move) => {
      const step = firstStep(move);
      return step === null ? [] : [{ move, step, attempts: 0 }];
    });
  }

  /** The map with all finished steps applied. */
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
    const pending = this.#stop(step);
    const { move } = pending;
    if (step.type === 'remove') {
      this.#map = this.#map.move({ ...move, to: null });
      this.#finished++;
      return this.#map;
    }
    this.#map = withReplica(this.#map, move.shard, step.node, move.from);
    if (move.from === null) this.#finished++;
    // The removal goes to the front of the queue, so that the extra replica is freed soon.
    else this.#waiting.unshift({ move, step: { ...step, type: 'remove', node: move.from }, attempts: 0 });
    return this.#map;
  }

  /**
   * Reports that a step has failed. The map does not change. The step is retried later, unless this was the last
   * attempt.
   *
   * @throws InvalidOptionError for a step that is not running
   */
  failed(step: MoveStep): void {
    const pending = this.#stop(step);
    if (pending.attempts < this.#limits.maxAttempts) this.#waiting.push(pending);
    else this.#abandoned.push(pending.move);
  }

  /** The waiting, running, finished and abandoned moves. */
  status(): RebalancerStatus {
    return {
      waiting: this.#waiting.length,
      running: Array.from(this.#running.values(), ({ step }) => step),
      finished: this.#finished,
      abandoned: [...this.#abandoned],
    };
  }

  #stop(step: MoveStep): PendingMove {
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

/** The next map, with the new replica right after the one that it replaces, or at the end. */
function withReplica(map: ShardMap, shard: number, node: string, replacedNode: string | null): ShardMap {
  const nodes = [...map.shard(shard)!.nodes];
  nodes.splice(replacedNode === null ? nodes.length : nodes.indexOf(replacedNode) + 1, 0, node);
  return map.assign(shard, nodes);
}

/**
 * Checks that the moves apply to the map, and that no two involve the same shard on the same node. Moves run in any
 * order, so none may depend on another.
 */
function checkMoves(map: ShardMap, moves: readonly Move[]): void {
  map.move(moves);
  const seen = new Set<string>();
  for (const move of moves)
    for (const node of nodesOf(move)) {
      const key = `${move.shard} ${node}`;
      if (seen.has(key)) throw new InvalidOptionError('moves', key, 'a list with at most one move per shard and node');
      seen.add(key);
    }
}
