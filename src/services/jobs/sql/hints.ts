import type { Clock } from '../../../base/core/clock.js';
import { sql, textOrNull } from '../../../io/sql/template.js';
import type { Session } from './session.js';
import { READY } from './tables.js';

/** How many claims pass between two surveys, while no old snapshot is known. */
const SURVEY_CLAIMS = 100;

/** How long claims go by a floor. What they overlook starts at most this much later. */
export const FLOOR_MS = 250;

/** How far the floor is below the oldest ready job, for adds that have not committed yet. */
const SLACK_MS = 100;

/** A snapshot is old once so many transactions have written after it. */
const OLD_AGE = 100;

interface Survey {
  /** Identifies the oldest snapshot of the database, if that is old. */
  readonly snapshot: string | null;
  /** Since when the oldest ready job has been ready; the present if there is none. */
  readonly readySince: number;
}

/**
 * What one process has learned of a queue in PostgreSQL, to make its claims cheaper.
 *
 * While an old snapshot is open, as during `pg_dump`, the index keeps an entry for each job that has passed, and a claim
 * would visit all their rows. Then most claims get a floor: a time before which no job is ready.
 */
export class Hints {
  /** Whether a recent claim met a key. */
  hasKeys = false;
  readonly #clock: Clock;
  #claims = 0;
  #snapshot: string | null = null;
  #floor: { readonly moment: number; readonly until: number } | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The floor for the next claim, or `undefined` if that claim must see everything. */
  async nextFloor(takeSurvey: () => Promise<Survey | undefined>): Promise<number | undefined> {
    if (this.#floor !== undefined && this.#clock.now() < this.#floor.until) return this.#floor.moment;
    if (this.#floor === undefined && ++this.#claims % SURVEY_CLAIMS !== 0) return undefined;
    const { snapshot = null, readySince = 0 } = (await takeSurvey()) ?? {};
    const isHeld = snapshot !== null && snapshot === this.#snapshot;
    this.#floor = isHeld ? { moment: readySince - SLACK_MS, until: this.#clock.now() + FLOOR_MS } : undefined;
    this.#snapshot = snapshot;
    this.hasKeys = false;
    return undefined;
  }
}

export async function survey(session: Session, queue: string): Promise<Survey> {
  const firstOfTier = session.first(1, session.inStage(sql`tier, moment`, queue, READY, sql`AND tier > tiers.tier`));
  const [row] = await session.run`WITH RECURSIVE tiers (tier, moment) AS (
      SELECT -32768, ${session.now} UNION ALL SELECT head.* FROM tiers, LATERAL (${firstOfTier}) head)
    SELECT min(moment) AS since, (
      SELECT oldest::text FROM pg_stat_activity, unnest(ARRAY[backend_xmin, backend_xid]) oldest
      WHERE usesysid IS NOT NULL AND age(oldest) > ${OLD_AGE} ORDER BY age(oldest) DESC LIMIT 1) AS snapshot FROM tiers`;
  return { snapshot: textOrNull(row!['snapshot']), readySince: Number(row!['since']) };
}
