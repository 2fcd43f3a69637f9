/**
 * Sets up the tables of a PostgreSQL store, and wraps its statements so that commits are durable and data loss on the
 * server is detected.
 */
import { QuorateError } from '../../../core/errors.ts';
import type { EngineCalls } from '../../../engines/client/engine-calls.ts';
import { needsSchemaSetup } from '../../../engines/sql/postgres-errors.ts';
import { hasPrepareMark, markPrepared } from '../../../engines/sql/prepared.ts';
import { createUnlessOtherStore } from '../other-store.ts';
import { isInGapSql, raiseToClockSql, raiseToFloorSql, type RaiseContext } from './revision-gaps.ts';
import { createSchemaSql, FORMAT, UPGRADES, upgradeSchemaSql } from './schema.ts';
import {
  firstRowIfAllowed,
  StatementRunner,
  type LazyValues,
  type PostgresRow,
  type PostgresSettings,
  type PostgresValue,
  type Send,
  type StatementKind,
} from './statements.ts';

/**
 * How far the revision jumps past the highest seen after a data loss. Other processes may have seen higher revisions.
 */
const REVISION_JUMP = 1_000_000n;

/**
 * Finds settings that risk data loss. Replication connections without a database are standbys; the rest are logical
 * subscribers.
 */
const RISKS_SQL = `SELECT current_setting('fsync') = 'off' AS skips_disk,
  current_setting('synchronous_standby_names') = '' AND EXISTS (
    SELECT FROM pg_stat_replication JOIN pg_stat_activity USING (pid) WHERE datid IS NULL
  ) AS skips_standby`;

/**
 * Runs statements on a store's tables. Each statement first verifies the server's incarnation, an id that changes with
 * a restart, a failover or a recreation of the tables. If it has changed, the tables are checked for data loss before
 * the statement is retried.
 */
export class StoreTables {
  /** The id that the tables got when they were created or upgraded. */
  cluster: string | undefined;
  readonly #settings: PostgresSettings;
  readonly #statements: StatementRunner;
  /** An SQL expression whose value changes on a server restart, on a failover, and when the tables are recreated. */
  readonly #incarnationSql: string;
  #incarnation: string | undefined;
  /** The server incarnation on which this process last ran `raiseToClockSql`, which is needed once per incarnation. */
  #raisedIncarnation: string | undefined;
  #mayRecordGaps = false;
  #highestRevision = 0n;
  #preparing: Promise<void> | null = null;

  constructor(settings: PostgresSettings) {
    this.#settings = settings;
    this.#statements = new StatementRunner(settings);
    this.#incarnationSql = `concat(extract(epoch FROM pg_postmaster_start_time()), ' ', to_regclass('"${settings.schema}".store')::oid)`;
  }

  get #raiseContext(): RaiseContext {
    const { schema } = this.#settings;
    return { schema, lockTimeoutMs: this.#statements.lockTimeoutMs, mayRecord: this.#mayRecordGaps };
  }

  get calls(): EngineCalls {
    return this.#statements.calls;
  }

  /**
   * Runs a `SELECT` with a durable commit, and with a lock timeout derived from the call timeout. The statement must
   * not have a `WHERE`. An empty result comes back as one row with `null` in each column.
   *
   * @throws QuorateError with one of the codes of `CoordinationStore`
   */
  select(
    kind: StatementKind,
    select: string,
    values: readonly PostgresValue[],
    signal?: AbortSignal,
  ): Promise<readonly PostgresRow[]> {
    return this.calls.run(signal, (callSignal) =>
      this.selectWithin(kind, select, values.length, () => [...values], callSignal),
    );
  }

  /** Like `select` with `parameterCount` parameters, for calls that have already started and have their own timeout. */
  selectWithin(
    kind: StatementKind,
    select: string,
    parameterCount: number,
    values: LazyValues,
    callSignal: AbortSignal,
  ): Promise<readonly PostgresRow[]> {
    const raiseSql = (): string =>
      raiseToClockSql(this.#raiseContext, `${this.#incarnationSql} = $${parameterCount + 1}`, this.#incarnationSql);
    // `OFFSET 0` keeps the planner from merging the subqueries, so that the settings apply before the statement runs.
    // Warnings are enabled because only a warning reveals a cancelled wait for a standby. Some drivers parse all
    // `bytea` as hex. Sequential scans are off because functions cache their plans, even those made while a table was
    // small. JIT is off because it would then compile each scan of a `store` that has no index yet.
    const buildSql = (
      raisesRevision: boolean,
    ): string => `${raisesRevision ? raiseSql() : ''} SELECT server.incarnation, result.* FROM (
        SELECT ${this.#incarnationSql} AS incarnation, set_config('lock_timeout', '${this.#statements.lockTimeoutMs}', true),
          set_config('client_min_messages', 'warning', true), set_config('bytea_output', 'hex', true),
          set_config('enable_seqscan', 'off', true), set_config('jit', 'off', true),
          CASE WHEN current_setting('synchronous_commit') IN ('off', 'local') THEN set_config('synchronous_commit', 'on', true) END
          ${raisesRevision ? 'FROM (SELECT count(*) FROM raised) AS done' : ''}
        OFFSET 0
      ) AS server LEFT JOIN LATERAL (${select} WHERE server.incarnation = $${parameterCount + 1} OFFSET 0) AS result ON true`;
    const attempt = async (send: Send): Promise<readonly PostgresRow[] | null> => {
      const expectedIncarnation = this.#incarnation;
      const raisesRevision = kind === 'write' && this.#raisedIncarnation !== expectedIncarnation;
      const text = buildSql(raisesRevision);
      const rows = await send(hasPrepareMark(select) && !raisesRevision ? markPrepared(text) : text, () => [
        ...values(),
        expectedIncarnation ?? null,
      ]);
      if (rows[0]!['incarnation'] !== expectedIncarnation) return null;
      if (raisesRevision) this.#raisedIncarnation = expectedIncarnation;
      return rows;
    };
    return this.#statements.runWithin(kind, callSignal, async (send) => {
      const first = await attempt(send).catch((error: unknown) =>
        needsSchemaSetup(error) ? null : Promise.reject(error),
      );
      const rows = first ?? (await this.prepare().then(() => attempt(send)));
      if (rows !== null) return rows;
      throw new QuorateError(
        'unavailable',
        'PostgreSQL: requests reach different servers; connect only to the primary',
      );
    });
  }

  /**
   * Parses a revision from a result, and tracks the highest. Drivers return an SQL `bigint` as a string, a number or a
   * bigint.
   */
  recordRevision(value: unknown): bigint {
    const revision = BigInt(value as string | number | bigint);
    if (revision > this.#highestRevision) this.#highestRevision = revision;
    return revision;
  }

  /** Creates or upgrades the tables and checks the server, once for all concurrent callers. @throws QuorateError */
  prepare(): Promise<void> {
    return (this.#preparing ??= this.#statements
      .run('read', undefined, (send) => this.#prepare(send))
      .finally(() => (this.#preparing = null)));
  }

  async #prepare(send: Send): Promise<void> {
    const { schema, isNamed = false, reporter: warner } = this.#settings;
    const table = `"${schema}".store`;
    const highestSeen = this.#highestRevision;
    const [found] = await send(`SELECT to_regclass('${table}') IS NOT NULL AS is_there`);
    const isMissing = found!['is_there'] !== true;
    await createUnlessOtherStore({ opener: 'connectPostgres', table, isNamed, query: send, warner }, async () => {
      if (isMissing) await send(createSchemaSql(schema, this.#statements.lockTimeoutMs));
    });
    let store = await this.#readStore(send);
    for (const [column, { sql }] of Object.entries(UPGRADES))
      if (store[column] === true) store = await send(upgradeSchemaSql(schema, sql)).then(() => this.#readStore(send));
    const cluster = /^quorate store (\S+)$/.exec(String(store['comment']))?.[1];
    // New tables start their revision at the current time, so the revision alone does not reveal the loss.
    const isReplaced = isMissing || (cluster !== undefined && this.cluster !== undefined && cluster !== this.cluster);
    this.#mayRecordGaps = store['may_record'] === true;
    if (highestSeen > 0n && (isReplaced || (await this.#isLost(send, highestSeen, store)))) {
      await this.#skipAhead(send, highestSeen);
      // `highestSeen` now lies in the range of skipped revisions. Record the new revision, so that the next check does
      // not report the same loss again.
      this.recordRevision((await this.#readStore(send))['revision']);
    }
    await this.#warnOfRisks(send);
    await this.#statements.findStuck(send);
    this.cluster = cluster;
    this.#incarnation = store['incarnation'] as string;
  }

  /** Whether the write with this revision is lost: the server's revision is lower, or has jumped over it. */
  async #isLost(send: Send, revision: bigint, store: PostgresRow): Promise<boolean> {
    if (BigInt(store['revision'] as string) < revision) return true;
    const [row] = await send(isInGapSql(this.#settings.schema, revision));
    return row!['is_in_gap'] === true;
  }

  async #readStore(send: Send): Promise<PostgresRow> {
    const { schema } = this.#settings;
    const upgrades = Object.entries(UPGRADES).map(
      ([column, { isNeeded }]) => `${isNeeded} AND pg_has_role(relowner, 'USAGE') AS ${column}`,
    );
    const [store] = await send(`SELECT format, revision, ${this.#incarnationSql} AS incarnation,
        obj_description(pg_class.oid, 'pg_class') AS comment,
        has_table_privilege(to_regclass('"${schema}".sessions'), 'INSERT') AS may_record,
        ${upgrades.join(', ')}
      FROM "${schema}".store JOIN pg_class ON pg_class.oid = store.tableoid`);
    if (store === undefined)
      throw new QuorateError('unavailable', `PostgreSQL: the table ${schema}.store is empty; restore its row`);
    if (store['format'] === FORMAT) return store;
    const message = `the tables in the schema ${schema} have format ${String(store['format'])}, but this version needs ${FORMAT}`;
    throw new QuorateError('unknown-format', `${message}; install a newer version, or use another schema`);
  }

  raiseRevision(floor: bigint): Promise<void> {
    return this.#statements.run('write', undefined, (send) => this.#raise(send, floor));
  }

  async #raise(send: Send, floor: bigint): Promise<void> {
    await send(raiseToFloorSql(this.#raiseContext, floor));
  }

  /** Raises the revision of a server that has lost writes, so that fencing tokens keep rising, and reports the loss. */
  async #skipAhead(send: Send, highestSeen: bigint): Promise<void> {
    const { report } = this.#settings;
    await this.#raise(send, highestSeen + REVISION_JUMP);
    const lost = `PostgreSQL has lost writes up to revision ${highestSeen}, so ids may repeat`;
    report(new QuorateError('went-back', `${lost}; use synchronous replication, and check for duplicate ids`));
  }

  async #warnOfRisks(send: Send): Promise<void> {
    const risks = await firstRowIfAllowed(send(RISKS_SQL));
    const effect = 'locks may get two owners, and tokens and ids may be given twice';
    const messages = {
      skips_disk: `PostgreSQL runs without fsync: after a power cut ${effect}; set fsync = on`,
      skips_standby: `PostgreSQL has only asynchronous standbys: if one takes over, ${effect}; set synchronous_standby_names`,
    };
    for (const [risk, message] of Object.entries(messages))
      if (risks?.[risk] === true) this.#settings.reporter.warn('unsafe-setting', message);
  }

  close(): Promise<void> {
    return this.#statements.close();
  }
}
