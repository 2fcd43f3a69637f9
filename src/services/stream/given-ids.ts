/**
 * Deduplication of late repeats. A job or saga step can append its record again hours later, so engines remember a hash
 * of the id, key and data of each record whose id the user gave. Headers are left out, since each attempt has its own
 * trace.
 */
import { bytesOf } from '../../base/hashing/key.js';
import { digestOf, type Digest } from './embedded/tables.js';
import { DEDUPE_WINDOW_MS, type NewRecord, type StreamInfo } from './engine.js';
import { USER_ID_MARKER } from './id-collision-resolver.js';

/** How long a given id is remembered unless newer ones evict it: seven days. */
export const GIVEN_ID_WINDOW_MS = 604_800_000;

/** The hash that a repeat shares with the original record; `undefined` for a generated id. Engines store it. */
export function givenDigest(
  stream: StreamInfo,
  record: NewRecord & { readonly [USER_ID_MARKER]?: string },
): Digest | undefined {
  const { [USER_ID_MARKER]: id, key, data } = record;
  if (id === undefined) return undefined;
  const bytes = bytesOf(`${stream.id}\0${id}\0${key === null ? '' : `${key}\0`}${data}`);
  return digestOf(bytes, 0, bytes.length, 0);
}

/**
 * The deduplication window that holds for given ids, in milliseconds.
 * @param evictedAt - when the newest evicted id was appended; `null` if none was evicted
 */
export function givenIdWindowMs(evictedAt: number | null, now: number, minMs = DEDUPE_WINDOW_MS): number {
  return Math.min(GIVEN_ID_WINDOW_MS, Math.max(minMs, Math.floor(now - (evictedAt ?? -Infinity))));
}
