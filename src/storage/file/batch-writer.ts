/**
 * Appends records to the segment files of a file journal. A position is a byte offset in the journal as a whole, across
 * segments. A stub is a placeholder file for freed segments, and is never appended to.
 */
import { InvalidOptionError, OverloadedError } from '../../core/errors.ts';
import { doubling, Histogram } from '../../core/histogram.ts';
import { assertInvariant } from '../../core/invariant.ts';
import type { JournalRecord } from '../../core/journal.ts';
import { inMicrotask } from '../../core/microtask.ts';
import { checkRecords } from '../check-records.ts';
import { Batch } from './batch.ts';
import type { FileJournalLimits } from './options.ts';
import { frameSize } from './record-format.ts';
import { encodeSegmentHeader, Segment, segmentPath, PREALLOCATED_BYTES } from './segment.ts';
import type { JournalState } from './store.ts';

/**
 * The size limit of a batch, unless a single record is larger. Small enough that a slow disk shows regular progress,
 * and large enough to keep a fast disk busy between syncs.
 */
const MAX_BATCH_BYTES = 2 * 1024 * 1024;

/** Histogram buckets from 0.1 ms (a good disk) to 8 s. From 1 ms up they match etcd's buckets. */
const SYNC_BUCKETS_SECONDS = doubling(0.000125, 17);

/**
 * Group commit: records appended during a write are collected in a batch, which the next write and fsync make durable
 * together. One batch fills while another is written; more queue up if the disk falls behind.
 */
export class BatchWriter {
  readonly #journal: JournalState;
  readonly #limits: FileJournalLimits;
  /** The batches that are not durable yet, oldest first. The first may be in flight; the last is being filled. */
  readonly #batches: Batch[] = [];
  /** A written batch, kept for reuse. */
  #spareBatch: Batch | undefined;
  /** The batch that is being written. */
  #inFlight: Batch | undefined;
  /** Resolves when nothing is left to write; undefined while the writer is idle. */
  #running: Promise<void> | undefined;
  /** How long the disk took to write batches and make them durable. */
  readonly syncSeconds = new Histogram(SYNC_BUCKETS_SECONDS);

  constructor(journal: JournalState, limits: FileJournalLimits) {
    this.#journal = journal;
    this.#limits = limits;
    this.#beginBatch(journal.end);
  }

  /** Bytes that are not durable yet. */
  get queuedBytes(): number {
    return this.#batches.reduce((sum, batch) => sum + batch.length, 0);
  }

  /** The position after the last accepted record. */
  get end(): number {
    return this.#fillingBatch.end;
  }

  /** Queues records in order, and resolves when they are durable. If it throws, no record was accepted. */
  append(records: readonly JournalRecord[]): Promise<void> {
    checkRecords(records, (group) => this.#journal.group(group));
    this.#chargeQuotas(records);
    if (records.length === 0) return this.drained(this.end);
    for (const [i, record] of records.entries()) this.#enqueue(record, i > 0);
    this.#running ??= this.#run();
    return this.#fillingBatch.finished.promise;
  }

  /** Resolves when all accepted records before `position` are durable. */
  async drained(position: number): Promise<void> {
    if (position > this.#journal.end) await this.#batches.findLast(({ start }) => start < position)?.finished.promise;
  }

  /** Resolves when no write is in flight. Call it once the journal has stopped accepting records. Never rejects. */
  async idle(): Promise<void> {
    await this.#running;
  }

  /** Makes the next batch begin a new segment. Resolves when the last segment's file no longer changes. */
  endSegment(last: Segment): Promise<void> {
    return (last.ended ??= this.#journal.changeFiles(async () => {
      await this.#inFlight?.finished.promise;
      // Recovery accepts zero padding only in the last segment.
      await last.trim();
      await last.file.sync('segment-data');
    }, last.path));
  }

  /** Rejects all pending appends after the journal has stopped. A write in flight may still reach the disk. */
  abandon(): void {
    const { failure, alreadyFailedError } = this.#journal;
    for (const batch of this.#batches) {
      const mayBeStored = batch === this.#inFlight || batch.continuesAppend;
      if (batch.length > 0) batch.finish(mayBeStored ? failure : alreadyFailedError); // an empty batch has no waiters
    }
  }

  get #fillingBatch(): Batch {
    return this.#batches.at(-1)!;
  }

  #beginBatch(start: number, continues = false): void {
    const batch = this.#spareBatch ?? new Batch();
    this.#spareBatch = undefined;
    batch.reset(start, continues);
    this.#batches.push(batch);
  }

  /** Charges records to their groups' queue quotas. Quotas are separate, so that a busy group cannot starve another. */
  #chargeQuotas(records: readonly JournalRecord[]): void {
    const { maxQueuedBytes } = this.#limits;
    let count = 0;
    for (const record of records) {
      const group = this.#journal.group(record.group);
      group.queuedBytes += frameSize(record);
      count++;
      if (group.quotaError === undefined && group.queuedBytes <= maxQueuedBytes) continue;
      for (const counted of records.slice(0, count))
        this.#journal.group(counted.group).queuedBytes -= frameSize(counted);
      throw this.#refuse(records, group.quotaError ?? quotaError(records, record.group, maxQueuedBytes));
    }
  }

  /**
   * Rejects records, and also every further append to their groups until the next microtask, when the caller can react
   * to the error. Otherwise a smaller record that still fits would be stored after a gap.
   */
  #refuse(records: readonly JournalRecord[], error: Error): Error {
    const groups = records.map((record) => this.#journal.group(record.group));
    for (const group of groups) group.quotaError = error;
    inMicrotask(() => {
      for (const group of groups) group.quotaError = undefined;
    });
    return error;
  }

  #enqueue(record: JournalRecord, continues: boolean): void {
    const group = this.#journal.group(record.group);
    const { length, end } = this.#fillingBatch;
    if (length > 0 && length + frameSize(record) > MAX_BATCH_BYTES) this.#beginBatch(end, continues);
    if (record.index > 0) {
      group.next = group.proposedNext;
      group.lastEntryPosition = this.#fillingBatch.end;
    }
    this.#fillingBatch.add(record, group, this.#journal.salt);
  }

  async #run(): Promise<void> {
    // Appends that are made in the same turn join the first batch.
    await Promise.resolve();
    for (let batch = this.#batches[0]!; batch.length > 0; batch = this.#batches[0]!) {
      if (this.#journal.failure !== undefined) break;
      if (batch === this.#fillingBatch) this.#beginBatch(batch.end);
      this.#inFlight = batch;
      await this.#commit(batch);
      this.#inFlight = undefined;
      this.#batches.shift();
      this.#spareBatch = batch;
    }
    if (this.#journal.failure !== undefined) this.abandon();
    this.#running = undefined;
  }

  /** Writes and syncs a batch. After a failure, the journal accepts no more writes. */
  async #commit(batch: Batch): Promise<void> {
    const { directory, segments } = this.#journal;
    const last = segments.at(-1);
    const isFull =
      last === undefined || last.stub || last.ended !== undefined || last.fileBytes >= this.#limits.segmentBytes;
    const path = isFull ? segmentPath(directory, batch.start) : last.path;
    const { clock } = this.#limits;
    const begunAt = clock.now();
    try {
      if (last?.ended !== undefined) await last.ended;
      assertInvariant(batch.start === this.#journal.end, 'a batch begins where the durable records end');
      assertInvariant(!isFull || batch.start > (last?.base ?? -1), 'a new segment begins after the last one');
      const segment = await (isFull ? this.#beginSegment(path, batch) : this.#appendToSegment(last, batch));
      assertInvariant(segment.end === batch.start, 'batches become durable in order');
      batch.publish(segment);
      assertInvariant(segment.end === batch.end, 'the durable position advances by the whole batch');
      assertInvariant(segment.fileBytes <= segment.size, 'the durable position does not pass the written one');
      this.syncSeconds.add((clock.now() - begunAt) / 1000);
      batch.finish();
    } catch (error) {
      batch.finish(this.#journal.fail(error, path));
    }
  }

  async #appendToSegment(active: Segment, batch: Batch): Promise<Segment> {
    await this.#write(active, batch);
    await active.file.sync('segment-data');
    const linked = await active.file.isLinked();
    if (!linked) throw Object.assign(new Error('ENOENT: the file was removed'), { code: 'ENOENT' });
    return active;
  }

  /**
   * Writes a batch to a segment, followed by zeros to preallocate space if the file must grow. The zeros never extend
   * beyond `segmentBytes`, so a full segment has no padding left at its end.
   */
  #write(segment: Segment, batch: Batch): Promise<void> {
    const offset = segment.offsetOf(batch.start);
    const end = offset + batch.length;
    const freeBytes = this.#limits.segmentBytes - end;
    // Preallocate zeros only if another batch of this size would fit into them.
    const shouldPad = end > segment.size && batch.length <= PREALLOCATED_BYTES && freeBytes > 0;
    const bytes = shouldPad ? batch.withZeros(Math.min(PREALLOCATED_BYTES, freeBytes)) : batch.bytes;
    segment.size = Math.max(segment.size, offset + bytes.length);
    return segment.file.write(bytes, offset);
  }

  /**
   * Creates a segment file and writes the batch into it durably. All earlier data is already durable, so recovery can
   * take the file's existence as proof that the previous segment is complete.
   */
  async #beginSegment(path: string, batch: Batch): Promise<Segment> {
    const { fileLayer, directory, metadata, segments } = this.#journal;
    const file = await fileLayer.open(path, 'create', true);
    const segment = new Segment(path, { base: batch.start, end: batch.start, stub: false }, file);
    try {
      await file.write(encodeSegmentHeader(metadata.format, batch.start), 0);
      await this.#write(segment, batch);
      await file.sync('segment-data');
      await fileLayer.syncDirectory(directory, 'segment-directory');
    } catch (error) {
      await segment.release();
      throw error;
    }
    segments.push(segment);
    return segment;
  }
}

/** The error for an append that exceeds a group's queue quota. */
function quotaError(records: readonly JournalRecord[], group: string, maxQueuedBytes: number): Error {
  const groupRecords = records.filter((record) => record.group === group);
  const bytes = groupRecords.reduce((sum, record) => sum + frameSize(record), 0);
  if (bytes <= maxQueuedBytes) return new OverloadedError(`the queue of group ${group} in the journal`, maxQueuedBytes);
  return new InvalidOptionError('records', `${bytes} bytes`, `at most maxQueuedBytes (${maxQueuedBytes}) in one call`);
}
