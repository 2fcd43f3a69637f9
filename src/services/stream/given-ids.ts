/**
 * Long-term deduplication of records with custom (user-supplied) ids. A retried job or saga step can append the same
 * record again hours later, so engines remember a hash of each such record's id, key and data. The hash excludes the
 * headers, because each attempt has different tracing headers.
 */
import { withoutDateMarks } from '../../core/codec/stored-json.ts';
import { bytesOf } from '../../hashing/key.ts';
import { digestOf, type Digest } from './embedded/tables.ts';
import { DEDUPE_WINDOW_MS, type NewRecord, type StreamInfo } from './engine.ts';
import { USER_ID_MARKER } from './id-collision-resolver.ts';

/** How long a custom id is remembered unless newer ones evict it: seven days. */
export const CUSTOM_ID_WINDOW_MS = 604_800_000;

/**
 * Returns the hash by which engines recognize a duplicate of this record, or `undefined` if its id was generated. The
 * hash is persisted, so the computation must not change.
 */
export function customIdDigest(
  stream: StreamInfo,
  record: NewRecord & { readonly [USER_ID_MARKER]?: string },
): Digest | undefined {
  const { [USER_ID_MARKER]: id, key, data } = record;
  if (id === undefined) return undefined;
  const bytes = bytesOf(`${stream.id}\0${id}\0${key === null ? '' : `${key}\0`}${withoutDateMarks(data)}`);
  return digestOf(bytes, 0, bytes.length, 0);
}

/**
 * Returns how far back duplicates are currently detected, in milliseconds. Evicting ids shortens this window.
 *
 * @param evictedAt - when the newest evicted id was appended; `null` if none was evicted
 */
export function customIdWindowMs(evictedAt: number | null, now: number, minMs = DEDUPE_WINDOW_MS): number {
  return Math.min(CUSTOM_ID_WINDOW_MS, Math.max(minMs, Math.floor(now - (evictedAt ?? -Infinity))));
}
