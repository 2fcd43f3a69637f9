/**
 * Commits a consumer's offset for one partition to the stream engine. A consumer "with a database" keeps its
 * authoritative position in the user's database, and the engine's offset only mirrors it.
 */
import { KeyedMutex } from '../../../core/waiting/index.ts';
import type { Assignment } from '../engine.ts';
import type { Fingerprint } from '../truncation-check.ts';
import type { StuckRecord } from './group.ts';

/** A half-open range of offsets: `[from, to)`. */
export type OffsetRange = readonly [number, number];

/**
 * The metadata that is committed with a position, for the partition's next owner. It is stored as JSON in
 * `Assignment.note`.
 */
export interface CommitMetadata {
  /** With a database: the database's position at the last commit. A seek does not change it. */
  at?: number | undefined;
  /** With a database: the id of the last seek that was applied. */
  seek?: string | undefined;
  /** With a database: the offset ranges that seeks have skipped. */
  skips?: readonly OffsetRange[] | undefined;
  /** Without a database: the record before the position, and the id of the last seek at that time. */
  last?: (Fingerprint & { readonly seek?: string | undefined }) | undefined;
  /** How many consecutive owners started on a backlog and then crashed. */
  crashes?: number | undefined;
  /** For each offset, how many owners crashed while handling that record in isolation. */
  strikes?: Readonly<Record<number, number>> | undefined;
  /** The record that keeps failing, the stack of its error, and the id of the last seek at that time. */
  stuck?:
    | { readonly record: StuckRecord; readonly stack?: string | undefined; readonly seek: string | undefined }
    | undefined;
}

type FingerprintBefore = (offset: number) => Fingerprint | undefined;

/** Commits a partition's position together with its metadata, one commit at a time. */
export class OffsetCommitter {
  /** The mutable metadata. The next commit stores any changes. */
  readonly metadata: CommitMetadata;
  /** The record before the assignment's offset, if an earlier owner recorded it. */
  readonly last: Fingerprint | undefined;
  readonly #fingerprintBefore: FingerprintBefore | undefined;
  readonly #assignment: Assignment;
  readonly #usesDatabase: boolean;
  readonly #commits = new KeyedMutex<null>('commits of a partition');
  /** The records after the committed offset that have already finished, out of order. */
  #finishedAhead: Assignment['passed'];
  #storedJson: string | undefined;

  /**
   * @param usesDatabase - whether the authoritative position is in a database
   * @param lastBefore - if given, each commit includes the fingerprint of the record before the position
   */
  constructor(assignment: Assignment, usesDatabase: boolean, lastBefore?: FingerprintBefore) {
    const metadata = JSON.parse(assignment.note ?? '{}') as CommitMetadata;
    this.metadata = usesDatabase
      ? metadata
      : { crashes: metadata.crashes, strikes: metadata.strikes, stuck: metadata.stuck };
    this.last = metadata.last?.seek === assignment.seek?.id ? metadata.last : undefined;
    this.#fingerprintBefore = lastBefore;
    this.#assignment = assignment;
    this.#usesDatabase = usesDatabase;
    this.#finishedAhead = assignment.passed;
    this.#storedJson = assignment.note;
  }

  commit(offset: number, finishedAhead: Assignment['passed']): Promise<void> {
    const text = this.#serialize(offset);
    this.#finishedAhead = finishedAhead;
    this.#storedJson = text;
    return this.#commits.run(null, undefined, () =>
      this.#assignment.commit(offset, this.#usesDatabase, finishedAhead, text),
    );
  }

  /** Commits if the metadata has changed. */
  async save(offset: number): Promise<void> {
    if (this.#serialize(offset) !== this.#storedJson) await this.commit(offset, this.#finishedAhead);
  }

  #serialize(offset: number): string | undefined {
    const before = this.#usesDatabase ? undefined : this.#fingerprintBefore?.(offset);
    const last = before && { ...before, seek: this.#assignment.seek?.id };
    const text = JSON.stringify({ ...this.metadata, last, at: this.#usesDatabase ? offset : undefined });
    return text === '{}' ? undefined : text;
  }
}
