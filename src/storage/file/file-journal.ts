import { ClosedError, QuorateError } from '../../core/errors.ts';
import type { HistogramStatus } from '../../core/histogram.ts';
import type {
  CheckpointOptions,
  CheckpointPiece,
  Journal,
  JournalRecord,
  ReadOptions,
  ReplayItem,
  ReplayOptions,
} from '../../core/journal.ts';
import { waitAtMost, Lifetime } from '../../core/waiting/index.ts';
import { checkCheckpoint, checkCheckpointRead, checkRead, checkReplay } from '../check-records.ts';
import { BatchWriter } from './batch-writer.ts';
import { CheckpointWriter } from './checkpoint-writer.ts';
import { findRetired } from './erase.ts';
import type { FileJournalLimits } from './options.ts';
import { nameOfProtection } from './protection.ts';
import { readEntries } from './record-reader.ts';
import { replay, replayGroup } from './replay.ts';
import type { JournalState } from './store.ts';
import { stalledError } from './system-failure.ts';

/** The current size of a file journal. */
export interface FileJournalStatus {
  /** The number of segment files, including placeholders for freed segments. */
  readonly segments: number;
  /** Bytes of all segment files. */
  readonly segmentBytes: number;
  /** Bytes of records that wait for the disk, of all groups. */
  readonly queuedBytes: number;
  /** How long each write with its fsync took, in seconds. */
  readonly syncSeconds: HistogramStatus;
}

/**
 * A {@link Journal} (write-ahead log) in a directory on a local disk, made by `openFileJournal`. Each entry uses 12
 * bytes of memory until a checkpoint drops it. Do not use a network file system: its fsync and locks may give weaker
 * guarantees.
 *
 * - On Windows, while a backup or another program has a file open, freeing disk space may wait for a later checkpoint.
 *   A replaced file can stay until the journal is next opened, even if `keysInUse()` no longer lists its key.
 * - On Deno, exceeding `ulimit -f` kills the process, instead of failing the write.
 * - Disk: each record adds 29 bytes plus its group name, and 40 more if encrypted. A segment is 16 MiB.
 * - Memory: up to twice `maxQueuedBytes` (32 MiB) for each group. Records from one `read` may share memory, so copy
 *   records that you retain.
 * - In the directory, `journal.json` has the cluster, the node, the format version, the checksum salt and the length at
 *   the last clean close. The name of a segment gives its first record's position, and a 28-byte segment is a
 *   placeholder for freed ones. A `….temporary` file is unfinished, and removed at the next open. `lock-…` is the lock.
 * - If two processes open the directory at the same time, both may fail with `journal-locked`.
 * - If you append records yourself, check `journal.wantedCheckpoint(group)` after each append.
 * - The directory lock needs a file system that supports sockets. Some shared folders in virtual machines do not
 *   (`journal-directory`).
 */
export class FileJournal implements Journal {
  readonly #state: JournalState;
  readonly #batches: BatchWriter;
  readonly #checkpoints: CheckpointWriter;
  readonly #limits: FileJournalLimits;
  readonly #unlock: () => Promise<void>;
  /**
   * The start position of the newest segment when `claimFinalCheckpoint` was last called. That method returns `true`
   * once per new segment, and never for the first segment, which starts at 0.
   */
  #claimedSegment = 0;
  readonly #lifetime = new Lifetime('The journal');

  /** @internal */
  constructor(state: JournalState, limits: FileJournalLimits, unlock: () => Promise<void>) {
    this.#state = state;
    this.#limits = limits;
    this.#batches = new BatchWriter(state, limits);
    this.#checkpoints = new CheckpointWriter(state, this.#batches);
    this.#unlock = unlock;
  }

  /** The directory, as an absolute path. */
  get directory(): string {
    return this.#state.directory;
  }

  /**
   * The names of the groups that hold data. A log with only its first entry counts as empty, because merely starting a
   * node writes that entry.
   *
   * @internal
   */
  groupsWithData(): string[] {
    const used = [...this.#state.groups.values()].filter(
      ({ checkpoint, entries, unindexed }) =>
        checkpoint !== undefined || entries.last > 1 || (entries.last === 0 && unindexed.last >= unindexed.first),
    );
    return used.map(({ name }) => name);
  }

  /** The current size of the journal. O(segments). */
  status(): FileJournalStatus {
    const { segments } = this.#state;
    return {
      segments: segments.length,
      segmentBytes: segments.reduce((sum, segment) => sum + segment.fileBytes, 0),
      queuedBytes: this.#batches.queuedBytes,
      syncSeconds: this.#batches.syncSeconds.status(),
    };
  }

  /**
   * Appends records, and resolves when they are durable. Calls made in one event loop turn, or while the disk is busy,
   * share one write and one fsync, for up to 2 MiB of records.
   *
   * @throws (as rejections) InvalidOptionError; OverloadedError if a group would have more than `maxQueuedBytes`
   * waiting for the disk, and then also for the group's later appends in the same event loop turn; JournalError with
   * code `journal-full`, `journal-permission`, `journal-missing-file` or `journal-failed` if the write failed, or
   * `journal-stalled` if the journal was closed while the disk hung. The outcome of a JournalError is `unknown` for
   * appends in progress, and `failed` for appends not yet started
   */
  append(records: readonly JournalRecord[]): Promise<void> {
    try {
      this.#checkUsable();
      return this.#batches.append(records);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /** Reads durable entries. The data of the records of one call may share memory. O(bytes read). */
  async read(group: string, from: number, to: number, options: ReadOptions = {}): Promise<JournalRecord[]> {
    this.#checkUsable();
    const { maxBytes, signal } = checkRead(group, from, to, options);
    const groupState = this.#state.groups.get(group);
    if (groupState === undefined) return [];
    return readEntries(this.#state, groupState, { from, to, maxBytes, signal });
  }

  /**
   * Streams the data that is durable when the iteration begins, reading 64 KiB (or one record) at a time. O(bytes of
   * the segments); with `group`, O(bytes of that group's records).
   */
  replay(options: ReplayOptions = {}): AsyncGenerator<ReplayItem, void, void> {
    const { group, signal } = checkReplay(options);
    const checked = { signal, refuse: () => this.#checkUsable() };
    return group === undefined ? replay(this.#state, checked) : replayGroup(this.#state, group, checked);
  }

  /**
   * Stores a checkpoint in place of the records that it covers, then frees the segments that are no longer needed.
   *
   * @throws (as rejections) InvalidOptionError; QuorateError `checkpoint-under-way` when the group is already writing a
   * checkpoint; whatever `chunks` throws; ClosedError; the JournalErrors of {@link FileJournal.append}
   */
  async checkpoint(group: string, chunks: AsyncIterable<Uint8Array>, options: CheckpointOptions): Promise<void> {
    this.#checkUsable();
    checkCheckpoint(group, chunks, options);
    const groupState = this.#state.group(group);
    if (groupState.checkpointing) {
      throw new QuorateError(
        'checkpoint-under-way',
        `Group ${group} has a checkpoint under way; wait until it is written`,
      );
    }
    groupState.checkpointing = true;
    groupState.wantedCheckpoint = null;
    try {
      await this.#checkpoints.write(groupState, chunks, options);
    } finally {
      groupState.checkpointing = false;
    }
  }

  /**
   * Returns a request for an early checkpoint if a few records of this group keep at least four segments on the disk;
   * otherwise `null`. O(1).
   */
  wantedCheckpoint(group: string): Pick<CheckpointOptions, 'keepFrom'> | null {
    return this.#state.groups.get(group)?.wantedCheckpoint ?? null;
  }

  /** @internal */
  claimFinalCheckpoint(): boolean {
    const before = this.#claimedSegment;
    this.#claimedSegment = this.#state.segments.at(-1)?.base ?? 0;
    return this.#claimedSegment > before;
  }

  /**
   * Erases the records under each key, or under none, that no live data uses. Resolves to the names, as in `keysInUse`,
   * of those that could not be erased yet.
   *
   * @internal
   */
  async eraseRetired(): Promise<string[]> {
    if (!this.#lifetime.isClosed) return (await this.#checkpoints.eraseRetired()).map(nameOfProtection);
    return (await findRetired(this.#state)).map(({ protection }) => nameOfProtection(protection));
  }

  /** A verified chunk of the current checkpoint; null when there is none. */
  async readCheckpoint(group: string, offset: number, maxBytes: number): Promise<CheckpointPiece | null> {
    this.#checkUsable();
    checkCheckpointRead(group, offset, maxBytes);
    const checkpoint = this.#state.groups.get(group)?.checkpoint;
    if (checkpoint === undefined) return null;
    checkpoint.retain();
    try {
      return await checkpoint.readChunk(offset, maxBytes);
    } finally {
      await checkpoint.release();
    }
  }

  /**
   * Waits for appends in progress, records the journal's length, and unlocks the directory. Checkpoints that still wait
   * for data from `chunks` reject with ClosedError.
   *
   * If the disk hangs, this call and the appends in progress reject after `closeTimeoutMs`. The directory then stays
   * locked until the disk answers or the process ends, because a late write could damage a journal opened there.
   *
   * @throws (as a rejection) JournalError `journal-stalled`, with outcome `unknown`, if the disk does not answer within
   * `closeTimeoutMs`
   */
  close(): Promise<void> {
    return this.#lifetime.close(() => this.#close());
  }

  /** Closes the journal at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(): Promise<void> {
    const { clock, closeTimeoutMs } = this.#limits;
    const released = this.#release().then(() => true);
    if (await waitAtMost({ clock, timeoutMs: closeTimeoutMs }, released)) return;
    const failure = this.#state.fail(stalledError(this.#state.directory, closeTimeoutMs));
    this.#batches.abandon();
    throw failure;
  }

  async #release(): Promise<void> {
    await Promise.all([this.#batches.idle(), this.#checkpoints.stop(new ClosedError('The journal'))]);
    // Record the journal's length, but do not fail the close if the disk is full. Without the length, the next open
    // recovers as after a crash.
    await this.#state.recordEnd().catch(() => undefined);
    await this.#state.closeFiles();
    await this.#unlock();
  }

  #checkUsable(): void {
    this.#lifetime.requireOpen();
    if (this.#state.alreadyFailedError !== undefined) throw this.#state.alreadyFailedError;
  }
}
