/**
 * One partition of an embedded stream on disk: a sequence of frames (stored records), split into segment files. An
 * offset counts records, and a position counts bytes across all segments. A sparse index maps between the two.
 */
import { countWhile } from '../../../core/collections/search.ts';
import { QuorateError } from '../../../core/errors.ts';
import { derive32 } from '../../../hashing/mix.ts';
import { findDamage, seedAt, type RecordFile } from '../../../storage/record-files.ts';
import { SUFFIX, type Disk } from './disk.ts';
import { Frame, headBytes, type KeyLinks, type RecordOffsets } from './frames.ts';
import { KeyIndex, NO_POSITION } from './tables.ts';

/** The read size for walking backwards through a key's records. */
const BLOCK_BYTES = 32 * 1024;

/** An entry of the sparse index: the location of a record, or of the end of a partition. */
export interface RecordLocation {
  readonly offset: number;
  /** The total size of all earlier frames in bytes, including trimmed frames. */
  readonly position: number;
  /**
   * The total size of all earlier records as counted towards retention limits (`recordBytes`), including trimmed
   * records.
   */
  readonly counted: number;
  /** Records before this location are no newer than this time, and the remaining records are no older. */
  readonly time: number;
}

/** A frame is damaged or missing. Code `journal-corrupt`. */
export class DamageError extends QuorateError {
  readonly file: RecordFile;
  readonly position: number;

  constructor(file: RecordFile, position: number) {
    super('journal-corrupt', `the file of records ${file.name} is damaged or missing at byte ${position - file.from}`);
    this.file = file;
    this.position = position;
  }
}

/** A partition as stored in a snapshot, without its keys. A location is four numbers; the last is the end. */
export type SavedPartition = readonly [locations: number[], segments: number[], erasedBytes: number, changedAt: number];

/** Distinguishes a stream's files and digests from those of all other streams. */
export interface StreamIdentity {
  /** The index of the command that created the stream. */
  readonly index: number;
  readonly seed: number;
  readonly isVersioned: boolean;
}

/** A segment's file name: the log index that created the stream, the partition, and the first position. */
export const SEGMENT_NAME = /^\d+-\d+-\d+\.records$/;

/** The spacing of the entries in the sparse index, in bytes. Also the size of one read during a scan. */
const STRIDE_BYTES = 256 * 1024;

/** Called with each frame and its position. Returns whether to continue. */
type FrameVisitor = (frame: Frame, position: number) => boolean;

type LocationPredicate = (location: RecordLocation, counted: number) => boolean;

/** Maps the records of a partition to positions in its segment files. */
export class Partition {
  readonly seed: number;
  readonly keys: KeyIndex;
  readonly end: { -readonly [Field in keyof RecordLocation]: number };
  /** The total `recordBytes` of the erased records. */
  erasedBytes: number;
  /** The index of the last command that added a record. */
  changedAt: number;
  readonly #disk: Disk;
  readonly #prefix: string;
  readonly #isVersioned: boolean;
  /** The first entry is the start of the partition. */
  readonly #sparseIndex: RecordLocation[] = [];
  /** The position at which each file begins. */
  readonly #segments: number[];
  #lastSegmentName: string;
  /** The time of the first record in the last file. A snapshot does not have it, so no command may depend on it. */
  #lastSegmentStartedAt = -Infinity;

  constructor(disk: Disk, identity: StreamIdentity, number: number, saved?: SavedPartition, keys?: Uint32Array) {
    const [locations, segments, erasedBytes, changedAt] = saved ?? [Array<number>(8).fill(0), [], 0, 0];
    for (let at = 0; at < locations.length; at += 4)
      this.#sparseIndex.push({
        offset: locations[at]!,
        position: locations[at + 1]!,
        counted: locations[at + 2]!,
        time: locations[at + 3]!,
      });
    this.end = this.#sparseIndex.pop()!;
    this.seed = derive32(identity.seed, number);
    this.keys = new KeyIndex(keys);
    this.erasedBytes = erasedBytes;
    this.changedAt = changedAt;
    this.#disk = disk;
    this.#prefix = `${identity.index}-${number}-`;
    this.#isVersioned = identity.isVersioned;
    this.#segments = segments;
    this.#lastSegmentName = this.#segment(segments.length - 1).name;
  }

  get start(): RecordLocation {
    return this.#sparseIndex[0]!;
  }

  /** The total `recordBytes` of the retained records. */
  get bytes(): number {
    return this.end.counted - this.start.counted - this.erasedBytes;
  }

  get segments(): RecordFile[] {
    return this.#segments.map((_, number) => this.#segment(number));
  }

  /**
   * Returns the size of the last segment file if the file may have been created before `time`; otherwise `Infinity`.
   * The leader uses this size as the segment limit, to roll over an old segment.
   */
  lastSegmentBytesIfOlder(time: number): number {
    return this.#lastSegmentStartedAt < time ? this.end.position - (this.#segments.at(-1) ?? -Infinity) : Infinity;
  }

  save(): SavedPartition {
    const locations: number[] = [];
    for (const { offset, position, counted, time } of [...this.#sparseIndex, this.end])
      locations.push(offset, position, counted, time);
    return [locations, [...this.#segments], this.erasedBytes, this.changedAt];
  }

  /**
   * Writes one record at the end of the partition, and updates the sparse index.
   * @param segmentBytes - the file size at which a new segment is started
   */
  append(encoded: Uint8Array, record: RecordOffsets, time: number, links: KeyLinks | null, segmentBytes: number): void {
    const { end } = this;
    end.time = time;
    if (end.position - (this.#segments.at(-1) ?? -Infinity) >= segmentBytes) {
      this.#lastSegmentName = this.#segment(this.#segments.push(end.position) - 1).name;
      this.#lastSegmentStartedAt = time;
    }
    if (end.position - this.#sparseIndex.at(-1)!.position >= STRIDE_BYTES) this.#sparseIndex.push({ ...end });
    const bytes = headBytes(this.#isVersioned) + record.end - record.body;
    this.#disk
      .extend(this.#lastSegmentName, end.position - this.#segments.at(-1)!, bytes, this.#isVersioned)
      .write(encoded, record, end.offset, time, links, seedAt(this.seed, end.position));
    end.offset++;
    end.position += bytes;
    end.counted += record.countedBytes;
  }

  /** Moves the start of the partition to `start`, and returns the files that are no longer needed. */
  trim(start: RecordLocation): RecordFile[] {
    if (start.offset <= this.start.offset) return [];
    this.#sparseIndex.splice(
      0,
      countWhile(this.#sparseIndex.length, (at) => this.#sparseIndex[at]!.offset <= start.offset),
      start,
    );
    const dropped = this.segments.filter(({ to }) => to <= start.position);
    this.#segments.splice(0, dropped.length);
    return dropped;
  }

  /**
   * Returns the location of the first matching record, or the end.
   *
   * @param matches - receives a record's location, and its `recordBytes` or 0. Once true, it must be true for all later
   *   records
   * @throws DamageError if the matching record may be damaged
   */
  async find(matches: LocationPredicate): Promise<RecordLocation> {
    const skipped = countWhile(this.#sparseIndex.length, (at) => !matches(this.#sparseIndex[at]!, 0));
    if (skipped === 0) return this.start;
    const end = { ...this.end };
    const next = this.#sparseIndex[skipped] ?? end;
    let { counted, position, time } = this.#sparseIndex[skipped - 1]!;
    let found: RecordLocation = end;
    await this.scan(position, end.position, (frame) => {
      const location = { offset: frame.offset, position, counted, time: frame.time };
      // Use the previous record's time, so that a trim remembers when the last removed record was written.
      if (matches(location, frame.countedBytes)) found = { ...location, time };
      time = frame.time;
      counted += frame.countedBytes;
      position += frame.end - frame.at;
      return found === end;
    }).catch(async (error: unknown) => {
      if (!(error instanceof DamageError) || position < this.start.position) throw error;
      found = await this.#findBackward(position, next, matches);
    });
    return found;
  }

  /**
   * Like {@link find}, but searches backwards from `next` to the damage. Damaged records count as empty, so retention
   * never drops too much.
   */
  async #findBackward(from: number, next: RecordLocation, matches: LocationPredicate): Promise<RecordLocation> {
    let found = next;
    let intactTo = from;
    for (const { frame, position } of (await this.#intactFrames(from, next.position)).reverse()) {
      const location = {
        offset: frame.offset,
        position,
        counted: found.counted - frame.countedBytes,
        time: frame.time,
      };
      if (!matches(location, frame.countedBytes)) {
        intactTo = position + frame.end;
        if (intactTo === found.position) return { ...found, time: frame.time };
        break;
      }
      found = location;
    }
    if (intactTo < found.position && matches({ ...found, offset: found.offset - 1 }, 0))
      throw this.damageError(intactTo);
    return found;
  }

  /** The offset of the first intact record from a position on, or of the end. */
  async nextIntactOffset(position: number): Promise<number> {
    let from = position;
    for (const location of [...this.#sparseIndex, { ...this.end }].filter(
      (candidate) => candidate.position > position,
    )) {
      const [first] = await this.#intactFrames(from, location.position);
      if (first !== undefined) return first.frame.offset;
      from = location.position;
    }
    return this.end.offset;
  }

  async #intactFrames(from: number, to: number): Promise<{ frame: Frame; position: number }[]> {
    const frames: { frame: Frame; position: number }[] = [];
    for (const file of this.segments.filter((candidate) => candidate.from < to && candidate.to > from)) {
      const range = { from: Math.max(from, file.from), to: Math.min(to, file.to) };
      const read = (at: number, length: number) => this.#disk.read(file.name, at, length);
      await findDamage(file, range, read, async (first, bytes) => {
        for (let at = 0; at < bytes.length; at += frames.at(-1)!.frame.end)
          frames.push({ frame: new Frame(bytes.subarray(at), this.#isVersioned), position: file.from + first + at });
      });
    }
    return frames;
  }

  /** Visits the frames between two positions, and verifies their heads. @throws DamageError */
  async scan(from: number, to: number, visit: FrameVisitor): Promise<void> {
    for (let position = from, needed = STRIDE_BYTES; position < to;) {
      const readBytes = needed;
      const frame = await this.#read(position, Math.min(readBytes, to - position));
      for (needed = STRIDE_BYTES; frame.at + frame.headBytes <= frame.bytes.length; frame.at = frame.end) {
        if (!frame.hasValidHead(seedAt(this.seed, position))) throw this.damageError(position);
        if (frame.end > frame.bytes.length) {
          needed = Math.max(needed, frame.end - frame.at);
          break;
        }
        if (!visit(frame, position)) return;
        position += frame.end - frame.at;
      }
      if (frame.at === 0 && needed <= readBytes) throw this.damageError(position); // the file ends mid-frame
    }
  }

  /** Reads up to `bytes` bytes of the frame at `position`. @throws DamageError */
  async frameAt(position: number, bytes: number): Promise<Frame> {
    return this.#verifyHead(await this.#read(position, bytes), position);
  }

  /**
   * Returns a buffered {@link frameAt} for walking backwards through a key's records. Nearby records share one disk
   * read.
   */
  createBackwardReader(): Partition['frameAt'] {
    let block: { readonly from: number; readonly bytes: Uint8Array } | undefined;
    let lastPosition = Infinity;
    return async (position, bytes) => {
      if (block === undefined || position < block.from) {
        const isClose = lastPosition - position < BLOCK_BYTES / 8;
        const from = isClose
          ? Math.min(position, Math.max(position - BLOCK_BYTES, this.#segmentAt(position).from))
          : position;
        block = { from, bytes: (await this.#read(from, position - from + bytes)).bytes };
      }
      lastPosition = position;
      return this.#verifyHead(new Frame(block.bytes.subarray(position - block.from), this.#isVersioned), position);
    };
  }

  /** Overwrites the bodies of a key's records, newest first. Idempotent. @throws DamageError */
  async erase(lastPosition: number): Promise<void> {
    for (let position = lastPosition; position !== NO_POSITION;) {
      const frame = await this.frameAt(position, headBytes(true));
      const { name, from } = this.#segmentAt(position);
      await this.#disk.write(name, position - from + frame.headBytes, frame.erasedBody());
      position = frame.links.previous;
    }
  }

  damageError(position: number): DamageError {
    return new DamageError(this.#segmentAt(position), position);
  }

  async #read(position: number, bytes: number): Promise<Frame> {
    const { name, from, to } = this.#segmentAt(position);
    if (position < from || position >= to) throw this.damageError(position); // it was trimmed meanwhile
    return new Frame(await this.#disk.read(name, position - from, Math.min(bytes, to - position)), this.#isVersioned);
  }

  #verifyHead(frame: Frame, position: number): Frame {
    if (frame.hasValidHead(seedAt(this.seed, position))) return frame;
    throw this.damageError(position);
  }

  #segmentAt(position: number): RecordFile {
    return this.#segment(Math.max(0, countWhile(this.#segments.length, (at) => this.#segments[at]! <= position) - 1));
  }

  #segment(number: number): RecordFile {
    const from = this.#segments[number] ?? this.end.position;
    return {
      name: `${this.#prefix}${from}${SUFFIX}`,
      from,
      to: this.#segments[number + 1] ?? this.end.position,
      start: Math.max(from, this.start.position),
      seed: this.seed,
      headBytes: headBytes(this.#isVersioned),
    };
  }
}
