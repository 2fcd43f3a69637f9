/**
 * The code that `AnchorHash` and `MementoHash` share. Both map a key to a numbered bucket, and each bucket that is in
 * use belongs to one node.
 */
import { describeValue, MalformedError } from '../core/errors.ts';
import { checkNumber } from '../core/options.ts';
import { findUnknownKey } from '../core/unknown-keys.ts';
import {
  checkEqualWeight,
  checkNode,
  checkNodes,
  sortedNames,
  type ConsistentHash,
  type NodesLike,
} from './consistent-hash.ts';
import type { KeyHash, KeyLike } from './key.ts';
import { lookupHash, type LookupHash } from './lookup-hash.ts';
import { rankByRehashing } from './mix.ts';

/** The state of an {@link AnchorHash} or a {@link MementoHash}, as plain data. */
export interface BucketState {
  /** The algorithm that this state belongs to. */
  readonly algorithm: 'anchor' | 'memento';
  /** The number of buckets, including empty ones. For an AnchorHash, this is the capacity. */
  readonly buckets: number;
  /** The nodes in order of their buckets. */
  readonly nodes: readonly string[];
  /**
   * The buckets without a node, in the order of their removal. The next node that is added gets the last bucket of this
   * list.
   */
  readonly removed: readonly number[];
}

/**
 * Validates a saved state: each bucket is either removed or has its own node. Uses `findIndex`, which stops at the
 * first hole of a huge sparse array; `every` would skip holes.
 */
export function checkBucketState(state: unknown, algorithm: BucketState['algorithm']): BucketState {
  const invalid = (problem: string): MalformedError =>
    new MalformedError(`invalid state of ${algorithm} hashing: ${problem}`);
  if (typeof state !== 'object' || state === null) throw invalid('it is not an object');
  const { algorithm: savedAlgorithm, buckets, nodes, removed } = state as Record<keyof BucketState, unknown>;
  if (savedAlgorithm !== algorithm) throw invalid('it belongs to another algorithm');
  const unknownKey = findUnknownKey(state, 'algorithm buckets nodes removed');
  if (unknownKey !== undefined) throw invalid(`${describeValue(unknownKey)} is not one of its keys; remove it`);
  if (!Array.isArray(nodes) || nodes.findIndex((node) => typeof node !== 'string' || node === '') >= 0)
    throw invalid('nodes is not a list of names');
  if (!Array.isArray(removed)) throw invalid('removed is not a list of buckets');
  // Check the untrusted bucket count against the lists before any array of that size is allocated.
  if (buckets !== nodes.length + removed.length)
    throw invalid('buckets is not the number of nodes and removed buckets');
  if (removed.findIndex((bucket) => !Number.isInteger(bucket) || bucket < 0 || bucket >= buckets) >= 0)
    throw invalid('a removed bucket does not exist');
  if (new Set(removed).size < removed.length) throw invalid('a bucket is removed twice');
  if (new Set(nodes).size < nodes.length) throw invalid('a node is listed twice');
  if (algorithm === 'anchor' && buckets === 0) throw invalid('it has no buckets');
  // If the last bucket is removed first, MementoHash shrinks instead of recording the removal.
  if (algorithm === 'memento' && removed[0] === buckets - 1)
    throw invalid('removed must not begin with the last bucket');
  return { algorithm, buckets, nodes: nodes as string[], removed: removed as number[] };
}

/**
 * The base class of algorithms with numbered, removable buckets. It maps buckets to nodes. The initial nodes get their
 * buckets in order of name, so the order of the list does not matter.
 */
export abstract class BucketHash implements ConsistentHash {
  /** The node of each bucket; undefined for a removed bucket. */
  readonly #nodes: (string | undefined)[] = [];
  /** The bucket of each node. Not a `#private` field, so that `console.log` shows it. @internal */
  private readonly bucketsByNode = new Map<string, number>();
  readonly #hash: LookupHash;
  readonly #algorithmName: string;

  constructor(name: string, hash: KeyHash) {
    this.#algorithmName = name;
    this.#hash = lookupHash(hash);
  }

  /** Restores the most recently removed bucket, or else creates a new one, and returns it. @internal */
  protected abstract addBucket(): number;
  /** Removes a bucket that is in use. @internal */
  protected abstract removeBucket(bucket: number): void;
  /** The bucket of a key, by its hash. Only called while some bucket is in use. @internal */
  protected abstract bucketOf(hash: number): number;

  get nodes(): readonly string[] {
    return sortedNames(this.bucketsByNode.keys());
  }

  add(node: string, weight = 1): void {
    checkNode([node, weight]);
    checkEqualWeight(node, weight, this.#algorithmName);
    if (!this.bucketsByNode.has(node)) this.name(this.addBucket(), node);
  }

  remove(node: string): boolean {
    const bucket = this.bucketsByNode.get(node);
    if (bucket === undefined) return false;
    this.removeBucket(bucket);
    this.bucketsByNode.delete(node);
    this.#nodes[bucket] = undefined;
    return true;
  }

  get(key: KeyLike): string | undefined {
    if (this.bucketsByNode.size === 0) return undefined;
    return this.#nodes[this.bucketOf(this.#hash(key))];
  }

  getN(key: KeyLike, count: number): string[] {
    checkNumber('count', count, { min: 0 });
    const { size } = this.bucketsByNode;
    const wanted = Math.min(count, size);
    if (wanted === 0) return [];
    const nodeOf = (hash: number): string => this.#nodes[this.bucketOf(hash)]!;
    return [...rankByRehashing(this.#hash(key), wanted, size, nodeOf, () => this.nodes)];
  }

  /** Validates the initial nodes, and returns their names, sorted and without duplicates. @internal */
  protected checked(nodes: NodesLike): string[] {
    const checked = checkNodes(nodes);
    for (const [node, weight] of checked) checkEqualWeight(node, weight, this.#algorithmName);
    return sortedNames(new Set(checked.map(([node]) => node)));
  }

  /** Assigns a bucket to a node. @internal */
  protected name(bucket: number, node: string): void {
    this.#nodes[bucket] = node;
    this.bucketsByNode.set(node, bucket);
  }

  /** Assigns the working buckets of a saved state to its nodes, in order. @internal */
  protected assignSavedBuckets({ buckets, nodes, removed }: BucketState): void {
    const removedBuckets = new Set(removed);
    for (let bucket = 0, next = 0; bucket < buckets; bucket++)
      if (!removedBuckets.has(bucket)) this.name(bucket, nodes[next++]!);
  }

  /** The nodes in order of their buckets. @internal */
  protected nodesByBucket(): string[] {
    return this.#nodes.filter((node) => node !== undefined);
  }
}
