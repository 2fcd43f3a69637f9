/** The guarantees and features of an engine. */
export interface JobCapabilities {
  /** Whether `watch` reports changes by other processes. Otherwise workers poll. */
  readonly wakes: boolean;
  /** Whether `add` accepts the option `query`, which adds jobs inside the caller's transaction. */
  readonly transactions: boolean;
  /** Whether the limit `maxJobs` is kept exactly, even when several processes add at once. */
  readonly exactMaxJobs: boolean;
  /**
   * Whether tokens keep increasing per key, even after all earlier jobs of the key were removed.
   *
   * @defaultValue false
   */
  readonly keyTokens?: boolean;
  /**
   * Whether the engine follows these rules, which override those of its methods:
   *
   * - `retry` keeps a future `runAt` if the job's `attempts` are 0.
   * - `retry` of a child makes its parent wait for it again, unless the parent runs, is done, or holds a key between
   *   attempts. Unstarted ancestors with the child's queue and key move behind it.
   * - `claim` restarts a job only while fewer than `keyConcurrency` jobs of its key have an unexpired lease.
   * - In `upsert`, a job is never used for deduplication if it was ever claimed, or if its `meta` contains
   *   `"hasOwnId":true`.
   *
   * @defaultValue false
   */
  readonly roundTrips?: boolean;
  /** Whether `upsert` applies `maxDelayMs`. @defaultValue false */
  readonly maxDelay?: boolean;
  /** Whether `add` stores a job's `history`. Either all jobs of a call have one, or none. @internal */
  readonly takesHistory?: boolean;
}
