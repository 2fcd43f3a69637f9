import { joinBytes } from '../../base/core/bytes.js';
import { decoder, encoder } from '../../base/core/utf8.js';
import { mix32, withWord, wordAt } from '../../base/hashing/mix.js';

/*
 * Verifies the files of records that lie beside a journal, for members and for backups. It needs no encryption key.
 *
 * A file is a row of frames. A frame has a head and a body, and each begins with its checksum (u32). The second field of
 * the head is the size of the body (u32).
 */
const CHECKSUM_BYTES = 4;

/** So that zeros have no valid checksum. */
export const BODY_SEED = 0x5eed;

/** How much is read at a time, unless a frame is larger. */
const BLOCK_BYTES = 256 * 1024;

/** Whole frames, by their positions: the bytes that their partition ever had before them. `to` is excluded. */
export interface Range {
  readonly from: number;
  readonly to: number;
}

/** A file, and the positions that it has. */
export interface RecordFile extends Range {
  readonly name: string;
  /** Records before this position are trimmed, so damage to them does no harm. */
  readonly start: number;
  /** The seed of its partition. */
  readonly seed: number;
  readonly headBytes: number;
}

/** Reads from a byte of a file. Returns fewer bytes if there are no more. */
export type ReadFile = (at: number, length: number) => Promise<Uint8Array>;

/** The steps of MurmurHash3, since a CRC in JavaScript takes several times as long. */
export function checksum(bytes: Uint8Array, from: number, to: number, seed: number): number {
  let sum = seed;
  let at = from;
  for (; at + 4 <= to; at += 4) sum = withWord(sum, wordAt(bytes, at));
  for (; at < to; at++) sum = withWord(sum, bytes[at]!);
  return mix32(sum ^ (to - from));
}

/** Whether these bytes begin with the checksum of their rest. */
export function isSealed(bytes: Uint8Array, from: number, to: number, seed: number): boolean {
  return wordAt(bytes, from) >>> 0 === checksum(bytes, from + CHECKSUM_BYTES, to, seed);
}

/** The seed of a head's checksum. It makes a frame valid at one position of one partition only. */
export function seedAt(seed: number, position: number): number {
  return mix32(seed ^ position) ^ (position / 2 ** 32);
}

/**
 * Returns the parts of a range that are damaged or missing. After a damaged head, it searches for the next valid one.
 *
 * @param onIntact - gets each run of intact frames, and the byte of the file at which it begins
 */
export async function findDamage(
  file: RecordFile,
  { from, to }: Range,
  read: ReadFile,
  onIntact?: (at: number, bytes: Uint8Array) => Promise<void>,
): Promise<Range[]> {
  const damage: Range[] = [];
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
  let at = 0;
  while (at + file.headBytes <= bytes.length) {
    const body = at + file.headBytes;
    const end = body + (wordAt(bytes, at + CHECKSUM_BYTES) >>> 0);
    const isPlausible = end > body && position + end <= file.to; // spares most checksums of a search
    if (!isPlausible || !isSealed(bytes, at, body, seedAt(file.seed, position + at))) {
      at++;
      continue;
    }
    if (end > bytes.length) return { runs, next: position + at, needed: end - at };
    if (isSealed(bytes, body, end, BODY_SEED)) {
      const last = runs.at(-1);
      if (last?.to === position + at) last.to = position + end;
      else runs.push({ from: position + at, to: position + end });
    }
    at = end;
  }
  return { runs, next: position + at, needed: 0 };
}

/** The name of the manifest, which lists the files of the snapshot at an index. It is never encrypted. */
export function manifestName(index: number): string {
  return `synced-${index}.records`;
}

/** The manifests among some names, the newest first. */
export function manifestsIn(names: readonly string[]): string[] {
  const indexOf = (name: string): number => Number(/^synced-(\d+)\.records$/.exec(name)?.[1]);
  return names.filter((name) => indexOf(name) >= 0).sort((a, b) => indexOf(b) - indexOf(a));
}

/** A checksum, and then JSON. */
export function encodeManifest(files: Iterable<RecordFile>): Uint8Array {
  const text = JSON.stringify([...files], ['name', 'from', 'to', 'start', 'seed', 'headBytes']);
  const bytes = joinBytes([new Uint8Array(CHECKSUM_BYTES), encoder.encode(text)]);
  const sum = checksum(bytes, CHECKSUM_BYTES, bytes.length, BODY_SEED);
  new DataView(bytes.buffer, bytes.byteOffset).setUint32(0, sum, true);
  return bytes;
}

/** Returns `undefined` if the manifest is damaged or incomplete. */
export function decodeManifest(bytes: Uint8Array): RecordFile[] | undefined {
  if (!isSealed(bytes, 0, bytes.length, BODY_SEED)) return undefined;
  return JSON.parse(decoder.decode(bytes.subarray(CHECKSUM_BYTES))) as RecordFile[];
}
