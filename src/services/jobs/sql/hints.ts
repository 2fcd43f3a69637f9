/**
 * Keeps PostgreSQL claims fast while a long-lived snapshot prevents vacuuming. For a ready job, the column `tier` is
 * its negated priority, and `moment` is the time at which it became ready.
 */
import type { Clock } from '../../../core/clock.ts';
import { sql, textOrNull } from '../../../engines/sql/template.ts';
import type { JobSession } from './session.ts';
import { READY } from './tables.ts';

/** How often to check for a long-lived MVCC snapshot, in claims, while none has been detected. */
const CLAIMS_PER_PROBE = 100;

/**
 * How long a floor (a lower bound on the ready times that a claim scans) stays in use. A job below the floor starts at
 * most this much later.
 */
export const FLOOR_MS = 250;

/**
 * A safety margin by which the scan's lower bound precedes the oldest ready job, so that it also covers inserts that
 * have not committed yet.
 */
const SLACK_MS = 100;

/** A snapshot counts as old once this many transactions have written after it. */
const OLD_SNAPSHOT_AGE = 100;

interface SnapshotProbe {
  /** Identifies the oldest snapshot of the database, if that is old. */
  readonly snapshot: string | null;
  /** When the oldest ready job became ready; the current time if there is none. */
  readonly readySince: number;
}

/**
 * Per-process observations about a PostgreSQL queue that make claims cheaper.
 *
 * While an old snapshot is open, as during `pg_dump`, the index keeps a dead entry for every processed job, and a claim
 * would visit them all. Most claims then use a floor: a lower bound on the time at which a job became ready.
 */
export class ClaimHints {
  /** Whether a recent claim found a keyed job. */
  hasKeys = false;
  readonly #clock: Clock;
  #claims = 0;
  #snapshot: string | null = null;
  #floor: { readonly moment: number; readonly until: number } | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Returns the earliest ready time that the next claim needs to scan from, or `undefined` if it must scan the whole
   * index range.
   */
  async nextFloor(probe: () => Promise<SnapshotProbe | undefined>): Promise<number | undefined> {
    if (this.#floor !== undefined && this.#clock.now() < this.#floor.until) return this.#floor.moment;
    if (this.#floor === undefined && ++this.#claims % CLAIMS_PER_PROBE !== 0) return undefined;
    const { snapshot = null, readySince = 0 } = (await probe()) ?? {};
    const isStillOpen = snapshot !== null && snapshot === this.#snapshot;
    this.#floor = isStillOpen ? { moment: readySince - SLACK_MS, until: this.#clock.now() + FLOOR_MS } : undefined;
    this.#snapshot = snapshot;
    this.hasKeys = false;
    return undefined;
  }
}

/** Looks for a long-lived MVCC snapshot in the database, and finds when the queue's oldest ready job became ready. */
export async function probeSnapshot(session: JobSession, queue: string): Promise<SnapshotProbe> {
  // The recursive query visits the first ready job of each priority. It starts at -32768, which is below every `tier`.
  const firstOfTier = session.first(
    1,
    session.selectByStage(sql`tier, moment`, queue, READY, sql`AND tier > tiers.tier`),
  );
  const [row] = await session.run`WITH RECURSIVE tiers (tier, moment) AS (
      SELECT -32768, ${session.now} UNION ALL SELECT head.* FROM tiers, LATERAL (${firstOfTier}) head)
    SELECT min(moment) AS since, (
      SELECT oldest::text FROM pg_stat_activity, unnest(ARRAY[backend_xmin, backend_xid]) oldest
      WHERE usesysid IS NOT NULL AND age(oldest) > ${OLD_SNAPSHOT_AGE} ORDER BY age(oldest) DESC LIMIT 1) AS snapshot FROM tiers`;
  return { snapshot: textOrNull(row!['snapshot']), readySince: Number(row!['since']) };
}
