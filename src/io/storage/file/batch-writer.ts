import { InvalidOptionError, OverloadedError } from '../../../base/core/errors.js';
import { doubling, Histogram } from '../../../base/core/histogram.js';
import type { JournalRecord } from '../../../base/core/journal.js';
import { checkRecords } from '../check-records.js';
import { Batch } from './batch.js';
import type { FileJournalLimits } from './options.js';
import { frameSize } from './record-format.js';
import { encodeSegmentHeader, Segment, segmentPath, ZEROS_BYTES } from './segment.js';
import type { Store } from './store.js';

/**
 * Up to this size a batch takes more records, a larger one excepted. Whoever waits behind much hears with each batch that the
 * disk works, also a slow one; and a fast one has enough to do for each sync.
 */
const MAX_BATCH_BYTES = 2 * 1024 * 1024;

/** From 0.1 ms, which good disks take, to 8 s; those from 1 ms on are those of etcd. */
const SYNC_LIMITS_SECONDS = doubling(0.000125, 17);

/**
 * Group commit: what is appended while a write is under way is gathered in one batch, which the next write and fsync
 * make durable together. One batch fills while another is written; there are more when the disk is far behind.
 */
export class BatchWriter {
  readonly #store: Store;
  readonly #limits: FileJournalLimits;
  /** Those that are not durable, in their order: the first one may be under way, the last one is filled. */
  readonly #batches: Batch[] = [];
  /** A batch that was written, to be filled again. */
  #spare: Batch | undefined;
  /** The batch that the disk has. */
  #underWay: Batch | undefined;
  /** Resolves when nothing is left to write; undefined while nothing is. */
  #running: Promise<void> | undefined;
  /** How long the disk took to write batches and make them durable. */
  readonly syncSeconds = new Histogram(SYNC_LIMITS_SECONDS);

  constructor(store: Store, limits: FileJournalLimits) {
    this.#store = store;
    this.#limits = limits;
    this.#beginBatch(store.end);
  }

  /** Bytes that are not durable yet. */
  get queuedBytes(): number {
    return this.#batches.reduce((sum, batch) => sum + batch.length, 0);
  }

  /** Position behind the last record that was taken. */
  get end(): number {
    return this.#filling.end;
  }

  /** Takes records in this order; resolves when they are durable. Throws when they are refused: then none was taken. */
  append(records: readonly JournalRecord[]): Promise<void> {
    checkRecords(records, (group) => this.#store.group(group));
    this.#reserve(records);
    if (records.length === 0) return this.drained(this.end);
    for (const [i, record] of records.entries()) this.#take(record, i > 0);
    this.#running ??= this.#run();
    return this.#filling.finished.promise;
  }

  /** Resolves when everything before a position that was taken is durable. */
  async drained(position: number): Promise<void> {
    if (position > this.#store.end) await this.#batches.findLast(({ start }) => start < position)?.finished.promise;
  }

  /** Resolves when no write is under way; the journal takes nothing more by then. Never rejects. */
  async idle(): Promise<void> {
    await this.#running;
  }

  /** The journal has ended: rejects all that wait. A write that the disk has already may still arrive. */
  abandon(): void {
    const { failure, refusal } = this.#store;
    for (const batch of this.#batches) {
      const mayBeStored = batch === this.#underWay || batch.continues;
      if (batch.length > 0) batch.finish(mayBeStored ? failure : refusal); // nobody waits for an empty one
    }
  }

  get #filling(): Batch {
    return this.#batches.at(-1)!;
  }

  #beginBatch(start: number, continues = false): void {
    const batch = this.#spare ?? new Batch();
    this.#spare = undefined;
    batch.reset(start, continues);
    this.#batches.push(batch);
  }

  /** Counts records among what their groups have waiting, each by itself: one that is busy takes no room from another. */
  #reserve(records: readonly JournalRecord[]): void {
    const { maxQueuedBytes } = this.#limits;
    let count = 0;
    for (const record of records) {
      const group = this.#store.group(record.group);
      group.queuedBytes += frameSize(record);
      count++;
      if (group.refusal === undefined && group.queuedBytes <= maxQueuedBytes) continue;
      for (const counted of records.slice(0, count)) this.#store.group(counted.group).queuedBytes -= frameSize(counted);
      throw this.#refuse(records, group.refusal ?? refusal(records, record.group, maxQueuedBytes));
    }
  }

  /**
   * Refuses records, and whatever their groups bring behind them before the caller can have heard of it: smaller records that
   * still have room would follow on what is not there.
   */
  #refuse(records: readonly JournalRecord[], error: Error): Error {
    const groups = records.map((record) => this.#store.group(record.group));
    for (const refused of groups) refused.refusal = error;
    queueMicrotask(() => {
      for (const refused of groups) refused.refusal = undefined;
    });
    return error;
  }

  #take(record: JournalRecord, continues: boolean): void {
    const group = this.#store.group(record.group);
    const { length, end } = this.#filling;
    if (length > 0 && length + frameSize(record) > MAX_BATCH_BYTES) this.#beginBatch(end, continues);
    if (record.index > 0) {
      group.next = group.proposedNext;
      group.lastEntryPosition = this.#filling.end;
    }
    this.#filling.add(record, group, this.#store.salt);
  }

  async #run(): Promise<void> {
    // Appends that are made in the same turn join the first batch.
    await Promise.resolve();
    for (let batch = this.#batches[0]!; batch.length > 0; batch = this.#batches[0]!) {
      if (this.#store.failure !== undefined) break;
      if (batch === this.#filling) this.#beginBatch(batch.end);
      this.#underWay = batch;
      await this.#commit(batch);
      this.#underWay = undefined;
      this.#batches.shift();
      this.#spare = batch;
    }
    if (this.#store.failure !== undefined) this.abandon();
    this.#running = undefined;
  }

  /** A failure poisons the journal. */
  async #commit(batch: Batch): Promise<void> {
    const { directory, segments } = this.#store;
    const last = segments.at(-1);
    const isFull = last === undefined || last.stub || last.fileBytes >= this.#limits.segmentBytes;
    const path = isFull ? segmentPath(directory, batch.start) : last.path;
    const { clock } = this.#limits;
    const begunAt = clock.now();
    try {
      batch.place(await (isFull ? this.#beginSegment(path, batch) : this.#extend(last, batch)));
      this.syncSeconds.add((clock.now() - begunAt) / 1000);
      batch.finish();
    } catch (error) {
      batch.finish(this.#store.fail(error, path));
    }
  }

  async #extend(active: Segment, batch: Batch): Promise<Segment> {
    await this.#write(active, batch);
    await active.file.sync('segment-data');
    const linked = await active.file.isLinked();
    if (!linked) throw Object.assign(new Error('ENOENT: the file was removed'), { code: 'ENOENT' });
    return active;
  }

  /** Zeros never reach beyond `segmentBytes`, so that none are left between the frames of two segments. */
  #write(segment: Segment, batch: Batch): Promise<void> {
    const offset = segment.offsetOf(batch.start);
    const end = offset + batch.length;
    const room = this.#limits.segmentBytes - end;
    const bringsZeros = end > segment.size && batch.length <= ZEROS_BYTES && room > 0; // where another like it fits
    const bytes = bringsZeros ? batch.withZeros(Math.min(ZEROS_BYTES, room)) : batch.bytes;
    segment.size = Math.max(segment.size, offset + bytes.length);
    return segment.file.write(bytes, offset);
  }

  /** All before the batch is durable already: a segment therefore proves that the one before it is whole. */
  async #beginSegment(path: string, batch: Batch): Promise<Segment> {
    const { layer, directory, metadata, segments } = this.#store;
    const file = await layer.open(path, 'create', true);
    const segment = new Segment(path, { base: batch.start, end: batch.start, stub: false }, file);
    try {
      await file.write(encodeSegmentHeader(metadata.format, batch.start), 0);
      await this.#write(segment, batch);
      await file.sync('segment-data');
      await layer.syncDirectory(directory, 'segment-directory');
    } catch (error) {
      await segment.release();
      throw error;
    }
    segments.push(segment);
    return segment;
  }
}

/** Why a group has no room for its records of one call. */
function refusal(records: readonly JournalRecord[], group: string, maxQueuedBytes: number): Error {
  const own = records.filter((record) => record.group === group);
  const bytes = own.reduce((sum, record) => sum + frameSize(record), 0);
  if (bytes <= maxQueuedBytes) return new OverloadedError(`the queue of group ${group} in the journal`, maxQueuedBytes);
  return new InvalidOptionError('records', `${bytes} bytes`, `at most maxQueuedBytes (${maxQueuedBytes}) in one call`);
}
