import { hashAscii } from '../../base/hashing/ascii.js';
import type { Member } from './member.js';

/** The target bucket size. Small, so that few other members are sent along with a member that differs. */
const MEMBERS_A_PART = 2;
const LEAST_PARTS = 16;
const MAX_PARTS = 2048;
export const BYTES_A_PART = 4;
/** How many slots are added when the array of bucket indexes is full. */
const SPARE_PLACES = 1024;

/** Hashes a member's name. The lowest bits select its bucket. */
export function nameHashOf(member: Member): number {
  return hashAscii(member.name, '', 0);
}

/** The number of buckets for a digest of `members` within `maxBytes`: a power of two, or 0 if no digest fits. */
export function partsFor(members: number, maxBytes: number): number {
  let parts = LEAST_PARTS;
  if (parts * BYTES_A_PART > maxBytes) return 0;
  while (parts * MEMBERS_A_PART < members && parts < MAX_PARTS && 2 * parts * BYTES_A_PART <= maxBytes) parts *= 2;
  return parts;
}

/**
 * A digest of a member list, bucketed by name. Two lists have the same hash in a bucket if they agree on its members.
 */
export class Digest {
  /** One hash per bucket, at the maximum bucket count. Smaller digests are folded from these. */
  readonly #hashes = new Int32Array(MAX_PARTS);
  /** The bucket of each member, in the order of the list, so that a comparison does not hash all names again. */
  #parts: Uint16Array;

  constructor(members: readonly Member[]) {
    this.#parts = new Uint16Array(members.length);
    members.forEach((member, place) => this.add(member, place));
  }

  /** Adds a member at the end of the list. */
  add(member: Member, place: number): void {
    if (place === this.#parts.length) {
      const parts = new Uint16Array(place + SPARE_PLACES);
      parts.set(this.#parts);
      this.#parts = parts;
    }
    this.#parts[place] = this.toggle(member);
  }

  /** Mirrors a swap of two members in the list. */
  swap(a: number, b: number): void {
    const part = this.partAt(a);
    this.#parts[a] = this.partAt(b);
    this.#parts[b] = part;
  }

  /** The bucket of the member at `index`. */
  partAt(place: number): number {
    return this.#parts[place]!;
  }

  /** XORs a member's hash into its bucket, which adds or removes the member. Returns the bucket. */
  toggle(member: Member): number {
    const nameHash = nameHashOf(member);
    const part = nameHash & (MAX_PARTS - 1);
    this.#hashes[part]! ^= hashAscii(member.run, ` ${member.incarnation}`, nameHash);
    return part;
  }

  /** Encodes the digest for sending. The cost does not depend on the number of members. */
  bytes(parts: number): Uint8Array {
    const bytes = new Uint8Array(parts * BYTES_A_PART);
    const view = new DataView(bytes.buffer);
    for (let part = 0; part < parts; part++) {
      let hash = 0;
      for (let i = part; i < MAX_PARTS; i += parts) hash ^= this.#hashes[i]!;
      view.setInt32(part * BYTES_A_PART, hash, true);
    }
    return bytes;
  }
}

/** Whether untrusted bytes have a valid length for a digest. */
export function isDigest({ length }: Uint8Array): boolean {
  const parts = length / BYTES_A_PART;
  return parts >= LEAST_PARTS && parts <= MAX_PARTS && Number.isInteger(Math.log2(parts));
}

/**
 * Compares two digests of equal length. Returns `null` if they are equal, or else a function that tests whether they
 * differ at a bucket or name hash.
 */
export function differenceOf(a: Uint8Array, b: Uint8Array): ((part: number) => boolean) | null {
  const parts = a.length / BYTES_A_PART;
  const first = new DataView(a.buffer, a.byteOffset, a.length);
  const second = new DataView(b.buffer, b.byteOffset, b.length);
  const differs = (part: number): boolean => {
    const at = (part & (parts - 1)) * BYTES_A_PART;
    return first.getInt32(at) !== second.getInt32(at);
  };
  for (let part = 0; part < parts; part++) if (differs(part)) return differs;
  return null;
}
