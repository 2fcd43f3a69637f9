/**
 * Reads the role and write-ahead log (WAL) position of a PostgreSQL server. In the resulting `LogMark`, `log` is the
 * cluster's system identifier, `writer` the timeline, and `index` the LSN.
 */
import { evictOldest } from '../../../core/collections/evict.ts';
import { classifySqlError } from '../../../engines/sql/errors.ts';
import type { Query } from '../../../engines/sql/query.ts';
import type { LogMark, Observation, Probe } from '../observation.ts';
import { queryStrings } from './row.ts';

const onPrimary = (expression: string): string => `CASE WHEN NOT standby THEN ${expression} END`;

const COLUMNS = {
  standby: 'standby::text',
  cluster: '(pg_control_system()).system_identifier::text',
  time: "floor(date_part('epoch', statement_timestamp()) * 1000)::bigint::text",
  // For a standby, take the highest timeline of several sources. The control file is updated only at a checkpoint, and
  // `pg_stat_wal_receiver` is current but hidden from unprivileged users.
  timeline: `CASE WHEN standby
    THEN greatest((pg_control_checkpoint()).timeline_id, (pg_control_recovery()).min_recovery_end_timeline,
      (SELECT received_tli FROM pg_stat_wal_receiver))
    ELSE ('x' || left(pg_walfile_name(pg_current_wal_insert_lsn()), 8))::bit(32)::int END::text`,
  // A primary's position is its insert LSN: with synchronous_commit off, a commit is visible before its WAL is flushed.
  inserted: onPrimary('pg_current_wal_insert_lsn()::text'),
  flushed: onPrimary('pg_current_wal_flush_lsn()::text'),
  replayed: 'pg_last_wal_replay_lsn()::text',
  received: 'pg_last_wal_receive_lsn()::text',
  page: "current_setting('wal_block_size')",
  segment: "pg_size_bytes(current_setting('wal_segment_size'))::text",
} as const;

const FROM = 'FROM pg_is_in_recovery() AS standby';

/** The bytes of the header of a WAL page, and of the first page of a segment. */
const [PAGE_HEADER, SEGMENT_HEADER] = [24, 40];

/** The maximum number of cached timelines, and of ancestors per timeline. */
const MAX_TIMELINES = 100;

/** How long WAL may stay unflushed before the probe forces a flush, in milliseconds. */
const UNFLUSHED_MS = 50;

type ProbeRow = Record<keyof typeof COLUMNS, string>;

/** Where each ancestor of a timeline ended, by cluster and timeline. Shared by the probes of all servers. */
export type Timelines = Map<string, readonly LogMark[]>;

/** Creates the probe of one PostgreSQL server. */
export function postgresProbe(timelines: Timelines): Probe {
  const flushLingeringWal = createWalFlusher();
  const previousTimelineOf = createTimelineTracker();
  return async (query): Promise<Observation> => {
    const row = await queryStrings(query, COLUMNS, FROM);
    const isWritable = row.standby === 'false';
    const index = isWritable ? endOfLastRecord(row) : parseLsn(row.replayed);
    const walPosition = { log: row.cluster, writer: row.timeline, index };
    const serverTimeMs = Number(row.time);
    if (isWritable) await flushLingeringWal(query, index, parseLsn(row.flushed), serverTimeMs);
    const previousTimeline = previousTimelineOf(row);
    const history = isWritable
      ? [walPosition, ...(await earlierTimelines(query, row, timelines, previousTimeline))]
      : [];
    return {
      isWritable,
      writer: walPosition.writer,
      timeline: Number(walPosition.writer),
      position: [walPosition],
      history,
      serverTimeMs,
    };
  };
}

function parseLsn(text: string): number {
  const [high = '0', low = '0'] = text === '' ? [] : text.split('/');
  return parseInt(high, 16) * 2 ** 32 + parseInt(low, 16);
}

/**
 * Returns the LSN at which the last WAL record ends. On an empty page, the insert position is after the header, which
 * no standby reaches until the next record is written.
 */
function endOfLastRecord({ inserted, page, segment }: ProbeRow): number {
  const lsn = parseLsn(inserted);
  if (lsn % Number(segment) === SEGMENT_HEADER) return lsn - SEGMENT_HEADER;
  return lsn % Number(page) === PAGE_HEADER ? lsn - PAGE_HEADER : lsn;
}

/**
 * Creates a function that forces a flush of lingering WAL. Until the next commit, WAL written by an open transaction,
 * for example, can stay in the memory of a quiet primary for many seconds. All standbys would seem to lag. Committing
 * an empty transaction that has a transaction id makes the primary send that WAL.
 */
function createWalFlusher(): (query: Query, inserted: number, flushed: number, timeMs: number) => Promise<void> {
  let pendingFlush = { index: 0, dueMs: Infinity };
  return async (query, inserted, flushed, timeMs) => {
    if (flushed >= pendingFlush.index) pendingFlush = { index: inserted, dueMs: timeMs + UNFLUSHED_MS };
    if (flushed >= inserted || timeMs < pendingFlush.dueMs) return;
    pendingFlush.dueMs = Infinity;
    await query('SELECT txid_current()');
  };
}

/**
 * Creates a function that takes each poll of a server, and returns the timeline that the server showed before its
 * current one. That need not be the timeline of the last poll: a standby shows its new timeline before its promotion
 * ends, and a disconnected standby may show an outdated one.
 */
function createTimelineTracker(): (row: ProbeRow) => number | undefined {
  let seen: { highest: number; previous?: number } = { highest: 1 };
  let last: ProbeRow | undefined;
  return (row) => {
    const timeline = Number(row.timeline);
    const isStreaming =
      last?.timeline === row.timeline && last.received !== '' && parseLsn(row.received) > parseLsn(last.received);
    // A primary or a streaming standby that shows a lower timeline has been rebuilt, perhaps from another history.
    if (timeline < seen.highest && (last?.standby === 'false' || isStreaming)) seen = { highest: timeline };
    if (timeline > seen.highest) seen = { highest: timeline, previous: seen.highest };
    last = row;
    return timeline === seen.highest ? seen.previous : undefined;
  };
}

/**
 * Finds where the ancestors of a primary's timeline ended, as far as possible.
 *
 * @param previousTimeline - the timeline that this server reported before its current one. A promotion skips numbers
 *   that other servers have used
 */
async function earlierTimelines(
  query: Query,
  row: ProbeRow,
  timelines: Timelines,
  previousTimeline: number | undefined,
): Promise<readonly LogMark[]> {
  const { cluster: log, replayed, received } = row;
  const timeline = Number(row.timeline);
  let ancestorEnds = timeline === 1 ? [] : timelines.get(`${log}/${timeline}`);
  if (ancestorEnds !== undefined) return ancestorEnds;
  ancestorEnds = await readHistoryFile(query, log, timeline);
  // Without the history file, infer where the timeline forked: a promoted server's replay LSN stays at the point of
  // promotion. That holds only until it restarts, which an empty `received` LSN reveals.
  if (ancestorEnds === undefined && received !== '' && previousTimeline === timeline - 1) {
    const before = timelines.get(`${log}/${timeline - 1}`) ?? [];
    const fork = parseLsn(replayed);
    const earlier = before.map((walPosition) => ({ ...walPosition, index: Math.min(walPosition.index, fork) }));
    ancestorEnds = [...earlier, { log, writer: `${timeline - 1}`, index: fork }];
  }
  ancestorEnds = ancestorEnds?.slice(-MAX_TIMELINES) ?? [];
  evictOldest(timelines, MAX_TIMELINES - 1);
  timelines.set(`${log}/${timeline}`, ancestorEnds);
  return ancestorEnds;
}

/** Reads a timeline's history file; `undefined` if the user lacks the permission. */
async function readHistoryFile(query: Query, log: string, timeline: number): Promise<LogMark[] | undefined> {
  const file = `pg_wal/${timeline.toString(16).toUpperCase().padStart(8, '0')}.history`;
  try {
    const { text } = await queryStrings(query, { text: `pg_read_file('${file}')` });
    const lines = text.matchAll(/^(\d+)\t(\w+\/\w+)/gm);
    return Array.from(lines, ([, writer, lsn]) => ({ log, writer: writer!, index: parseLsn(lsn!) }));
  } catch (error) {
    if (classifySqlError((error as Error).cause) === 'lost') throw error;
    return undefined;
  }
}
