/**
 * Decides when a node takes a snapshot, and stores it as a journal checkpoint. Here "the machine" is the consensus
 * protocol, and "the state machine" is the application's.
 */
import type { Clock } from '../../core/clock.ts';
import type { Journal, JournalRecord } from '../../core/journal.ts';
import type { Warner } from '../../core/report.ts';
import { checkpoint, checkpointChunks, pendingCheckpoint } from '../driver/checkpoint.ts';
import { firstToKeep } from './compaction.ts';
import { LocalSnapshot } from './local-snapshot.ts';
import { hasSnapshots, restoreFrom, takeSnapshot } from './snapshot-contract.ts';
import { openSnapshot } from './snapshot-header.ts';
import type { StateMachine } from './state-machine.ts';

/**
 * A stalled snapshot is aborted after it has blocked commands for half of `callTimeoutMs`, but never sooner than this.
 */
const MIN_STALLED_MS = 5000;

/** The stall timeout grows by at most this factor, because a hung snapshot blocks commands until it times out. */
const MAX_STALL_FACTOR = 16;

/**
 * Each member lowers its snapshot thresholds by a different fraction, up to this value, so that members rarely take
 * snapshots at the same time.
 */
const MAX_STAGGER = 0.25;
/** Snapshots are staggered only once the log has this many new entries, or `MIN_STAGGERED_BYTES` new bytes. */
const MIN_STAGGERED_ENTRIES = 10_000;
const MIN_STAGGERED_BYTES = 32 * 2 ** 20;

/** Options of {@link SnapshotTaking}. @group Inner */
export interface SnapshotTakingOptions {
  readonly reporter: Warner;
  readonly stateMachine: StateMachine;
  readonly journal: Journal;
  readonly group: string;
  readonly clock: Clock;
  /** After how many applied entries a snapshot is due; 0 for never. */
  readonly snapshotEveryEntries: number;
  /** After how many bytes of applied commands a snapshot is due; 0 for never. */
  readonly snapshotEveryBytes: number;
  /** Whether disk space is so low that a snapshot keeps no entries. @internal */
  readonly isDiskLow?: () => boolean;
  /** The fraction of the members whose ids sort before this node's id. Used to stagger snapshots. @internal */
  readonly memberRank?: () => number;
  /** The last index that the state machine has applied. */
  appliedIndex(): number;
  /** The index of the last snapshot that the machine knows of. */
  snapshotIndex(): number;
  /** Whether the stored snapshot is being sent to another member. */
  isSending(): boolean;
  /**
   * The oldest index that a member needs to catch up after a snapshot: 0 if it needs the stored snapshot itself, and
   * `Infinity` for none. @internal
   */
  readonly oldestNeeded?: (members: 'all' | 'outpaced') => number;
  /** By how many entries a new snapshot may be delayed while a member catches up from the stored snapshot. */
  readonly maxTrailingEntries: number;
  /** Whether the node is closed or has failed. Nothing is reported then. */
  isOver(): boolean;
  /** Runs a job once the state machine has finished all earlier jobs. If it returns a promise, later jobs must wait. */
  run(job: () => void): void;
  /** Whether jobs are queued behind the running job. Default: always. */
  hasBacklog?(): boolean;
  /** How long callers wait for their commands, in milliseconds. Default: 10,000. */
  readonly callTimeoutMs?: number;
  /** Asks the machine how to store a snapshot at an index; answered by {@link SnapshotTaking.store}. */
  submit(index: number): void;
  /** Called when a snapshot fails. The node keeps running. Default: none. */
  failed?(error: unknown): void;
  /** Called when the journal has failed. The node must stop. */
  fail(error: unknown): void;
}

/** How a snapshot is stored. @group Inner */
export interface StoredSnapshot {
  readonly index: number;
  /** The bytes that are stored before the data of the state machine. */
  readonly header: Uint8Array;
  /** The journal index of the first entry to keep; see `Journal.checkpoint`. */
  readonly keepFrom: number;
  /** The metadata records (index 0) that must survive the checkpoint; see `Journal.checkpoint`. */
  readonly carry: readonly JournalRecord[];
}

/** The last snapshot of a node. */
export interface LastSnapshot {
  /** The last log index that the snapshot covers. */
  readonly index: number;
  /**
   * The size of the state machine's data, in bytes; `null` for a snapshot from another node or from before a restart.
   */
  readonly bytes: number | null;
  /** When the snapshot became durable, on the node's clock. */
  readonly at: number;
}

/** The failure of a node's last attempt to take a snapshot. */
export interface SnapshotFailure {
  /** The error of the state machine or the journal. */
  readonly error: unknown;
  /** When the attempt failed, on the node's clock. */
  readonly at: number;
}

/** The snapshots that a node of a replicated log takes of its own state machine, one at a time. */
export class SnapshotTaking {
  /** The last snapshot that this node took or received since it started; `null` for none. */
  last: LastSnapshot | null = null;
  /** Why the last attempt failed; `null` if it succeeded, or if another node's snapshot was installed since. */
  failure: SnapshotFailure | null = null;
  readonly #options: SnapshotTakingOptions;
  /** The result of the snapshot in progress, from its request until it is durable. */
  #pending: PromiseWithResolvers<number> | null = null;
  /** The result of a snapshot that callers have asked for, while it waits for an outpaced member. */
  #postponed: Promise<number> | null = null;
  /** The data of the snapshot in progress, once the state machine's `snapshot` was called. */
  #snapshot: LocalSnapshot | null = null;
  #isInstalling = false;
  /** The bytes of commands applied since the last snapshot began. */
  #bytesSinceSnapshot = 0;
  /** The index of the last snapshot stored since the node started. The machine's `snapshotIndex` lags behind it. */
  #durableIndex = 0;
  /**
   * The applied index at the last snapshot attempt. The next snapshot is scheduled from here even if the attempt
   * failed, so that failures are not retried at once.
   */
  #lastAttemptIndex = 0;
  /** The average size of the entries before the last snapshot, in bytes. */
  #avgEntryBytes = 0;
  /** The index below which the journal had asked for compaction when the last snapshot began; 0 if it had not asked. */
  #requestedKeepFrom = 0;
  /** Multiplies the stall timeout. It doubles after each stall, since the state machine may only be slow. */
  #stallFactor = 1;

  constructor(options: SnapshotTakingOptions) {
    this.#options = options;
  }

  /** Takes a snapshot, or joins the one that is being taken; resolves with its index. */
  take(): Promise<number> {
    return (this.#pending ?? this.#schedule()).promise;
  }

  /**
   * Like `take`, but waits while the snapshot would set back a member that earlier snapshots have outpaced. Snapshots
   * on a timer would otherwise starve it. `pause` waits between two checks, and rejects once the node has closed.
   *
   * @internal
   */
  takeForCaller(pause: () => Promise<void>): Promise<number> {
    return this.#wouldStarve() ? (this.#postponed ??= this.#takeLater(pause)) : this.take();
  }

  async #takeLater(pause: () => Promise<void>): Promise<number> {
    do await pause();
    while (this.#wouldStarve());
    this.#postponed = null;
    return this.take();
  }

  #wouldStarve(): boolean {
    const isNew = this.#pending === null && this.#options.appliedIndex() > this.#latestIndex();
    return isNew && !this.#isOverdue() && this.#wouldSetBack('outpaced');
  }

  /** Reports the size of newly applied commands, in bytes, and takes a snapshot if one is due. */
  applied(bytes: number): void {
    this.#bytesSinceSnapshot += bytes;
    if (this.#pending === null && this.#isDue()) this.#schedule();
    // Throttle the snapshot in progress, but only until the log is halfway to the next snapshot. From then on it runs
    // at full speed, so that the log stays within its limits.
    else if (this.#snapshot !== null && !this.#hasReachedThreshold(0.5)) this.#snapshot.pacer.markBusy();
  }

  /** Whether the entries or bytes since the last snapshot have reached a share of their thresholds. */
  #hasReachedThreshold(share: number): boolean {
    const { snapshotEveryEntries, snapshotEveryBytes } = this.#options;
    return (
      reachesLimit(this.#entriesSince(), share * snapshotEveryEntries) ||
      reachesLimit(this.#bytesSinceSnapshot, share * snapshotEveryBytes)
    );
  }

  /** Whether the log has reached this member's staggered snapshot threshold; see `MAX_STAGGER`. */
  #isLogLong(): boolean {
    if (!this.#hasReachedThreshold(1 - MAX_STAGGER)) return false;
    const isLarge = this.#entriesSince() >= MIN_STAGGERED_ENTRIES || this.#bytesSinceSnapshot >= MIN_STAGGERED_BYTES;
    return this.#hasReachedThreshold(isLarge ? 1 - MAX_STAGGER * (this.#options.memberRank?.() ?? 0) : 1);
  }

  /**
   * Whether a snapshot is due. A new snapshot restarts any transfer to another member, and may drop the entries that
   * the member needs afterwards. The snapshot is therefore postponed for that member, until the log reaches its limit.
   */
  #isDue(): boolean {
    if (this.#entriesSince() === 0) return false;
    if (!(this.#isLogLong() || this.#wantedKeepFrom() > this.#requestedKeepFrom)) return false;
    if (!hasSnapshots(this.#options.stateMachine)) return false;
    return this.#isOverdue() || !(this.#options.isSending() || this.#wouldSetBack('all'));
  }

  /** Whether the log has grown so much that a snapshot waits for no member. */
  #isOverdue(): boolean {
    const { snapshotEveryEntries, snapshotEveryBytes, maxTrailingEntries } = this.#options;
    return (
      this.#entriesSince() >= snapshotEveryEntries + maxTrailingEntries ||
      reachesLimit(this.#bytesSinceSnapshot, 2 * snapshotEveryBytes)
    );
  }

  /** Whether a snapshot that began now would drop data that these members need. Low disk space comes first. */
  #wouldSetBack(members: 'all' | 'outpaced'): boolean {
    const { oldestNeeded, isDiskLow, maxTrailingEntries } = this.#options;
    const needed = oldestNeeded?.(members) ?? Infinity;
    if (needed === Infinity || isDiskLow?.() === true) return false;
    const limit = Math.min(maxTrailingEntries, this.#entriesInByteLimit(this.#currentEntryBytes()));
    return needed === 0 || firstWithin(this.#options.appliedIndex(), limit, this.#wantedKeepFrom(), needed) > needed;
  }

  /** The average size of the entries since the last snapshot, or of those before it if there are none, in bytes. */
  #currentEntryBytes(): number {
    const entries = this.#entriesSince();
    return entries > 0 ? this.#bytesSinceSnapshot / entries : this.#avgEntryBytes;
  }

  /** How many entries of this size fit into `snapshotEveryBytes`. */
  #entriesInByteLimit(entryBytes: number): number {
    const { snapshotEveryBytes } = this.#options;
    return snapshotEveryBytes === 0 ? Infinity : Math.ceil(snapshotEveryBytes / entryBytes);
  }

  /** The index below which a shared journal wants entries dropped; 0 for none, or if automatic snapshots are off. */
  #wantedKeepFrom(): number {
    const { journal, group, snapshotEveryEntries, snapshotEveryBytes } = this.#options;
    if (snapshotEveryEntries === 0 && snapshotEveryBytes === 0) return 0;
    return journal.wantedCheckpoint?.(group)?.keepFrom ?? 0;
  }

  /** How many entries were applied since a snapshot was begun. */
  #entriesSince(): number {
    return this.#options.appliedIndex() - Math.max(this.#lastAttemptIndex, this.#latestIndex());
  }

  #latestIndex(): number {
    return Math.max(this.#durableIndex, this.#options.snapshotIndex());
  }

  #schedule(): PromiseWithResolvers<number> {
    const pending = Promise.withResolvers<number>();
    pending.promise.catch(() => {}); // an automatic snapshot has no caller
    this.#pending = pending;
    this.#run(() => (this.#pending === pending && !this.#isInstalling ? this.#begin() : undefined));
    return pending;
  }

  /** Runs a job that may be async, although the public type of `run` declares a `void` job. */
  #run(job: () => unknown): void {
    this.#options.run(job);
  }

  /** Asks the state machine for its snapshot. Returns a promise if applying must pause. */
  #begin(): void | Promise<void> {
    const { stateMachine, clock, callTimeoutMs = 0 } = this.#options;
    const index = this.#options.appliedIndex();
    if (index <= this.#latestIndex()) return this.#settle(this.#latestIndex());
    this.#avgEntryBytes = this.#currentEntryBytes();
    this.#requestedKeepFrom = this.#wantedKeepFrom();
    this.#lastAttemptIndex = index;
    this.#bytesSinceSnapshot = 0;
    try {
      this.#snapshot = new LocalSnapshot(index, takeSnapshot(stateMachine), {
        clock,
        stalledMs: this.#stallFactor * Math.max(MIN_STALLED_MS, callTimeoutMs / 2),
        hasBacklog: () => this.#options.hasBacklog?.() ?? true,
        warner: this.#options.reporter,
      });
    } catch (error) {
      return this.#handleFailure(error);
    }
    const copied = stateMachine.snapshotIsFrozen === true ? undefined : this.#copy(this.#snapshot);
    this.#options.submit(index);
    return copied;
  }

  async #copy(snapshot: LocalSnapshot): Promise<void> {
    try {
      await snapshot.copy();
    } catch (error) {
      if (this.#snapshot === snapshot) this.#handleFailure(error);
    }
  }

  /**
   * The first log index to keep with the snapshot at `index`; at least `firstIndex`. Keeps about `snapshotEveryBytes`
   * of entries at most, so that large entries do not fill the disk, and none that the journal wants dropped.
   */
  firstToKeep(index: number, firstIndex: number): number {
    if (this.#options.isDiskLow?.() === true) return index + 1;
    return firstWithin(index, this.#entriesInByteLimit(this.#avgEntryBytes), this.#requestedKeepFrom, firstIndex);
  }

  /** Stores the snapshot that was taken, unless another was installed first. Calls `stored` once it is durable. */
  store({ index, header, keepFrom, carry }: StoredSnapshot, stored: (snapshot: LastSnapshot) => void): void {
    const snapshot = this.#snapshot;
    if (snapshot?.index !== index) return; // the machine answers for a snapshot that was dropped
    const { journal, group, clock } = this.#options;
    const activeCheckpoint = pendingCheckpoint(journal, group);
    // Another checkpoint is being written. Submit this snapshot again afterwards, since the records in `carry` may have
    // changed by then. Skip that if the snapshot was dropped: the machine remembers one request only, and would forget
    // the next snapshot's request.
    if (activeCheckpoint !== undefined)
      return void activeCheckpoint.then(() => this.#snapshot === snapshot && this.#options.submit(index));
    checkpoint(journal, group, snapshot.chunksWithHeader(header), { keepFrom, carry }).then(
      () => {
        if (this.#options.isOver()) return;
        this.last = { index, bytes: snapshot.bytes, at: clock.now() };
        this.#settle(index);
        stored(this.last);
      },
      (error: unknown) => {
        if (this.#snapshot === snapshot) this.#handleFailure(error);
        this.checkJournal();
      },
    );
  }

  /**
   * Handles a failed snapshot. The log is kept and the node keeps running. The next snapshot is due at the usual time.
   */
  #handleFailure(error: unknown): void {
    if (this.#snapshot?.hasStalled === true) this.#stallFactor = Math.min(2 * this.#stallFactor, MAX_STALL_FACTOR);
    this.#drop();
    this.#pending?.reject(error);
    this.#pending = null;
    if (this.#options.isOver()) return;
    this.failure = { error, at: this.#options.clock.now() };
    this.#options.failed?.(error);
  }

  /** Tests the journal with an empty append after a failed checkpoint, and stops the node if the append fails. */
  checkJournal(): void {
    if (this.#options.isOver()) return;
    this.#options.journal.append([]).catch((error: unknown) => this.#options.fail(error));
  }

  /**
   * Restores the state machine from another node's snapshot, which the journal has stored, and then calls `restored`.
   *
   * @internal
   */
  install(index: number, restored: () => void): void {
    const { journal, group, stateMachine } = this.#options;
    this.#isInstalling = true;
    // Abandon any local snapshot first, to avoid a deadlock. Its copy job may be blocked on a full buffer, which the
    // journal would drain only after this install, and the install is queued behind that job.
    this.#drop();
    this.#run(async () => {
      const { rest } = await openSnapshot(checkpointChunks(journal, group));
      await restoreFrom(stateMachine, rest);
      this.#isInstalling = false;
      if (this.#options.isOver()) return;
      this.installed(index);
      restored();
    });
  }

  /** Reports that another node's snapshot was not stored. @internal */
  installFailed(): void {
    this.#snapshot?.markInstallBlocked();
    this.checkJournal();
  }

  /** Reports that another node's snapshot was installed. A snapshot in progress is abandoned, since it is older. */
  installed(index: number): void {
    this.last = { index, bytes: null, at: this.#options.clock.now() };
    this.#bytesSinceSnapshot = 0;
    this.#settle(index);
  }

  #settle(index: number): void {
    this.#drop();
    this.#durableIndex = index;
    this.failure = null;
    this.#pending?.resolve(index);
    this.#pending = null;
  }

  /** Abandons the snapshot in progress when the node stops, even while waiting for data from the state machine. */
  close(reason: unknown): void {
    this.#drop();
    this.#pending?.reject(reason);
  }

  #drop(): void {
    this.#snapshot?.close();
    this.#snapshot = null;
  }
}

/**
 * The first index that a snapshot at `index` keeps for a member that needs the log from `needed` on. Keeps at most
 * `maxTrailingEntries`, and none below `keepFrom`.
 */
function firstWithin(index: number, maxTrailingEntries: number, keepFrom: number, needed: number): number {
  return firstToKeep(index, { trailingEntries: 0, maxTrailingEntries }, Math.min(keepFrom, index + 1), [needed]);
}

/** Whether `count` has reached `limit`. A limit of 0 means no limit. */
function reachesLimit(count: number, limit: number): boolean {
  return limit > 0 && count >= limit;
}
