import { isInstance, sharedSymbol } from '../../core/copies.ts';
import { InvalidOptionError } from '../../core/errors.ts';
import { checkList, checkNumber } from '../../core/options.ts';
import type { KeyLike } from '../key.ts';
import { applyMove, type Move } from './move.ts';
import {
  checkSplitKey,
  compareKeys,
  HashPartition,
  MAX_SHARDS,
  RangePartition,
  type KeyRange,
  type Partition,
} from './partition.ts';
import {
  formatShardMap,
  isNodeName,
  MAX_NODE_LENGTH,
  MAX_REPLICAS,
  parseShardMap,
  type ShardMapJson,
} from './shard-map-json.ts';

/** A subset of all keys, and the nodes that hold those keys. */
export interface Shard {
  /** The id of the shard. Ids are never reused. */
  readonly id: number;
  /** The nodes of its replicas; the first is the primary, if there is one. */
  readonly nodes: readonly string[];
  /** The shard's range of keys; null in a map by hash. */
  readonly range: KeyRange | null;
}

/** Options of {@link ShardMap.byHash}. */
export interface HashShardMapOptions {
  /**
   * The seed of `hashKey32`.
   *
   * @defaultValue 1. A `HashRing` uses seed 0; if the map used 0 too, all keys of one shard would fall into one small
   * part of that ring
   */
  readonly seed?: number;
}

/**
 * Maps keys to shards, and shards to nodes. Each change returns a new map with the next epoch. Store the newest map
 * where all processes agree on it, such as in a replicated log, and send the epoch with every request; see
 * {@link checkEpoch}.
 *
 * A map by hash has a fixed number of shards with equal shares of the keys. Use ten to a hundred shards per node,
 * because a shard moves as a whole. A map by range keeps neighbouring keys together for scans, and can split and merge
 * shards. But increasing keys, such as timestamps, all go to one shard.
 *
 * {@link rebalance} plans which nodes hold which shards. If you cannot store a map, use a `HashRing`, which needs only
 * the list of nodes.
 *
 * Split and merge ranges with `map.split(id, 'm')` and `map.merge(id)`. Ranges sort keys as strings, so they refuse
 * numbers: pad them with zeros.
 */
export class ShardMap {
  /** @internal */
  static get classId(): symbol {
    return sharedSymbol('ShardMap');
  }

  /** The version of the map. Each change increases it by 1. */
  readonly epoch: number;
  /** Whether keys are divided by their hashes or by their order. */
  readonly by: 'hash' | 'range';
  /** All shards: sorted by id in a map by hash, and by key in a map by range. */
  readonly shards: readonly Shard[];
  readonly #partition: Partition;

  private constructor(epoch: number, partition: Partition, shards: readonly Shard[]) {
    this.epoch = epoch;
    this.by = partition.by;
    this.shards = shards;
    this.#partition = partition;
  }

  /**
   * Creates a map with `count` shards by hash, at epoch 1 and with no nodes assigned. The number of shards cannot
   * change later.
   *
   * @param count - the number of shards, up to 65,536
   * @throws InvalidOptionError
   */
  static byHash(count: number, options: HashShardMapOptions = {}): ShardMap {
    const { seed = 1 } = options;
    checkNumber('count', count, { min: 1, max: MAX_SHARDS });
    checkNumber('seed', seed, { min: 0, max: 2 ** 32 - 1 });
    const partition = new HashPartition(count, seed);
    return new ShardMap(1, partition, createShards(partition, new Array<readonly string[]>(count).fill([])));
  }

  /**
   * Creates a map of key ranges, at epoch 1, with shard ids from 0 and no nodes assigned. Keys sort by their UTF-8
   * bytes. That is code point order, which differs from `<` on strings.
   *
   * @param splitKeys - the keys at which a new range starts, in ascending order. Default: a single range
   * @throws InvalidOptionError
   */
  static byRange(splitKeys: Iterable<string> = []): ShardMap {
    const starts = ['', ...checkList('splitKeys', splitKeys, 'keys')];
    checkNumber('number of ranges', starts.length, { min: 1, max: MAX_SHARDS });
    for (let i = 1; i < starts.length; i++)
      if (compareKeys(starts[i - 1]!, checkSplitKey('split key', starts[i]!)) >= 0)
        throw new InvalidOptionError('split key', starts[i], 'greater than the previous key, in UTF-8 order');
    const partition = new RangePartition([...starts], [...starts.keys()], starts.length);
    return new ShardMap(1, partition, createShards(partition, new Array<readonly string[]>(starts.length).fill([])));
  }

  /**
   * Restores a map from the result of `toJSON`. Validates untrusted input, and refuses unknown keys. O(shards).
   *
   * @throws MalformedError
   */
  static from(value: unknown): ShardMap {
    if (value instanceof ShardMap) return value;
    const { epoch, partition, replicas } = parseShardMap(isInstance(value, ShardMap) ? value.toJSON() : value);
    return new ShardMap(epoch, partition, createShards(partition, replicas));
  }

  /** The nodes of all shards, in ascending order. O(shards). */
  get nodes(): string[] {
    return [...new Set(this.shards.flatMap(({ nodes }) => nodes))].sort();
  }

  /**
   * Returns the shard of a key. O(key length) in a map by hash, and O(log shards) in a map by range.
   *
   * @throws InvalidOptionError for a number in a map by range, which sorts keys as strings
   */
  locate(key: KeyLike): Shard {
    return this.shards[this.#partition.indexOfKey(key)]!;
  }

  /** A shard by its id; undefined when it does not exist. O(1). */
  shard(id: number): Shard | undefined {
    const index = this.#partition.indexOfId(id);
    return index === undefined ? undefined : this.shards[index];
  }

  /** Whether the other map has the same shards. The nodes that hold them may differ. */
  hasSameShards(other: ShardMap): boolean {
    return this.#partition.equals(ShardMap.from(other).#partition);
  }

  /** Returns a new map, with the next epoch, in which `nodes` hold the shard. O(shards). @throws InvalidOptionError */
  assign(id: number, nodes: readonly string[]): ShardMap {
    return this.#withNodes(new Map([[this.#indexOf('id', id), nodes]]));
  }

  /**
   * Returns a new map, with the next epoch, in which `nodesOf` chooses the nodes of every shard:
   * `map.assignEach(({ id }) => ring.getN(id, 3))`.
   */
  assignEach(nodesOf: (shard: Shard) => readonly string[]): ShardMap {
    return this.#withNodes(new Map(this.shards.map((shard, index) => [index, nodesOf(shard)])));
  }

  /**
   * Returns a new map, with the next epoch and these moves applied: `map.move(rebalance(map, nodes))`. O(shards +
   * moves). Pass all moves of a shard together, or it may lose a zone or its last live replica in between. To apply a
   * plan gradually, use a `Rebalancer`.
   *
   * @throws InvalidOptionError if the shard of a move does not exist, `from` does not hold the shard, or `to` already
   * holds it
   */
  move(...moves: readonly (Move | readonly Move[])[]): ShardMap {
    const changed = new Map<number, readonly string[]>();
    for (const move of moves.flat()) {
      const index = this.#indexOf('shard', move.shard);
      changed.set(index, applyMove(changed.get(index) ?? this.shards[index]!.nodes, move));
    }
    return this.#withNodes(changed);
  }

  /**
   * Returns a new map, with the next epoch, in which a range is split. The shard keeps the keys before `at`, and a new
   * shard on the same nodes has the rest. Moves no data. O(shards).
   *
   * @param at - the first key of the new shard
   * @throws InvalidOptionError
   */
  split(id: number, at: string): ShardMap {
    const index = this.#indexOf('id', id);
    const ranges = this.#ranges();
    checkNumber('number of ranges', ranges.count + 1, { min: 1, max: MAX_SHARDS });
    const shard = this.shards[index]!;
    const range = shard.range!;
    const inside = compareKeys(range.start, checkSplitKey('at', at)) < 0;
    if (!inside || (range.end !== null && compareKeys(at, range.end) >= 0))
      throw new InvalidOptionError('at', at, `a key within shard ${id}, after its first key`);
    const left = freezeShard({ ...shard, range: { start: range.start, end: at } });
    const right = freezeShard({ ...shard, id: ranges.nextId, range: { start: at, end: range.end } });
    return this.#nextEpoch(this.shards.toSpliced(index, 1, left, right), ranges.split(index, at));
  }

  /**
   * Returns a new map, with the next epoch, in which a shard is merged with the shard of the following range. Both
   * shards must be on the same nodes. O(shards).
   *
   * @param id - the shard that stays
   * @throws InvalidOptionError
   */
  merge(id: number): ShardMap {
    const index = this.#indexOf('id', id);
    const ranges = this.#ranges();
    const [left, right] = [this.shards[index]!, this.shards[index + 1]];
    if (right === undefined) throw new InvalidOptionError('id', id, 'a shard other than the last');
    const hasSameNodes =
      left.nodes.length === right.nodes.length && left.nodes.every((node) => right.nodes.includes(node));
    if (!hasSameNodes)
      throw new InvalidOptionError('id', id, `a shard on the same nodes as shard ${right.id}; move the replicas first`);
    const merged = freezeShard({ ...left, range: { start: left.range!.start, end: right.range!.end } });
    return this.#nextEpoch(this.shards.toSpliced(index, 2, merged), ranges.merge(index));
  }

  /**
   * Returns plain data for `ShardMap.from`, with each node name stored once. `JSON.stringify` calls this. O(shards).
   */
  toJSON(): ShardMapJson {
    const replicas = this.shards.map(({ nodes }) => nodes);
    return formatShardMap({ epoch: this.epoch, partition: this.#partition, replicas });
  }

  #indexOf(name: string, id: number): number {
    const index = this.#partition.indexOfId(id);
    if (index === undefined) throw new InvalidOptionError(name, id, 'the id of a shard of this map');
    return index;
  }

  #ranges(): RangePartition {
    if (this.#partition.by === 'range') return this.#partition;
    throw new InvalidOptionError('by', 'hash', '"range", since hash shards cannot be split or merged');
  }

  #withNodes(changed: ReadonlyMap<number, readonly string[]>): ShardMap {
    const shards = [...this.shards];
    for (const [index, nodes] of changed)
      shards[index] = freezeShard({ ...shards[index]!, nodes: checkReplicas(nodes) });
    return this.#nextEpoch(shards);
  }

  #nextEpoch(shards: Shard[], partition = this.#partition): ShardMap {
    return new ShardMap(this.epoch + 1, partition, Object.freeze(shards));
  }
}

function createShards(partition: Partition, replicas: readonly (readonly string[])[]): readonly Shard[] {
  const shard = (nodes: readonly string[], index: number): Shard =>
    freezeShard({ id: partition.idAt(index), nodes, range: partition.rangeAt(index) });
  return Object.freeze(replicas.map(shard));
}

/**
 * Returns a deeply frozen copy of a shard. Maps are shared, so a mutation would otherwise change the routing for other
 * callers without a new epoch.
 */
function freezeShard({ id, nodes, range }: Shard): Shard {
  return Object.freeze({ id, nodes: Object.freeze([...nodes]), range: range === null ? null : Object.freeze(range) });
}

function checkReplicas(nodes: readonly string[]): readonly string[] {
  const isArray: boolean = Array.isArray(nodes);
  if (!isArray) throw new InvalidOptionError('nodes of a shard', nodes, 'an array of names');
  checkNumber('number of replicas', nodes.length, { min: 0, max: MAX_REPLICAS });
  for (const [i, node] of nodes.entries()) {
    if (!isNodeName(node)) throw new InvalidOptionError('node', node, `a name of 1 to ${MAX_NODE_LENGTH} characters`);
    if (nodes.indexOf(node) < i)
      throw new InvalidOptionError('node', node, 'listed only once: replicas must be on different nodes');
  }
  return nodes;
}

/** Checks for a ShardMap. Its JSON looks similar, but has no methods. @throws InvalidOptionError */
export function checkMap(option: string, map: ShardMap): ShardMap {
  if (typeof (map as Partial<ShardMap> | null | undefined)?.locate === 'function') return map;
  throw new InvalidOptionError(option, map, 'a ShardMap; to parse JSON, use ShardMap.from(json)');
}
