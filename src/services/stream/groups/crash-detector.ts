/** Detects a poison record: one that crashes the consumer process that handles it. */
import { QuorateError } from '../../../core/errors.ts';
import { unlessAborted, waitAtMost } from '../../../core/waiting/index.ts';
import type { RecordPage } from '../engine.ts';
import type { StreamLink } from '../link.ts';
import type { CommitMetadata } from './offset-committer.ts';

/**
 * How many crashes it takes to suspect a poison record. A single crash proves little, since the process may have been
 * killed for another reason.
 */
const MIN_CRASHES = 2;
/**
 * A consumer that still makes progress this many milliseconds after starting on a backlog is considered healthy, and
 * the crash count is reset.
 */
const SURVIVED_MS = 1000;
/**
 * How long records are handled one at a time to find a poison record. Also the longest that one such attempt may block
 * the others.
 */
const SEARCH_MS = 30_000;
/** The maximum number of records with a stored crash count. It bounds the size of the commit metadata. */
const MAX_SUSPECTS = 16;

/** Removes the crash counts from a commit's note, for an engine that knows that its author has not crashed. */
export function withoutCrashes(note: string | undefined): string | undefined {
  if (note === undefined || !/^\{.*"(crashes|strikes)":/.test(note)) return note;
  return JSON.stringify({ ...(JSON.parse(note) as CommitMetadata), crashes: undefined, strikes: undefined });
}

/**
 * A crashed process cannot report its crash. So each run (one consumer's ownership of a partition) that starts on a
 * backlog increments a stored crash count in advance, and clears it after making progress. After repeated crashes,
 * records are handled one at a time. Before each attempt a strike is stored against the record's offset, so that the
 * next owner can identify the culprit.
 */
export class CrashDetector {
  readonly #link: StreamLink;
  readonly #metadata: CommitMetadata;
  readonly #save: () => Promise<void>;
  readonly #startedAt: number;
  /** The suspects whose crashes this run has reported. */
  readonly #reportedOffsets = new Set<number>();
  #offset: number | undefined;
  #backlog: { readonly end: number; readonly survivedAt: number } | undefined;

  /** @param save - commits the metadata */
  constructor(link: StreamLink, metadata: CommitMetadata, save: () => Promise<void>) {
    this.#link = link;
    this.#metadata = metadata;
    this.#save = save;
    this.#startedAt = link.clock.wall();
  }

  /**
   * Increments the stored crash count in advance, if this run starts on a backlog. Call it before handling each page;
   * only the first non-empty page has an effect.
   */
  async begin({ records: [first], end }: RecordPage): Promise<void> {
    if (this.#backlog !== undefined || first === undefined) return;
    // A record that was appended after this run began cannot have crashed an earlier owner.
    const isOld = first.time < this.#startedAt;
    this.#metadata.crashes = isOld ? (this.#metadata.crashes ?? 0) + 1 : undefined;
    if (isOld) await this.#save();
    this.#backlog = { end, survivedAt: this.#link.clock.now() + (this.#isSearching ? SEARCH_MS : SURVIVED_MS) };
  }

  /** Records that all records before `offset` are done. */
  advance(offset: number): void {
    const backlog = this.#backlog;
    // Only an advancing offset proves health: other keys may finish while the oldest record is about to crash the
    // process. A search for a poison record ends at its deadline either way.
    const mayResetCount = offset !== this.#offset || this.#isSearching;
    this.#offset = offset;
    if (
      backlog !== undefined &&
      (offset >= backlog.end || (mayResetCount && this.#link.clock.now() >= backlog.survivedAt))
    )
      this.markSurvived();
    if (this.#metadata.strikes !== undefined) this.#keepStrikes((suspectOffset) => suspectOffset >= offset);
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
  takeCrashFailure(offset: number): { readonly attempts: number; readonly error: Error } | undefined {
    if (this.#strikesOf(offset) < MIN_CRASHES || this.#reportedOffsets.has(offset)) return undefined;
    this.#reportedOffsets.add(offset);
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
    const ended = Promise.withResolvers<void>();
    const previous = link.lastSuspectAttempt;
    link.lastSuspectAttempt = previous.then(() =>
      waitAtMost({ clock: link.clock, timeoutMs: SEARCH_MS }, ended.promise),
    );
    await unlessAborted(previous, releasing).catch(() => null); // the attempt handles the release itself
    try {
      this.#metadata.strikes = { ...this.#metadata.strikes, [offset]: this.#strikesOf(offset) + 1 };
      await this.#save();
      return await attempt();
    } finally {
      this.#keepStrikes((suspectOffset) => suspectOffset !== offset);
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
