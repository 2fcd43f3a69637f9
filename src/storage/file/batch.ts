/**
 * The write buffer of the file journal. A frame is one encoded record, and its position is its byte offset in the
 * journal as a whole.
 */
import type { JournalRecord } from '../../core/journal.ts';
import type { GroupState } from './group-state.ts';
import { addToRanges, protectionOfRecord } from './protection.ts';
import { encodeFrame, frameSize } from './record-format.ts';
import type { Segment } from './segment.ts';

const INITIAL_BYTES = 64 * 1024;
const MAX_RETAINED_BYTES = 4 * 1024 * 1024;

/** The data needed to index a record once it is durable. */
interface Frame {
  readonly group: GroupState;
  readonly index: number;
  readonly size: number;
  readonly protection: number;
}

/** The frames that one write and one fsync make durable, in a reusable buffer. */
export class Batch {
  /** The total size of the frames, in bytes. */
  length = 0;
  /** Position of the first frame. */
  start = 0;
  /** Whether this batch continues an append that began in the previous batch. */
  continuesAppend = false;
  #buffer = Buffer.allocUnsafeSlow(INITIAL_BYTES);
  #frames: Frame[] = [];
  /** Resolves when the batch is durable; all appends that joined it share it. Replaced by {@link Batch.reset}. */
  finished = Promise.withResolvers<void>();

  /** The position after the last frame. */
  get end(): number {
    return this.start + this.length;
  }

  /** The frames. Valid until the next {@link Batch.reset}. */
  get bytes(): Buffer {
    return this.#buffer.subarray(0, this.length);
  }

  /** The frames, followed by `count` zero bytes. Valid until the next {@link Batch.reset}. */
  withZeros(count: number): Buffer {
    this.#reserve(this.length + count);
    return this.#buffer.fill(0, this.length, this.length + count).subarray(0, this.length + count);
  }

  /** Empties the batch; the next frame will be at position `start`. */
  reset(start: number, continues: boolean): void {
    this.start = start;
    this.continuesAppend = continues;
    this.length = 0;
    this.#frames = [];
    this.finished = Promise.withResolvers<void>();
    // An append that spans several batches awaits only the last batch, so this promise may have no other handler.
    this.finished.promise.catch(() => undefined);
    if (this.#buffer.length > MAX_RETAINED_BYTES) this.#buffer = Buffer.allocUnsafeSlow(INITIAL_BYTES);
  }

  /** Adds a record that has already been validated. */
  add(record: JournalRecord, group: GroupState, salt: number): void {
    this.#reserve(this.length + frameSize(record));
    const location = { position: this.end, batchStart: this.start, salt };
    const size = encodeFrame(this.#buffer, this.length, record, location);
    this.length += size;
    const protection = protectionOfRecord(record.data, 0, record.data.length);
    this.#frames.push({ group, index: record.index, size, protection });
  }

  /** Makes the frames visible to readers, once they are durable in `segment`. */
  publish(segment: Segment): void {
    let position = this.start;
    for (const { group, index, size, protection } of this.#frames) {
      // Index 0 marks a record that is not a log entry, such as a vote.
      if (index === 0) group.unindexed.put(group.unindexed.last + 1, position, size);
      else group.entries.put(index, position, size);
      addToRanges(group.ranges, protection, position, size);
      group.queuedBytes -= size;
      position += size;
    }
    segment.end = position;
  }

  /** Settles all appends that wait for this batch, and marks it empty. */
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
