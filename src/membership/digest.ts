import { hashKey32 } from '../hashing/index.js';
import type { Member } from './member.js';

/** A part has about so many members: those that differ bring few others along. */
const MEMBERS_A_PART = 2;
const LEAST_PARTS = 16;
const MAX_PARTS = 2048;
export const BYTES_A_PART = 4;

/** Where a member is in digests, and a hash of what is known of it. Both are signed, so that they take no memory of their own. */
interface Mark {
  readonly place: number;
  readonly hash: number;
}

const marks = new WeakMap<Member, Mark>();

/** Computed once for each member, which never changes. */
function markOf(member: Member): Mark {
  const known = marks.get(member);
  if (known !== undefined) return known;
  const place = hashKey32(member.name);
  const mark = { place: place | 0, hash: hashKey32(`${member.run} ${member.incarnation}`, place) | 0 };
  marks.set(member, mark);
  return mark;
}

/** How many parts a digest of so many members has, if there is room for it: a power of two; 0 when there is none. */
export function partsFor(members: number, maxBytes: number): number {
  let parts = LEAST_PARTS;
  if (parts * BYTES_A_PART > maxBytes) return 0;
  while (parts * MEMBERS_A_PART < members && parts < MAX_PARTS && 2 * parts * BYTES_A_PART <= maxBytes) parts *= 2;
  return parts;
}

/** The hashes of members by parts of their names: a part is equal where the same is known of the same members. */
export function digestOf(members: readonly Member[], parts: number): Uint8Array {
  const hashes = new Uint32Array(parts);
  for (const member of members) {
    const { place, hash } = markOf(member);
    hashes[place & (parts - 1)]! ^= hash;
  }
  const bytes = new Uint8Array(parts * BYTES_A_PART);
  const view = new DataView(bytes.buffer);
  for (let part = 0; part < parts; part++) view.setUint32(part * BYTES_A_PART, hashes[part]!, true);
  return bytes;
}

/** Whether a value from outside is a digest. */
export function isDigest({ length }: Uint8Array): boolean {
  const parts = length / BYTES_A_PART;
  return parts >= LEAST_PARTS && parts <= MAX_PARTS && Number.isInteger(Math.log2(parts));
}

/** Tells of a member whether two digests with equally many parts differ where it is; `null` when they are equal. */
export function differenceOf(a: Uint8Array, b: Uint8Array): ((member: Member) => boolean) | null {
  const parts = a.length / BYTES_A_PART;
  const differs = new Uint8Array(parts);
  let isEqual = true;
  for (let i = 0; i < a.length; i++) {
    if (a[i] === b[i]) continue;
    differs[Math.floor(i / BYTES_A_PART)] = 1;
    isEqual = false;
  }
  return isEqual ? null : (member) => differs[markOf(member).place & (parts - 1)] === 1;
}
