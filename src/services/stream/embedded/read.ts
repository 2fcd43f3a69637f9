/**
 * Reads records from an embedded partition's files. A frame is the stored form of a record. An offset counts records,
 * and a position counts bytes.
 */
import { joinBytes } from '../../../core/bytes.ts';
import { evictOldest } from '../../../core/collections/evict.ts';
import { MAX_PAGE_BYTES, MAX_RECORDS, type StreamInfo } from '../engine.ts';
import { keyErased, trimmed } from '../errors.ts';
import type { Cipher } from './data-keys.ts';
import { headBytes, SKIP_INTERVAL, type Frame } from './frames.ts';
import { DamageError, type RecordLocation, type Partition } from './partition.ts';
import type { KeyPage, Page } from './protocol.ts';
import { cipherGroup, digestOfKey, partitionOf, maxPartitionBytes, type StoredStream } from './state.ts';

/** The maximum number of cached offset-to-file-position entries per partition. */
const MAX_BOOKMARKS = 64;

/** Most records are read with one call of this size. */
const TYPICAL_FRAME_BYTES = 1024;

/** Maps the end offsets of recent pages to file positions, so that a sequential reader needs no search. */
const bookmarks = new WeakMap<Partition, Map<number, number>>();

/** Returns a verified frame with its body decrypted. @throws QuorateError with code `journal-corrupt` */
type Decrypt = (frame: Frame, position: number) => Uint8Array;

/**
 * Creates the `Decrypt` function of a partition. It treats a record as damaged if decryption fails, or if the record is
 * plaintext beyond `plainEnds`, the position from which all records must be encrypted.
 */
export function createDecrypt(cipher: Cipher, stream: StoredStream, partitionNumber: number): Decrypt {
  const partition = partitionOf(stream, partitionNumber);
  const { versioned } = stream.info;
  return (frame, position) => {
    const { ciphertext, offset } = frame;
    if (ciphertext === undefined) {
      if (position >= stream.plainEnds[partitionNumber]! && !(versioned && frame.isErased))
        throw partition.damageError(position);
      return frame.bytes.subarray(frame.at, frame.end);
    }
    const group = cipherGroup(stream.info, partitionNumber, frame.time, versioned ? frame.links : null);
    try {
      return frame.withBody(cipher.open({ group, index: offset, data: ciphertext }).data);
    } catch {
      throw partition.damageError(position);
    }
  };
}

/**
 * Reads a page of frames, starting at the offset `from`. The page limit applies to the frames' `countedBytes`.
 *
 * @throws `trimmed`; QuorateError with code `journal-corrupt`
 */
export async function readPage(
  info: StreamInfo,
  partition: Partition,
  partitionNumber: number,
  from: number,
  maxBytes = Infinity,
  decrypt?: Decrypt,
): Promise<Page> {
  const { offset: end, position: to } = partition.end;
  const gaps = info.gaps?.filter((gap) => gap.partition === partitionNumber) ?? [];
  const skipGaps = (offset: number): number =>
    gaps.reduce((at, gap) => (at >= gap.from ? Math.max(at, gap.to) : at), offset);
  let [next, count, recordBytesRead] = [skipGaps(from), 0, 0];
  if (next < partition.start.offset) throw trimmed(info, partitionNumber, from, partition.start.offset);
  if (next >= end) return { frames: new Uint8Array(0), next, end };
  const positions = bookmarks.get(partition) ?? new Map<number, number>();
  bookmarks.set(partition, positions);
  let position = positions.get(from) ?? (await partition.find(({ offset }) => offset >= from)).position;
  const maxPosition = position + maxBytes;
  const chunks: { readonly bytes: Uint8Array; to: number }[] = [];
  await partition
    .scan(position, to, (frame) => {
      if (frame.offset !== next || !frame.hasValidBody()) throw partition.damageError(position);
      if (count > 0 && position + frame.end - frame.at > maxPosition) return false;
      if (decrypt !== undefined) chunks.push({ bytes: decrypt(frame, position), to: Infinity });
      else if (frame.at === 0) chunks.push({ bytes: frame.bytes, to: frame.end });
      else chunks.at(-1)!.to = frame.end;
      position += frame.end - frame.at;
      recordBytesRead += frame.countedBytes;
      next = skipGaps(next + 1);
      return ++count < MAX_RECORDS && recordBytesRead <= MAX_PAGE_BYTES;
    })
    .catch((error: unknown) => {
      if (count === 0 || !(error instanceof DamageError)) throw error; // otherwise the page ends before the damage
    });
  evictOldest(positions.set(next, position), MAX_BOOKMARKS);
  const frames = chunks.map((chunk) => chunk.bytes.subarray(0, chunk.to));
  return { frames: frames.length === 1 ? frames[0]! : joinBytes(frames), next, end };
}

/**
 * Reads a key's records after the version `after`, by following back pointers and skip pointers (`leap`).
 *
 * @throws `keyErased`; QuorateError with code `journal-corrupt`
 */
export async function readKey(
  info: StreamInfo,
  partition: Partition,
  key: string,
  after: number,
  maxBytes = Infinity,
  decrypt?: Decrypt,
): Promise<KeyPage> {
  const { version, last: lastPosition, erasedAt } = partition.keys.get(digestOfKey(partition, key));
  if (erasedAt > 0) throw keyErased(info, key);
  const maxVersion = after + MAX_RECORDS;
  /** The frames of the key, newest first. */
  const found: { readonly position: number; readonly head: Frame }[] = [];
  const frameAt = partition.createBackwardReader();
  for (let [currentVersion, position] = [version, lastPosition]; currentVersion > after;) {
    const head = await frameAt(position, currentVersion > maxVersion ? headBytes(true) : TYPICAL_FRAME_BYTES);
    if (currentVersion <= maxVersion) found.push({ position, head });
    const skipVersion = Math.floor((currentVersion - 1) / SKIP_INTERVAL) * SKIP_INTERVAL;
    [currentVersion, position] =
      skipVersion >= maxVersion ? [skipVersion, head.links.leap] : [currentVersion - 1, head.links.previous];
  }
  const frames: Uint8Array[] = [];
  let bytes = 0;
  for (let recordBytesRead = 0; recordBytesRead <= MAX_PAGE_BYTES && found.length > 0;) {
    const { position, head } = found.pop()!;
    bytes += head.end;
    if (frames.length > 0 && bytes > maxBytes) break;
    const frame = head.end > head.bytes.length ? await partition.frameAt(position, head.end) : head;
    if (!frame.hasValidBody()) throw partition.damageError(position);
    if (frame.isErased) throw keyErased(info, key);
    frames.push(decrypt?.(frame, position) ?? frame.bytes.subarray(0, frame.end));
    recordBytesRead += frame.countedBytes;
  }
  return { frames: joinBytes(frames), version };
}

/** Finds the oldest record within the stream's retention limits. */
export function findFirstRetained(info: StreamInfo, partition: Partition, time: number): Promise<RecordLocation> {
  const bytesToDrop = partition.end.counted - maxPartitionBytes(info);
  const oldest = time - (info.maxAgeMs ?? Infinity);
  return partition.find((mark, recordSize) => mark.counted + recordSize > bytesToDrop && mark.time >= oldest);
}
