import type { JournalRecord } from '../../../base/core/journal.js';
import { deferred } from '../../../base/waiting/index.js';
import type { GroupState } from './group-state.js';
import { encodeFrame, frameSize } from './record-format.js';
import type { Segment } from './segment.js';

const INITIAL_BYTES = 64 * 1024;
const LARGEST_KEPT_BYTES = 4 * 1024 * 1024;

/** What must be known of a record to find it once it is durable. */
interface Frame {
  readonly group: GroupState;
  readonly index: number;
  readonly size: number;
}

/** The frames that one write and one fsync make durable, in a buffer that is used again. */
export class Batch {
  /** Bytes of frames. */
  length = 0;
  /** Position of the first frame. */
  start = 0;
  /** Whether its first records were appended together with the last ones of the batch before. */
  continues = false;
  #buffer = Buffer.allocUnsafeSlow(INITIAL_BYTES);
  #frames: Frame[] = [];
  /** Resolves when the batch is durable; all appends that joined it share it. Made anew by {@link Batch.reset}. */
  finished = deferred();

  /** Position behind the last frame. */
  get end(): number {
    return this.start + this.length;
  }

  /** The frames. Valid until the next {@link Batch.reset}. */
  get bytes(): Buffer {
    return this.#buffer.subarray(0, this.length);
  }

  /** The frames and zeros behind them. Valid until the next {@link Batch.reset}. */
  withZeros(count: number): Buffer {
    this.#reserve(this.length + count);
    return this.#buffer.fill(0, this.length, this.length + count).subarray(0, this.length + count);
  }

  /** Empties the batch; the next frame will be at position `start`. */
  reset(start: number, continues: boolean): void {
    this.start = start;
    this.continues = continues;
    this.length = 0;
    this.#frames = [];
    this.finished = deferred();
    this.finished.promise.catch(() => undefined); // those who appended over several batches wait for the last one only
    if (this.#buffer.length > LARGEST_KEPT_BYTES) this.#buffer = Buffer.allocUnsafeSlow(INITIAL_BYTES);
  }

  /** Adds a record that was checked. */
  add(record: JournalRecord, group: GroupState, salt: number): void {
    this.#reserve(this.length + frameSize(record));
    const place = { position: this.end, batchStart: this.start, salt };
    const size = encodeFrame(this.#buffer, this.length, record, place);
    this.length += size;
    this.#frames.push({ group, index: record.index, size });
  }

  /** Makes the frames visible: they are durable, in `segment`. */
  place(segment: Segment): void {
    let position = this.start;
    for (const { group, index, size } of this.#frames) {
      if (index === 0) group.loose.put(group.loose.last + 1, position, size);
      else group.entries.put(index, position, size);
      group.queuedBytes -= size;
      position += size;
    }
    segment.end = position;
  }

  /** Tells all who wait; nothing is queued here any more. */
  finish(error?: Error): void {
    this.length = 0;
    if (error === undefined) this.finished.resolve();
    else this.finished.reject(error);
  }

  #reserve(length: number): void {
    if (length <= this.#buffer.length) return;
    const larger = Buffer.allocUnsafeSlow(Math.max(length, this.#buffer.length * 2));
    larger.set(this.bytes);
    this.#buffer = larger;
  }
}
