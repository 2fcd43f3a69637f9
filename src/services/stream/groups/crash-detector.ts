import { QuorateError } from '../../../base/core/errors.js';
import { deferred, unlessAborted, waitAtMost } from '../../../base/waiting/index.js';
import type { RecordPage } from '../engine.js';
import type { StreamLink } from '../log.js';
import type { CommitMetadata } from './offset-committer.js';

/**
 * The crashes needed to raise suspicion. A single crash proves little, since the process may have been killed for
 * another reason.
 */
const MIN_CRASHES = 2;
/** A run that still advances after this many milliseconds is considered to have survived its backlog. */
const SURVIVED_MS = 1000;
/** How long a run searches for the cause of crashes, and how long one attempt may block the other attempts. */
const SEARCH_MS = 30_000;
/** Bounds the size of the commit metadata. */
const MAX_SUSPECTS = 16;

/**
 * The tail of the queue that serializes suspect attempts. All groups share it, or one group's crash would be blamed on
 * another.
 */
const attemptQueues = new WeakMap<StreamLink, Promise<unknown>>();

/**
 * Detects a poison record, which crashes the process that handles it. A run is one owner's work on a partition. A run
 * that starts on a backlog records itself as crashed until it has survived. After repeated crashes, attempts run one at
 * a time, and each is recorded before it starts.
 */
export class CrashDetector {
  readonly #link: StreamLink;
  readonly #metadata: CommitMetadata;
  readonly #save: () => Promise<void>;
  readonly #startedAt: number;
  /** The suspects whose crashes this run has reported. */
  readonly #blamed = new Set<number>();
  #offset: number | undefined;
  #backlog: { readonly end: number; readonly survivedAt: number } | undefined;

  /** @param save - commits the metadata */
  constructor(link: StreamLink, metadata: CommitMetadata, save: () => Promise<void>) {
    this.#link = link;
    this.#metadata = metadata;
    this.#save = save;
    this.#startedAt = link.clock.wall();
  }

  /** Call it before the records of a page are handled. */
  async begin({ records: [first], end }: RecordPage): Promise<void> {
    if (this.#backlog !== undefined || first === undefined) return;
    // No earlier owner has seen a record that is newer than this run.
    const isOld = first.time < this.#startedAt;
    this.#metadata.crashes = isOld ? (this.#metadata.crashes ?? 0) + 1 : undefined;
    if (isOld) await this.#save();
    this.#backlog = { end, survivedAt: this.#link.clock.now() + (this.#isSearching ? SEARCH_MS : SURVIVED_MS) };
  }

  /** Records that all records before `offset` are done. */
  advance(offset: number): void {
    const backlog = this.#backlog;
    // Other keys may finish while the oldest record is about to crash the process. A search ends on time regardless.
    const canSurvive = offset !== this.#offset || this.#isSearching;
    this.#offset = offset;
    if (
      backlog !== undefined &&
      (offset >= backlog.end || (canSurvive && this.#link.clock.now() >= backlog.survivedAt))
    )
      this.markSurvived();
    if (this.#metadata.strikes !== undefined) this.#keepStrikes((at) => at >= offset);
  }

  /** Resets the crash count, since this run has not crashed. */
  markSurvived(): void {
    this.#metadata.crashes = undefined;
  }

  /** Whether the attempts of a record must go through {@link watch}. */
  isSuspect(offset: number): boolean {
    return this.#isSearching || this.#strikesOf(offset) > 0;
  }

  /** Returns the failure to report for a record that crashed earlier owners, at most once per record and run. */
  blame(offset: number): { readonly attempts: number; readonly error: Error } | undefined {
    if (this.#strikesOf(offset) < MIN_CRASHES || this.#blamed.has(offset)) return undefined;
    this.#blamed.add(offset);
    const attempts = MIN_CRASHES + this.#strikesOf(offset);
    const problem = `${attempts} consumers crashed or lost their lease while they handled this record`;
    const remedy = 'check whether the handler exits, runs out of memory or blocks the event loop';
    return { attempts, error: new QuorateError('not-held', `${problem}; ${remedy}`) };
  }

  /**
   * Runs an attempt in isolation. A strike (a crash counted against the record) is committed first and removed
   * afterwards, so it remains only if the process dies.
   */
  async watch<Result>(offset: number, releasing: AbortSignal, attempt: () => Promise<Result>): Promise<Result> {
    const link = this.#link;
    const ended = deferred();
    const previous = attemptQueues.get(link) ?? Promise.resolve();
    attemptQueues.set(
      link,
      previous.then(() => waitAtMost({ clock: link.clock, timeoutMs: SEARCH_MS }, ended.promise)),
    );
    await unlessAborted(previous, releasing).catch(() => null); // the attempt handles the release itself
    try {
      this.#metadata.strikes = { ...this.#metadata.strikes, [offset]: this.#strikesOf(offset) + 1 };
      await this.#save();
      return await attempt();
    } finally {
      this.#keepStrikes((at) => at !== offset);
      await this.#save().finally(ended.resolve);
    }
  }

  /** Whether this run is searching for a poison record. The crash count includes this run. */
  get #isSearching(): boolean {
    return (this.#metadata.crashes ?? 0) > MIN_CRASHES;
  }

  #strikesOf(offset: number): number {
    return this.#metadata.strikes?.[offset] ?? 0;
  }

  #keepStrikes(predicate: (offset: number) => boolean): void {
    const kept = Object.entries(this.#metadata.strikes ?? {}).filter(([offset]) => predicate(Number(offset)));
    this.#metadata.strikes = kept.length === 0 ? undefined : Object.fromEntries(kept.slice(0, MAX_SUSPECTS));
  }
}
