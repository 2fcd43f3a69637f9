/**
 * MementoHash maps keys to numbered buckets with jump hashing, and rehashes a key whose bucket has been removed. The
 * base class `BucketHash` maps buckets to nodes: its method `checked` validates the node list, and its methods `name`
 * and `assignSavedBuckets` assign buckets to nodes.
 */
import { BucketHash, checkBucketState, type BucketState } from './bucket-hash.ts';
import type { NodesLike } from './consistent-hash.ts';
import { jumpOfHash } from './jump.ts';
import { hashKey32, type KeyHash } from './key.ts';
import { derive32, mix32 } from './mix.ts';

/** Salt for the second hash of a key, which picks another bucket if the first was removed. */
const REHASH_SALT = 0x510e_527f;

/** Options of {@link MementoHash}. */
export interface MementoHashOptions {
  /** Hashes keys. @defaultValue `hashKey32` */
  readonly hash?: KeyHash;
}

/**
 * MementoHash (Coluzzi, Brocco, Antonucci & Leidi 2023): even distribution in little memory. Any node can be added or
 * removed, and only its keys move. All weights must be 1; for other weights, use `RendezvousHash` or `Maglev`.
 *
 * **Placement depends on the order of additions and removals**, not only on the list of nodes. Start a new process from
 * the `toJSON()` of another, and make the same changes in the same order everywhere. The constructor numbers the nodes
 * in order of name, so grow a placement with `add`, never with a longer list.
 *
 * A lookup takes O(ln nodes), and longer after many removals. If most nodes are permanently gone, create a new
 * instance. The most loaded node has 1 % more keys than the average with ten nodes, and 3 % more with a hundred.
 *
 * Do not place replicas with `getN`: one change of nodes can replace several nodes of a key. Use `HashRing` for that.
 *
 * A change of nodes takes O(1).
 *
 * Besides the names, it stores only a record of each removed node.
 */
export class MementoHash extends BucketHash {
  /** The number of buckets, including removed ones. */
  #bucketCount = 0;
  /** For each removed bucket, the number of buckets that remained in use just after its removal. */
  readonly #remainingAfter = new Map<number, number>();
  /** The removed buckets, in order of removal. */
  readonly #removed: number[] = [];

  /** @throws InvalidOptionError */
  constructor(nodes: NodesLike = [], options: MementoHashOptions = {}) {
    super('MementoHash', options.hash ?? hashKey32);
    for (const node of this.checked(nodes)) this.name(this.addBucket(), node);
  }

  /**
   * Restores an instance from the result of `toJSON()`. It places keys like the original.
   *
   * @throws MalformedError when it is not a state of a MementoHash
   */
  static from(state: unknown, options: MementoHashOptions = {}): MementoHash {
    const savedState = checkBucketState(state, 'memento');
    const hash = new MementoHash([], options);
    hash.#bucketCount = savedState.buckets;
    for (const bucket of savedState.removed) hash.#markRemoved(bucket);
    hash.assignSavedBuckets(savedState);
    return hash;
  }

  /** The state as plain data, for {@link MementoHash.from}. */
  toJSON(): BucketState {
    const removed = [...this.#removed];
    return { algorithm: 'memento', buckets: this.#bucketCount, nodes: this.nodesByBucket(), removed };
  }

  /** @internal */
  protected addBucket(): number {
    const bucket = this.#removed.pop();
    if (bucket === undefined) return this.#bucketCount++;
    this.#remainingAfter.delete(bucket);
    return bucket;
  }

  /** @internal */
  protected removeBucket(bucket: number): void {
    if (this.#removed.length === 0 && bucket === this.#bucketCount - 1) this.#bucketCount--;
    else this.#markRemoved(bucket);
  }

  /** @internal */
  protected bucketOf(hash: number): number {
    let bucket = jumpOfHash(hash, this.#bucketCount);
    if (this.#remainingAfter.size === 0) return bucket;
    const secondHash = mix32(hash ^ REHASH_SALT);
    for (let count = this.#remainingAfter.get(bucket); count !== undefined; count = this.#remainingAfter.get(bucket)) {
      let next = derive32(secondHash, bucket) % count;
      // Think of the working buckets as an array, in which a removed bucket is replaced by the last element. That
      // element's index is the count in `#remainingAfter`. Follow these replacements to find the bucket that was at
      // index `next` when `bucket` was removed.
      for (
        let remaining = this.#remainingAfter.get(next);
        remaining !== undefined && remaining >= count;
        remaining = this.#remainingAfter.get(next)
      )
        next = remaining;
      bucket = next;
    }
    return bucket;
  }

  #markRemoved(bucket: number): void {
    this.#removed.push(bucket);
    this.#remainingAfter.set(bucket, this.#bucketCount - this.#removed.length);
  }
}
