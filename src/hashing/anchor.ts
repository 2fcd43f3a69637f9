/**
 * AnchorHash maps keys to a fixed range of numbered buckets, and rehashes a key whose bucket has been removed. The base
 * class `BucketHash` maps buckets to nodes: its method `checked` validates the node list, and its methods `name` and
 * `assignSavedBuckets` assign buckets to nodes.
 */
import { InvalidOptionError } from '../core/errors.ts';
import { checkNumber } from '../core/options.ts';
import { BucketHash, checkBucketState, type BucketState } from './bucket-hash.ts';
import type { NodesLike } from './consistent-hash.ts';
import { hashKey32, type KeyHash } from './key.ts';
import { derive32, mix32 } from './mix.ts';

const MAX_CAPACITY = 0x100_0000;
/** Salt for the second hash of a key, which picks another bucket if the first was removed. */
const REHASH_SALT = 0x3c6e_f372;

/** Options of {@link AnchorHash}. */
export interface AnchorHashOptions {
  /**
   * The maximum number of nodes, from 1 to 2^24. It cannot change later, and must be the same in all processes, so
   * there is no default. A capacity of twice the expected number of nodes costs little.
   */
  readonly capacity: number;
  /** Hashes keys. @defaultValue `hashKey32` */
  readonly hash?: KeyHash;
}

/**
 * AnchorHash (Mendelson, Vargaftik, Barabash, Lorenz, Keslassy & Orda 2020): even distribution and fast lookups for
 * many changing nodes, up to a fixed maximum. Only the keys of an added or removed node move. All weights must be 1;
 * for other weights, use `RendezvousHash` or `Maglev`. If you do not know the maximum, use `MementoHash`.
 *
 * **Placement depends on the order of additions and removals**, not only on the list of nodes. Start a new process from
 * the `toJSON()` of another, and make the same changes in the same order everywhere. The constructor numbers the nodes
 * in order of name, so grow a placement with `add`, never with a longer list.
 *
 * A lookup takes about 1 + ln(capacity / nodes) steps. Uses 20 bytes per unit of capacity. The most loaded node has 1 %
 * more keys than the average with ten nodes, and 3 % more with a hundred.
 *
 * Do not place replicas with `getN`: one change of nodes can replace several nodes of a key. Use `HashRing` for that.
 *
 * A change of nodes takes O(1).
 */
export class AnchorHash extends BucketHash {
  /** The maximum number of nodes. */
  readonly capacity: number;
  // The arrays are named as in the paper. For a bucket b:
  // - A[b] is 0 while b is in use. Otherwise it is the number of buckets in use just after b was removed.
  // - K[b] is the bucket that replaced b, or b itself while it is in use.
  // - W lists the buckets in use first, and L[b] is the index of b in W.
  // - R is the stack of removed buckets, with its top at R[workingCount]. Removing R[n] left n buckets in use.
  //
  // W and L only keep the chains in K short. MementoHash omits them, and follows longer chains.
  readonly #A: Uint32Array;
  readonly #K: Uint32Array;
  readonly #W: Uint32Array;
  readonly #L: Uint32Array;
  readonly #R: Uint32Array;
  #workingCount: number;

  /** @throws InvalidOptionError for an invalid option, or more nodes than the capacity */
  constructor(nodes: NodesLike, options: AnchorHashOptions) {
    super('AnchorHash', options.hash ?? hashKey32);
    this.capacity = checkNumber('capacity', options.capacity, { min: 1, max: MAX_CAPACITY });
    this.#A = new Uint32Array(this.capacity);
    this.#R = new Uint32Array(this.capacity);
    this.#K = Uint32Array.from(this.#A, (_, bucket) => bucket);
    this.#W = this.#K.slice();
    this.#L = this.#K.slice();
    this.#workingCount = this.capacity;
    const names = this.checked(nodes);
    if (names.length > this.capacity) throw this.#capacityError(names.length);
    for (let bucket = this.capacity - 1; bucket >= names.length; bucket--) this.removeBucket(bucket);
    names.forEach((node, bucket) => this.name(bucket, node));
  }

  /**
   * Restores an instance from the result of `toJSON()`. It places keys like the original.
   *
   * @throws MalformedError if `state` is not the state of an AnchorHash; InvalidOptionError if it has too many buckets
   */
  static from(state: unknown, options: Omit<AnchorHashOptions, 'capacity'> = {}): AnchorHash {
    const savedState = checkBucketState(state, 'anchor');
    const hash = new AnchorHash([], { ...options, capacity: savedState.buckets });
    // An empty instance has all buckets removed. Restore them, then repeat the state's removals in order.
    for (let bucket = 0; bucket < savedState.buckets; bucket++) hash.addBucket();
    for (const bucket of savedState.removed) hash.removeBucket(bucket);
    hash.assignSavedBuckets(savedState);
    return hash;
  }

  /** The state as plain data, for {@link AnchorHash.from}. */
  toJSON(): BucketState {
    // Reverse the stack to list the buckets in order of removal.
    const removed = Array.from(this.#R.subarray(this.#workingCount)).reverse();
    return { algorithm: 'anchor', buckets: this.capacity, nodes: this.nodesByBucket(), removed };
  }

  /** @internal */
  protected addBucket(): number {
    if (this.#workingCount === this.capacity) throw this.#capacityError(this.capacity + 1);
    const count = this.#workingCount++;
    const bucket = this.#R[count]!;
    this.#A[bucket] = 0;
    // Undo the removal: the bucket that took this bucket's position in the working list W returns to the end of that
    // list.
    this.#L[this.#W[count]!] = count;
    this.#W[this.#L[bucket]!] = bucket;
    this.#K[bucket] = bucket;
    return bucket;
  }

  /** @internal */
  protected removeBucket(bucket: number): void {
    const count = --this.#workingCount;
    this.#R[count] = bucket;
    this.#A[bucket] = count;
    // The last working bucket in W replaces the removed bucket.
    const last = this.#W[count]!;
    this.#W[this.#L[bucket]!] = last;
    this.#K[bucket] = last;
    this.#L[last] = this.#L[bucket]!;
  }

  /** @internal */
  protected bucketOf(hash: number): number {
    let bucket = hash % this.capacity;
    const secondHash = mix32(hash ^ REHASH_SALT);
    // While the bucket is a removed one, rehash the key over the `count` buckets that remained after its removal.
    for (let count = this.#A[bucket]!; count > 0; count = this.#A[bucket]!) {
      let next = derive32(secondHash, bucket) % count;
      // Find the bucket that was at this position when `bucket` was removed, by following earlier replacements.
      while (this.#A[next]! >= count) next = this.#K[next]!;
      bucket = next;
    }
    return bucket;
  }

  #capacityError(count: number): InvalidOptionError {
    const allowed = `at least ${count}, the number of nodes; create a larger AnchorHash, or use MementoHash, which has no limit`;
    return new InvalidOptionError('capacity', this.capacity, allowed);
  }
}
