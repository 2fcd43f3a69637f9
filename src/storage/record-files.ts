import { joinBytes } from '../core/bytes.ts';
import { decoder, encoder } from '../core/utf8.ts';
import { mix32, mixWord, wordAt } from '../hashing/mix.ts';

/*
 * Finds damage in record files, which are stored next to a journal and hold the records of a stream partition. Running
 * members and backups both use this check, which needs no encryption key.
 *
 * A file is a sequence of frames. A frame has a header and a body, and each begins with its checksum (u32). The second
 * header field is the size of the body (u32).
 */
const CHECKSUM_BYTES = 4;

/** A nonzero seed, so that a zero-filled region never has a valid checksum. */
export const BODY_SEED = 0x5eed;

/** How much is read at a time, unless a frame is larger. */
const BLOCK_BYTES = 256 * 1024;

/**
 * A range of whole frames; `to` is exclusive. A position is a byte offset into everything ever written to the
 * partition.
 */
export interface FrameRange {
  readonly from: number;
  readonly to: number;
}

/** A record file and the range of positions that it covers. */
export interface RecordFile extends FrameRange {
  readonly name: string;
  /** Records before this position are trimmed, so damage to them does no harm. */
  readonly start: number;
  /** The checksum seed of the file's partition. */
  readonly seed: number;
  /** The size of a frame's header. */
  readonly headBytes: number;
}

/** Reads `length` bytes at a file offset. Returns fewer bytes at the end of the file. */
export type ReadFile = (offset: number, length: number) => Promise<Uint8Array>;

/** A checksum based on MurmurHash3, because a CRC in JavaScript is several times slower. */
export function checksum(bytes: Uint8Array, from: number, to: number, seed: number): number {
  let sum = seed;
  let offset = from;
  for (; offset + 4 <= to; offset += 4) sum = mixWord(sum, wordAt(bytes, offset));
  for (; offset < to; offset++) sum = mixWord(sum, bytes[offset]!);
  return mix32(sum ^ (to - from));
}

/** Whether the range begins with the checksum of its remaining bytes. */
export function hasValidChecksum(bytes: Uint8Array, from: number, to: number, seed: number): boolean {
  return wordAt(bytes, from) >>> 0 === checksum(bytes, from + CHECKSUM_BYTES, to, seed);
}

/** The seed of a header's checksum. It makes a frame valid at one position of one partition only. */
export function seedAt(seed: number, position: number): number {
  return mix32(seed ^ position) ^ (position / 2 ** 32);
}

/**
 * Returns the parts of a range that are damaged or missing. After a damaged header, scans for the next valid header.
 *
 * @param onIntact - called with each run of intact frames and its file offset
 */
export async function findDamage(
  file: RecordFile,
  { from, to }: FrameRange,
  read: ReadFile,
  onIntact?: (offset: number, bytes: Uint8Array) => Promise<void>,
): Promise<FrameRange[]> {
  const damage: FrameRange[] = [];
  let intactTo = from;
  for (let position = from, size = BLOCK_BYTES; position < to;) {
    const bytes = await read(position - file.from, Math.min(size, to - position));
    const { runs, next, needed } = checkBlock(file, bytes, position);
    for (const run of runs) {
      if (run.from > intactTo) damage.push({ from: intactTo, to: run.from });
      await onIntact?.(run.from - file.from, bytes.subarray(run.from - position, run.to - position));
      intactTo = run.to;
    }
    if (bytes.length < size) break;
    position = next;
    size = Math.max(BLOCK_BYTES, needed);
  }
  return intactTo < to ? [...damage, { from: intactTo, to }] : damage;
}

/** Returns the runs of intact frames, the position of the next block, and how many bytes that block needs. */
function checkBlock(file: RecordFile, bytes: Uint8Array, position: number) {
  const runs: { from: number; to: number }[] = [];
  let offset = 0;
  while (offset + file.headBytes <= bytes.length) {
    const body = offset + file.headBytes;
    const end = body + (wordAt(bytes, offset + CHECKSUM_BYTES) >>> 0);
    const isPlausible = end > body && position + end <= file.to; // avoids most checksum computations during a scan
    if (!isPlausible || !hasValidChecksum(bytes, offset, body, seedAt(file.seed, position + offset))) {
      offset++;
      continue;
    }
    if (end > bytes.length) return { runs, next: position + offset, needed: end - offset };
    if (hasValidChecksum(bytes, body, end, BODY_SEED)) {
      const last = runs.at(-1);
      if (last?.to === position + offset) last.to = position + end;
      else runs.push({ from: position + offset, to: position + end });
    }
    offset = end;
  }
  return { runs, next: position + offset, needed: 0 };
}

/**
 * The file name of the manifest, which lists the record files that belong to the snapshot at log index `index`. A
 * manifest is never encrypted.
 */
export function manifestName(index: number): string {
  return `synced-${index}.records`;
}

/** Returns the file names that are manifests, newest first. */
export function manifestsIn(names: readonly string[]): string[] {
  const indexOf = (name: string): number => Number(/^synced-(\d+)\.records$/.exec(name)?.[1]);
  return names.filter((name) => indexOf(name) >= 0).sort((a, b) => indexOf(b) - indexOf(a));
}

/** Encodes a manifest as a checksum followed by JSON. */
export function encodeManifest(files: Iterable<RecordFile>): Uint8Array {
  const text = JSON.stringify([...files], ['name', 'from', 'to', 'start', 'seed', 'headBytes']);
  const bytes = joinBytes([new Uint8Array(CHECKSUM_BYTES), encoder.encode(text)]);
  const sum = checksum(bytes, CHECKSUM_BYTES, bytes.length, BODY_SEED);
  new DataView(bytes.buffer, bytes.byteOffset).setUint32(0, sum, true);
  return bytes;
}

/** Decodes the file list of a manifest. Returns `undefined` if the manifest is damaged or incomplete. */
export function decodeManifest(bytes: Uint8Array): RecordFile[] | undefined {
  if (!hasValidChecksum(bytes, 0, bytes.length, BODY_SEED)) return undefined;
  return JSON.parse(decoder.decode(bytes.subarray(CHECKSUM_BYTES))) as RecordFile[];
}
