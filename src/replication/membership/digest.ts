import { hashAscii } from '../../base/hashing/ascii.js';
import type { Member } from './member.js';

/** A part has about so many members: those that differ bring few others along. */
const MEMBERS_A_PART = 2;
const LEAST_PARTS = 16;
const MAX_PARTS = 2048;
export const BYTES_A_PART = 4;
/** For so many more members a full list of parts makes room. */
const SPARE_PLACES = 1024;

/** Its lowest bits say in which part a member is. */
export function nameHashOf(member: Member): number {
  return hashAscii(member.name, '', 0);
}

/** How many parts a digest of so many members has, if there is room for it: a power of two; 0 when there is none. */
export function partsFor(members: number, maxBytes: number): number {
  let parts = LEAST_PARTS;
  if (parts * BYTES_A_PART > maxBytes) return 0;
  while (parts * MEMBERS_A_PART < members && parts < MAX_PARTS && 2 * parts * BYTES_A_PART <= maxBytes) parts *= 2;
  return parts;
}

/** The hashes of a list of members by parts of their names: a part is equal where the same is known of the same members. */
export class Digest {
  /** With the most parts. Fewer are folded from them. */
  readonly #hashes = new Int32Array(MAX_PARTS);
  /** The part of each member, in the order of the list, so that a comparison does not hash all names again. */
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

  /** Two members change places in the list. */
  swap(a: number, b: number): void {
    const part = this.partAt(a);
    this.#parts[a] = this.partAt(b);
    this.#parts[b] = part;
  }

  /** The part of the member at a place of the list. */
  partAt(place: number): number {
    return this.#parts[place]!;
  }

  /** Adds the hash of a member, or removes one that was added. Returns its part. */
  toggle(member: Member): number {
    const nameHash = nameHashOf(member);
    const part = nameHash & (MAX_PARTS - 1);
    this.#hashes[part]! ^= hashAscii(member.run, ` ${member.incarnation}`, nameHash);
    return part;
  }

  /** As it is sent. Its time does not depend on how many members there are. */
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

/** Whether a value from outside is a digest. */
export function isDigest({ length }: Uint8Array): boolean {
  const parts = length / BYTES_A_PART;
  return parts >= LEAST_PARTS && parts <= MAX_PARTS && Number.isInteger(Math.log2(parts));
}

/** Tells of a part or the hash of a name whether two digests of equal length differ there; `null` when they are equal. */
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
