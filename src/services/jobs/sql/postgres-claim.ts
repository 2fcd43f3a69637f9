/**
 * Runs a claim without limits as a single PostgreSQL statement. Rare cases fall back to the transaction in `claim.ts`.
 *
 * In the schema (`tables.ts`), `line` is a job's `queue/key`, `standing` is its position within that key, and `tier` (a
 * rank) and `moment` (a timestamp) order the jobs in a stage. The table `notes` holds wake-up rows, which name keys
 * whose next job may be unblocked.
 */
import type { Row } from '../../../engines/sql/query.ts';
import { NOTHING, type Locking } from '../../../engines/sql/session.ts';
import { raw, sql, textOf, type Sql } from '../../../engines/sql/template.ts';
import { MAX_RESPONSE_BYTES, MAX_BATCH, type Claim, type Claimed, type Settlement } from '../engine.ts';
import { LOCKED_RETRY_MS, receiptKeyOf } from './claim.ts';
import { PlanCache, opaqueParam } from './plans.ts';
import { settleCtes } from './postgres.ts';
import { bytesOf } from './rows.ts';
import type { JobSession } from './session.ts';
import { DELAYED, HELD, LATER, NEXT, PARENT, READY, RUNNING, STARTED, THROTTLED } from './tables.ts';
import { claimedJobOf, nextToken, SERVER_ID } from './tokens.ts';
import { selectWakeups } from './wakeups.ts';

/**
 * How long a worker waits while another claim is processing the wake-up rows. That claim wakes it sooner, unless it
 * fails.
 */
const WAKEUP_WAIT_MS = 1000;

/**
 * The largest response that fits into the socket buffers. With a larger one, the server would block on sending to a
 * frozen client, and keep the queue lock because the statement cannot commit.
 */
const BUFFERED_BYTES = 128 * 1024;
/** The response overhead per job, excluding its payloads. */
const ROW_BYTES = 400;

/** Claims of up to this many jobs share one plan, and all larger claims share another. */
const FEW_JOBS = 100;

interface ClaimRequest {
  readonly queue: string;
  readonly claim: Claim;
  /** Settlements to apply first. The claim is made only if all are accepted, and none frees a key. */
  readonly settlements: readonly Settlement[];
  /** Whether to handle keys too. Such a statement takes much longer to plan and to start. */
  readonly withKeys: boolean;
  /**
   * The id of the server whose fencing token sequence this process has raised. If another server answers, as after a
   * failover, a claim with keys falls back to a transaction.
   */
  readonly serverId?: string | undefined;
  /** If given, the claim ignores delays, leases, and jobs that were ready before this time. */
  readonly floor: number | undefined;
}

/** The answer to a claim, and whether it has left work that other workers may not know of. */
export interface ClaimOutcome {
  readonly claimed: Claimed;
  readonly leavesWork: boolean;
}

/** Returns the paths of the settled jobs, and either the claim's result or the fallback that it needs. */
export async function claimInPostgres(
  session: JobSession,
  request: ClaimRequest,
  plans = new PlanCache(),
): Promise<{ readonly settled: readonly string[]; readonly served: ClaimOutcome | Fallback }> {
  const { claim, queue, settlements, withKeys } = request;
  const hasSettlements = settlements.length > 0;
  const ready = readyJobs(session, request, raw('1'));
  const keyFields = sql`'drawn', (SELECT max(seq) FROM drawn), 'hasFreed', EXISTS (SELECT FROM placed WHERE stage >= ${DELAYED}),
    'notes', CASE WHEN EXISTS (SELECT FROM heard) OR NOT EXISTS (SELECT FROM noted) THEN NULL
      WHEN EXISTS (SELECT FROM turn) OR EXISTS (SELECT FROM noted WHERE NOT is_locked) THEN 'unread' ELSE 'taken' END,`;
  const ctes = [
    ...(hasSettlements ? [settleCtes(session, queue, settlements)] : []),
    precheckCtes(session, request),
    ...(withKeys ? [wakeupCtes(session, queue)] : []),
    startCtes(session, request),
  ];
  const selection = sql`json_build_object('isOpen', is_open, 'waitMs', wait_ms, 'need', coalesce(need, (SELECT max(need) FROM picked)),
      ${hasSettlements ? raw("'settled', ARRAY(SELECT path FROM settled),") : NOTHING} ${withKeys ? keyFields : NOTHING}
      'hasMore', (SELECT count(*) FROM started) = ${opaqueParam(claim.maxJobs)}
        OR (SELECT count(*) FROM chosen WHERE was_ready) < (SELECT count(*) FROM (${ready}) waiting),
      'order', ARRAY(SELECT seq FROM picked ORDER BY tier, moment, seq),
      'rows', (SELECT json_agg(fields) FROM started))::text AS answer FROM seen`;
  const [row] = await plans.run(session, ctes, selection);
  const answer = JSON.parse(textOf(row!['answer'])) as StatementResult;
  return { settled: answer.settled ?? [], served: toClaimOutcome(answer, request) };
}

/**
 * Why the statement started no job: it must run again with support for `keys`, the settlements must be applied first
 * (`settling`), or the claim needs a `transaction`.
 */
type Fallback = 'keys' | 'settling' | 'transaction';

interface StatementResult {
  /** `false` if the queue is paused. */
  readonly isOpen: boolean;
  /** The fallback that the claim needs; `null` if the statement has served it. */
  readonly need: Fallback | null;
  /** The time until the first delay or lease ends. */
  readonly waitMs: number | null;
  /** Whether ready jobs may be left. */
  readonly hasMore: boolean;
  readonly order: readonly number[];
  readonly rows: readonly StartedFields[] | null;
  readonly settled?: readonly string[];
  /** The serial number for the fencing tokens of keyed jobs. */
  readonly drawn?: number | null;
  /** Whether the next job of a key became ready or delayed, and was not started. */
  readonly hasFreed?: boolean;
  /** Whether wake-up rows remain: `taken` if another transaction is processing them all, otherwise `unread`. */
  readonly notes?: 'unread' | 'taken' | null;
}

/** A started job as an array, since the server looks up the type of every field when it writes a record as JSON. */
const STARTED_FIELDS = raw(`ARRAY[seq::text, path, job_key, priority::text, input, meta, attempts::text, token::text,
  children::text, added_at::text, run_at::text, parent, progress, checkpoint, outcome]`);

type StartedFields = readonly (string | null)[];

/** Names the {@link STARTED_FIELDS}. */
const rowOf = (fields: StartedFields): Row => ({
  path: fields[1],
  job_key: fields[2],
  priority: fields[3],
  input: fields[4],
  meta: fields[5],
  attempts: fields[6],
  token: fields[7],
  children: fields[8],
  added_at: fields[9],
  run_at: fields[10],
  parent: fields[11],
  progress: fields[12],
  checkpoint: fields[13],
  outcome: fields[14],
  stage: RUNNING,
  finished_at: null,
});

function toClaimOutcome(answer: StatementResult, { queue, claim }: ClaimRequest): ClaimOutcome | Fallback {
  const { isOpen, need, waitMs, hasMore, hasFreed = false, notes, drawn } = answer;
  if (!isOpen) return { claimed: { jobs: [], nextInMs: null }, leavesWork: false };
  if (need !== null) return need;
  const started = new Map(answer.rows?.map((fields) => [Number(fields[0]), rowOf(fields)]));
  const jobs = answer.order
    .filter((seq) => started.has(seq))
    .map((seq) => claimedJobOf(queue, started.get(seq)!, drawn ?? 0, false));
  const hasStarted = jobs.length > 0;
  const waits = [waitMs ?? Infinity];
  if (hasStarted) waits.push(claim.ttlMs);
  if (hasFreed) waits.push(0);
  if (hasMore || notes === 'unread') waits.push(hasStarted ? 0 : LOCKED_RETRY_MS);
  if (notes === 'taken') waits.push(WAKEUP_WAIT_MS);
  const nextInMs = Math.min(...waits);
  return {
    claimed: { jobs, nextInMs: nextInMs === Infinity ? null : nextInMs },
    leavesWork: hasFreed || (hasStarted && notes === 'unread'),
  };
}

const MAY_START = raw('(SELECT is_open AND need IS NULL FROM seen)');

function readyJobs(session: JobSession, { queue, floor, claim }: ClaimRequest, columns: Sql, locking?: Locking): Sql {
  const isRecent = floor === undefined ? NOTHING : sql`AND moment >= ${opaqueParam(floor)}`;
  const ready = session.selectByStage(columns, queue, READY, sql`${isRecent} AND ${MAY_START}`);
  return session.first(claim.maxJobs <= FEW_JOBS ? FEW_JOBS : MAX_BATCH, ready, locking, opaqueParam(claim.maxJobs));
}

/**
 * The CTEs that decide whether this statement can serve the claim: `noted` reads the wake-up rows, and `seen` holds the
 * decision.
 */
function precheckCtes(session: JobSession, { queue, settlements, withKeys, floor, serverId }: ClaimRequest): Sql {
  const earliestTimeSql = (stage: number, condition?: Sql): Sql =>
    floor === undefined ? session.firstTime(queue, stage, condition) : raw('NULL::bigint');
  const settlementCheck = sql`WHEN (SELECT count(*) FROM settled WHERE job_key IS NULL) < ${opaqueParam(settlements.length)} THEN 'settling'`;
  const hasFailedOver = serverId === undefined ? NOTHING : sql`OR ${SERVER_ID.postgres} <> ${serverId}::text`;
  const wakeupCheck = withKeys
    ? sql`WHEN paused IS NULL OR (SELECT count(*) = ${MAX_BATCH} OR count(path) > 0 FROM noted) ${hasFailedOver} THEN 'transaction'`
    : raw("WHEN EXISTS (SELECT FROM noted) THEN 'keys'");
  return sql`noted AS MATERIALIZED (${selectWakeups(session, queue, withKeys ? MAX_BATCH : 1, raw(', ctid AS address, NOT xmax = 0 AS is_locked'))}),
    seen AS MATERIALIZED (
      SELECT wait_ms, paused IS DISTINCT FROM 1 AS is_open, CASE ${settlements.length > 0 ? settlementCheck : NOTHING}
        WHEN wait_ms <= 0 OR ${earliestTimeSql(DELAYED, sql`AND tier = ${THROTTLED}`)} IS NOT NULL THEN 'transaction' ${wakeupCheck} END AS need
      FROM (SELECT least(${earliestTimeSql(DELAYED)}, ${earliestTimeSql(RUNNING)}) - ${session.now} AS wait_ms,
        (SELECT paused FROM ${session.table('queues')} WHERE queue = ${queue}) AS paused OFFSET 0) timed)`;
}

/**
 * The CTEs that do the work of `processWakeups`: `turn` locks the queue, `heard` deletes the wake-up rows, `fronts`
 * finds each key's next job, and `freed` computes that job's new position.
 *
 * A statement takes its snapshot before it gets the queue lock. If another transaction has consumed some of the wake-up
 * rows in between, this statement processes none.
 */
function wakeupCtes(session: JobSession, queue: string): Sql {
  const { now } = session;
  const jobs = session.table('jobs');
  const notes = session.table('notes');
  const selectByKey = (condition: Sql): Sql =>
    session.selectByKey(raw('ctid AS address'), raw('lines.line'), condition);
  return sql`turn AS MATERIALIZED (
      SELECT FROM ${session.table('queues')} WHERE queue = ${queue} AND ${MAY_START} AND EXISTS (SELECT FROM noted) FOR UPDATE SKIP LOCKED),
    remaining AS MATERIALIZED (
      SELECT FROM ${notes} WHERE ctid = ANY (ARRAY(SELECT address FROM noted)) AND EXISTS (SELECT FROM turn) FOR UPDATE),
    heard AS (
      DELETE FROM ${notes} WHERE ctid = ANY (ARRAY(SELECT address FROM noted))
        AND (SELECT count(*) FROM remaining) = (SELECT count(*) FROM noted) RETURNING line, moment),
    fronts AS MATERIALIZED (
      SELECT left_at, (SELECT count(*) FROM ${jobs} WHERE line = lines.line AND standing = ${STARTED}) AS started,
        coalesce((${session.first(1, selectByKey(sql`standing > ${LATER} AND standing <= ${NEXT}`))}),
          (${session.first(1, selectByKey(sql`standing <= ${LATER}`))})) AS address
      FROM (SELECT line, least(max(moment), ${now}) AS left_at FROM heard GROUP BY line) lines),
    freed AS MATERIALIZED (
      SELECT address, seq, path, line, bytes, stage,
        CASE stage WHEN ${READY} THEN -priority ELSE started END AS tier,
        CASE stage WHEN ${HELD} THEN moment WHEN ${DELAYED} THEN run_at ELSE greatest(run_at, moment, left_at) END AS moment
      FROM fronts, LATERAL (
        SELECT seq, path, line, priority, moment, run_at, ${bytesOf('postgres')},
          CASE WHEN started > 0 THEN ${HELD} WHEN run_at IS NULL THEN ${PARENT} WHEN run_at > ${now} THEN ${DELAYED} ELSE ${READY} END AS stage
        FROM ${jobs} WHERE ctid = address AND (stage <= ${HELD}) IS TRUE FOR UPDATE) head)`;
}

/**
 * The CTEs that select and start the jobs. `picked` locks the candidates, `receipt` deduplicates a retried claim,
 * `chosen` keeps those that fit in the response, and `started` leases them. With keys, `drawn` allocates a serial
 * number for fencing tokens, and `placed` stores the position of unblocked jobs that were not started.
 */
function startCtes(session: JobSession, request: ClaimRequest): Sql {
  const { queue, claim, withKeys } = request;
  const { now } = session;
  const jobs = session.table('jobs');
  const columns = sql`ctid AS address, seq, path, line, tier, moment, ${bytesOf('postgres')}, true AS was_ready`;
  const ready = readyJobs(session, request, columns, 'skip');
  const readyOrFreed = sql`(${ready}) UNION ALL SELECT address, seq, path, line, tier, moment, bytes, false FROM freed WHERE stage = ${READY}
    ORDER BY tier, moment, seq LIMIT ${opaqueParam(claim.maxJobs)}`;
  // A worker with a higher `keyConcurrency` may have started another job of the key.
  const isKeyBusy = sql`EXISTS (SELECT FROM ${jobs} WHERE line = job.line AND standing = ${STARTED} AND seq <> job.seq OFFSET 0)`;
  const isLarge = sql`sum(bytes + ${ROW_BYTES}) OVER () > ${BUFFERED_BYTES} AND EXISTS (SELECT FROM turn)`;
  const need = withKeys ? sql`${isLarge} OR ${isKeyBusy} THEN 'transaction'` : raw("line IS NOT NULL THEN 'keys'");
  const keyCtes = sql`drawn AS (
      INSERT INTO ${session.table('notes')} (queue, line, moment) SELECT ${queue}::text, line, ${now} FROM chosen WHERE line IS NOT NULL
      RETURNING seq),
    placed AS (
      UPDATE ${jobs} job SET standing = ${NEXT}, (stage, tier, moment) = (SELECT stage, tier, moment FROM freed WHERE seq = job.seq)
      WHERE ctid = ANY (ARRAY(SELECT address FROM freed EXCEPT SELECT address FROM chosen)) RETURNING stage),`;
  const token = nextToken(session, withKeys ? raw('(SELECT max(seq) FROM drawn)') : undefined, raw('chosen'));
  return sql`picked AS MATERIALIZED (
      SELECT *, sum(bytes) OVER (ORDER BY tier, moment, seq ROWS UNBOUNDED PRECEDING) - bytes AS bytes_before, CASE WHEN ${need} END AS need
      FROM (${withKeys ? readyOrFreed : ready}) job),
    receipt AS (
      INSERT INTO ${session.table('rates')} (line, queue, full_at) SELECT ${receiptKeyOf(queue, claim)}::text, ${queue}::text, 0
      FROM picked HAVING bool_and(need IS NULL) ON CONFLICT DO NOTHING RETURNING line),
    chosen AS MATERIALIZED (SELECT * FROM picked WHERE bytes_before <= ${MAX_RESPONSE_BYTES} AND EXISTS (SELECT FROM receipt)),
    ${withKeys ? keyCtes : NOTHING}
    started AS (
      UPDATE ${jobs} SET stage = ${RUNNING}, tier = 0, moment = (SELECT ${now} + ${opaqueParam(Math.ceil(claim.ttlMs))}), standing = ${STARTED},
        claim = ${claim.id}, attempts = attempts + 1, token = ${token}
      WHERE ctid = ANY (ARRAY(SELECT address FROM chosen)) RETURNING ${STARTED_FIELDS} AS fields)`;
}
