/**
 * A compact hash of a member list. Two members compare their digests during a sync, and exchange only the members in
 * the buckets that differ.
 */
import { hashAscii } from '../../hashing/ascii.ts';
import type { Member } from './member.ts';

/**
 * The target number of members per hash bucket. A sync sends every member of a bucket whose hash differs, so small
 * buckets keep syncs small.
 */
const MEMBERS_PER_BUCKET = 2;
const MIN_BUCKETS = 16;
const MAX_BUCKETS = 2048;
export const BYTES_PER_BUCKET = 4;
/** How many slots are added when the array of bucket indexes is full. */
const GROWTH_SLOTS = 1024;

/** Hashes a member's name. The lowest bits select its bucket. */
export function nameHashOf(member: Member): number {
  return hashAscii(member.name, '', 0);
}

/** The number of buckets for a digest of `members` within `maxBytes`: a power of two, or 0 if no digest fits. */
export function bucketCountFor(members: number, maxBytes: number): number {
  let buckets = MIN_BUCKETS;
  if (buckets * BYTES_PER_BUCKET > maxBytes) return 0;
  while (buckets * MEMBERS_PER_BUCKET < members && buckets < MAX_BUCKETS && 2 * buckets * BYTES_PER_BUCKET <= maxBytes)
    buckets *= 2;
  return buckets;
}

/**
 * A digest of a member list, bucketed by name. Two lists have the same hash in a bucket if they agree on its members.
 */
export class Digest {
  /** One hash per bucket, at the maximum bucket count. Smaller digests are folded from these. */
  readonly #hashes = new Int32Array(MAX_BUCKETS);
  /** The bucket of each member, in the order of the list, so that a comparison does not hash all names again. */
  #buckets: Uint16Array;

  constructor(members: readonly Member[]) {
    this.#buckets = new Uint16Array(members.length);
    members.forEach((member, index) => this.add(member, index));
  }

  /** Adds a member at the end of the list. */
  add(member: Member, index: number): void {
    if (index === this.#buckets.length) {
      const buckets = new Uint16Array(index + GROWTH_SLOTS);
      buckets.set(this.#buckets);
      this.#buckets = buckets;
    }
    this.#buckets[index] = this.toggle(member);
  }

  /** Mirrors a swap of two members in the list. */
  swap(a: number, b: number): void {
    const bucket = this.bucketAt(a);
    this.#buckets[a] = this.bucketAt(b);
    this.#buckets[b] = bucket;
  }

  /** The bucket of the member at `index`. */
  bucketAt(index: number): number {
    return this.#buckets[index]!;
  }

  /**
   * XORs a member's hash into its bucket, which adds or removes the member. The hash covers the name, the process id
   * (`run`) and the incarnation. Returns the bucket.
   */
  toggle(member: Member): number {
    const nameHash = nameHashOf(member);
    const bucket = nameHash & (MAX_BUCKETS - 1);
    this.#hashes[bucket]! ^= hashAscii(member.run, ` ${member.incarnation}`, nameHash);
    return bucket;
  }

  /** Encodes the digest for sending. The cost does not depend on the number of members. */
  bytes(buckets: number): Uint8Array {
    const bytes = new Uint8Array(buckets * BYTES_PER_BUCKET);
    const view = new DataView(bytes.buffer);
    for (let bucket = 0; bucket < buckets; bucket++) {
      let hash = 0;
      for (let i = bucket; i < MAX_BUCKETS; i += buckets) hash ^= this.#hashes[i]!;
      view.setInt32(bucket * BYTES_PER_BUCKET, hash, true);
    }
    return bytes;
  }
}

/** Whether untrusted bytes have a valid length for a digest. */
export function isDigest({ length }: Uint8Array): boolean {
  const buckets = length / BYTES_PER_BUCKET;
  return buckets >= MIN_BUCKETS && buckets <= MAX_BUCKETS && Number.isInteger(Math.log2(buckets));
}

/**
 * Compares two digests of equal length. Returns `null` if they are equal, or else a function that tests whether they
 * differ at a bucket or name hash.
 */
export function differenceOf(a: Uint8Array, b: Uint8Array): ((bucket: number) => boolean) | null {
  const buckets = a.length / BYTES_PER_BUCKET;
  const first = new DataView(a.buffer, a.byteOffset, a.length);
  const second = new DataView(b.buffer, b.byteOffset, b.length);
  const differs = (bucket: number): boolean => {
    const at = (bucket & (buckets - 1)) * BYTES_PER_BUCKET;
    return first.getInt32(at) !== second.getInt32(at);
  };
  for (let bucket = 0; bucket < buckets; bucket++) if (differs(bucket)) return differs;
  return null;
}
