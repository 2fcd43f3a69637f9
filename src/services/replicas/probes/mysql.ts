/** Reads the role and replication position of a MariaDB or MySQL server from its global transaction ids (GTIDs). */
import { QuorateError } from '../../../core/errors.ts';
import type { Query } from '../../../engines/sql/query.ts';
import { NOW_MICROS_SQL } from '../../../engines/sql/time.ts';
import type { LogMark, Observation, Probe } from '../observation.ts';
import { queryStrings } from './row.ts';

const COMMON_COLUMNS = { time: `${NOW_MICROS_SQL.mysql} DIV 1000`, readonly: '@@global.read_only' } as const;

const FILTERS = ['do_db', 'ignore_db', 'do_table', 'ignore_table', 'wild_do_table', 'wild_ignore_table'];

/**
 * Creates the probe of one MariaDB or MySQL server. It detects the kind of server on its first call, and after each
 * error.
 *
 * @param onFilter - called with the server's replication filter, if detection finds new rules
 */
export function mysqlProbe(onFilter?: (rules: string) => void): Probe {
  let probe: Probe | undefined;
  let reportedRules = '';
  return async (query) => {
    try {
      if (probe === undefined) {
        const isMariadb = /MariaDB/i.test((await queryStrings(query, { version: 'VERSION()' })).version);
        const rules = await filterOf(query, isMariadb).catch(() => ''); // in MySQL, the user may lack the privilege
        if (rules !== '' && rules !== reportedRules) onFilter?.((reportedRules = rules));
        probe = isMariadb ? probeMariadb : probeMysql;
      }
      return await probe(query);
    } catch (error) {
      probe = undefined;
      throw error;
    }
  };
}

/**
 * Lists the databases and tables named in the server's replication filters. System schemas are left out: managed
 * servers commonly filter them, which is harmless.
 */
async function filterOf(query: Query, isMariadb: boolean): Promise<string> {
  const variables = FILTERS.map((name) => `@@global.replicate_${name}`);
  const rows = await query(isMariadb ? `SELECT ${variables.join()}` : 'SHOW REPLICA STATUS');
  return rows
    .flatMap((row) => Object.entries(row))
    .filter(([column]) => FILTERS.some((name) => column.toLowerCase().endsWith(name)))
    .flatMap(([, rules]) => (rules as { toString(): string } | null)?.toString().split(',') ?? [])
    .filter((rule) => rule !== '' && !/^(mysql|sys|performance_schema|information_schema)(\.|$)/.test(rule))
    .join(', ');
}

const isOn = (value: string): boolean => value !== '0' && value !== 'OFF';

async function probeMariadb(query: Query): Promise<Observation> {
  const {
    time,
    readonly,
    id,
    binlog,
    applied,
    copied: replicatedGtids,
    logged: binlogGtids,
  } = await queryStrings(query, {
    ...COMMON_COLUMNS,
    id: '@@global.server_id',
    binlog: '@@global.log_bin',
    applied: '@@global.gtid_current_pos',
    copied: '@@global.gtid_slave_pos',
    // The last GTID of each server, so it shows where a former primary's writes end.
    logged: '@@global.gtid_binlog_state',
  });
  const isWritable = !isOn(readonly);
  if (isWritable && !isOn(binlog)) throw noGtidsError('it takes writes and has no binary log', 'log_bin');
  // A replica logs a change before it becomes visible, so its binary log is ignored.
  const positions = parseGtids(isWritable ? `${replicatedGtids},${binlogGtids}` : applied);
  const history = isWritable ? highestOf(positions, ({ log, writer }) => `${log}-${writer}`) : [];
  return {
    isWritable,
    writer: id,
    position: highestOf(positions, ({ log }) => log),
    history,
    serverTimeMs: Number(time),
  };
}

/**
 * Parses a MariaDB GTID list, such as `0-1-850,0-2-950`. Each GTID becomes a `LogMark`, whose `log` is the domain,
 * `writer` the server id, and `index` the sequence number.
 */
function parseGtids(text: string): LogMark[] {
  const gtids = text.matchAll(/(\d+)-(\d+)-(\d+)/g);
  return Array.from(gtids, ([, log, writer, index]) => ({ log: log!, writer: writer!, index: Number(index) }));
}

function highestOf(positions: readonly LogMark[], keyOf: (position: LogMark) => string): LogMark[] {
  const ascending = [...positions].sort((a, b) => a.index - b.index);
  return [...new Map(ascending.map((position) => [keyOf(position), position])).values()];
}

async function probeMysql(query: Query): Promise<Observation> {
  const { time, readonly, uuid, mode, ordered, executed } = await queryStrings(query, {
    ...COMMON_COLUMNS,
    uuid: '@@global.server_uuid',
    mode: '@@global.gtid_mode',
    ordered: '@@global.replica_preserve_commit_order',
    executed: '@@global.gtid_executed',
  });
  if (mode !== 'ON') throw noGtidsError(`its gtid_mode is ${mode}`, 'gtid_mode and enforce_gtid_consistency');
  const isWritable = !isOn(readonly);
  const position = parseGtidSet(executed, isWritable || isOn(ordered));
  const writer = writerOf(uuid);
  const history = isWritable ? [...position, { log: uuid, writer, index: 0 }] : [];
  return { isWritable, writer, position, history, serverTimeMs: Number(time) };
}

/**
 * Derives a short writer id from a server's UUID, by hashing it to 32 bits. Session tokens still carry the full UUID as
 * the log name.
 */
function writerOf(uuid: string): string {
  const words = uuid.replaceAll('-', '').match(/.{8}/g) ?? [];
  return words.reduce((sum, word) => (sum * 31 + parseInt(word, 16)) % 2 ** 32, 0).toString(16);
}

/**
 * Reads a set such as `UUID:1-5:7:tag:1-3,UUID:1-9`. Each tag is a log of its own.
 *
 * @param isOrdered - whether the server commits in order. If not, a gap may be a transaction that is still being
 *   applied
 */
function parseGtidSet(text: string, isOrdered: boolean): LogMark[] {
  const positions = new Map<string, LogMark>();
  for (const set of text.split(',')) {
    const [uuid = '', ...parts] = set.trim().split(':');
    let log = uuid;
    for (const part of parts) {
      const [first, last = first] = part.split('-').map(Number) as [number, number?];
      if (!/^\d/.test(part)) log = `${uuid}_${part}`;
      else if (isOrdered || first === 1) positions.set(log, { log, writer: writerOf(uuid), index: last });
    }
  }
  return [...positions.values()];
}

function noGtidsError(problem: string, settings: string): QuorateError {
  return new QuorateError(
    'wrong-server',
    `${problem}, so the router cannot read its replication position; turn on ${settings}`,
  );
}
