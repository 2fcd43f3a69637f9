/** A sequential reader for the frames (encoded records) in a segment file of the journal. */
import type { JournalRecord } from '../../core/journal.ts';
import { claimedSize, decodeFrame, FRAME_HEADER_BYTES, recordOf, type Frame } from './record-format.ts';
import type { Segment } from './segment.ts';

const WINDOW_BYTES = 64 * 1024;

/** Which part of a segment a {@link RecordScanner} reads. */
export interface ScanRange {
  /** The position to begin at, where a frame should be. */
  readonly from: number;
  /** The position to end at. */
  readonly end: number;
  /** The seed of the journal's checksums. */
  readonly salt: number;
}

/**
 * Reads the frames of a segment in order through a window of bounded size: 64 KiB, or one frame when that is larger.
 * `next` is synchronous as long as the window lasts, because an await for each record would cost more than the record.
 */
export class RecordScanner {
  readonly #segment: Segment;
  readonly #end: number;
  readonly #salt: number;
  #buffer = Buffer.alloc(0);
  /** The part of the buffer that holds data. */
  #window = this.#buffer;
  /** Where in the window the next frame begins. */
  #offset = 0;
  #position: number;
  #neededBytes = 0;
  /** How many bytes the last fill requested for the next frame; 0 if a frame has been returned since. */
  #lastFillBytes = 0;

  constructor(segment: Segment, range: ScanRange) {
    this.#segment = segment;
    this.#position = range.from;
    this.#end = range.end;
    this.#salt = range.salt;
  }

  /**
   * The position of the next frame. After {@link RecordScanner.next} returns `invalid`, the position of the bad frame.
   */
  get position(): number {
    return this.#position;
  }

  /**
   * Returns the next frame, `need-more` (call {@link RecordScanner.fill} first), `end`, or `invalid` (no valid frame
   * here).
   */
  next(): Frame | 'need-more' | 'end' | 'invalid' {
    if (this.#position === this.#end) return 'end';
    const available = this.#window.length - this.#offset;
    if (available < FRAME_HEADER_BYTES) return this.#requestBytes(FRAME_HEADER_BYTES);
    const size = claimedSize(this.#window, this.#offset, this.#position);
    if (size === 0) return 'invalid';
    if (available < size) return this.#requestBytes(size);
    const frame = decodeFrame(this.#window, this.#offset, size, { position: this.#position, salt: this.#salt });
    if (frame === undefined) return 'invalid';
    this.#offset += size;
    this.#position += size;
    this.#lastFillBytes = 0;
    return frame;
  }

  /** The record of the frame that {@link RecordScanner.next} returned last, with a copy of its data. */
  record(frame: Frame): JournalRecord {
    const { group, index, data } = recordOf(frame, this.#window, this.#offset - frame.size);
    return { group, index, data: data.slice() };
  }

  /** Refills the window from the current position, growing it if the next frame needs more space. */
  async fill(): Promise<void> {
    const size = Math.min(Math.max(WINDOW_BYTES, this.#neededBytes), this.#end - this.#position);
    if (this.#buffer.length < size) this.#buffer = Buffer.allocUnsafeSlow(size);
    const read = await this.#segment.read(this.#buffer.subarray(0, size), this.#segment.offsetOf(this.#position));
    this.#window = this.#buffer.subarray(0, read);
    this.#offset = 0;
    this.#lastFillBytes = size;
  }

  #requestBytes(size: number): 'need-more' | 'invalid' {
    // The second condition prevents an endless loop if the file has shrunk.
    if (this.#position + size > this.#end || this.#lastFillBytes >= size) return 'invalid';
    this.#neededBytes = size;
    return 'need-more';
  }
}
