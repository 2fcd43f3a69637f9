/**
 * The table in the user's database where exactly-once consumers store their positions, one row per group and partition.
 */
import { isQuorateError, QuorateError } from '../../../core/errors.ts';
import type { LogOptions } from '../../../core/report.ts';
import { autocommitWrite } from '../../../engines/sql/autocommit.ts';
import type { Database, SqlDialect } from '../../../engines/sql/database.ts';
import { locateTable, prepareTables } from '../../../engines/sql/format.ts';
import { APP_SCHEMA, qualifyTables } from '../../../engines/sql/locate.ts';
import { scopeToCall } from '../../../engines/sql/pool-share.ts';
import type { Query, Row } from '../../../engines/sql/query.ts';
import { createTableSql } from '../../../engines/sql/schema.ts';
import { withOwnTurns } from '../../../engines/sql/sqlite-turns.ts';
import { statement } from '../../../engines/sql/statement.ts';
import { SET_IDLE_TIMEOUT } from '../../../engines/sql/table-access.ts';
import { checkDatabase, checkTable, columnTypes } from '../../../engines/sql/table.ts';
import { textOf, textOrNull } from '../../../engines/sql/template.ts';
import type { Assignment, StreamInfo } from '../engine.ts';
import type { Offsets } from '../position.ts';
import { SharedRequests } from '../shared-requests.ts';
import type { Fingerprint } from '../truncation-check.ts';
import type { CommitMetadata } from './offset-committer.ts';
import { newSeekOf, resume, type ResumePoint, type EnginePosition } from './resume.ts';

/**
 * The `owner` column packs two values: the owner's id, padded to this width, and then the fingerprint of the last
 * handled record (decision 35).
 */
const OWNER_WIDTH = 64;
const IS_OWNED_SQL = `name = $1 AND substr(owner, 1, ${OWNER_WIDTH}) = $2`;
const FINGERPRINT_SQL = `substr(owner, ${OWNER_WIDTH + 1})`;

/**
 * Identifies a partition's row in the position table, and the consumer that may write to it. `owner` is a fresh id at
 * each takeover, which fences off the previous consumer.
 */
export interface PositionClaim {
  readonly name: string;
  readonly owner: string;
}

/** The position at which a partition resumes. */
export interface StoredOffset {
  readonly offset: number;
  /**
   * The failure as JSON, set while the record at `offset` is being dead-lettered. That record must not be handled
   * again.
   */
  readonly death: string | null;
  /** The record before the offset, if it is known. */
  readonly last?: Fingerprint | undefined;
}

/** The name of a partition's row. */
export function rowName({ id }: StreamInfo, group: string, partition: number): string {
  return `${id}/${group}/${partition}`;
}

/** The statements that create a table of positions. */
export function positionSchemaOf(dialect: SqlDialect, table: string): readonly string[] {
  const { name, text } = columnTypes[dialect];
  return createTableSql(dialect, table, {
    columns: `name ${name} NOT NULL PRIMARY KEY, owner ${name} NOT NULL, place bigint NOT NULL, seek ${name} NOT NULL, death ${text}`,
  });
}

/**
 * Stores the positions of consumer groups in the database that their handlers write to. The column `place` holds the
 * offset, `seek` the id of the last applied seek, and `death` the failure of a record that is being dead-lettered.
 */
export class PositionTable {
  readonly database: Database;
  /** Coalesces the reads of concurrent waiters. */
  readonly shared = new SharedRequests();
  /** The table name, qualified with its schema once that is known. */
  #table: string;
  #exists = false;
  readonly #logging: LogOptions;
  readonly #qualifier: string | undefined;

  /**
   * @param qualifier - the prefix of the app's schema
   * @throws InvalidOptionError
   */
  constructor(database: Database, name: string, { log }: LogOptions = {}, qualifier?: string) {
    this.#qualifier = qualifier;
    this.#logging = { log };
    this.database = withOwnTurns(checkDatabase(database));
    this.#table = checkTable('table', name);
  }

  get name(): string {
    return this.#table;
  }

  /**
   * Makes this consumer the owner of a position row, so that the previous owner can no longer update it. Inserts the
   * row if it is missing, then stores the offset at which reading continues, as decided by {@link resume}.
   *
   * @param first - returns the start offset for a new group
   * @throws QuorateError with code `foreign-position` if the row is lost, until a seek says where to continue
   */
  async claim(
    claim: PositionClaim,
    assignment: EnginePosition & Pick<Assignment, 'requireValid'>,
    first: () => Promise<number>,
    metadata: CommitMetadata = {},
  ): Promise<StoredOffset & ResumePoint> {
    const database = scopeToCall(this.database);
    if (!this.#exists) await this.prepare(claim.name);
    const table = this.#table;
    this.#exists = false; // until the statements below succeed
    const owner = database.dialect === 'mysql' ? `CONCAT($2, ${FINGERPRINT_SQL})` : `$2 || ${FINGERPRINT_SQL}`;
    const takeOwnership = async (query: Query): Promise<Row | undefined> => {
      await this.#run(query, `UPDATE ${table} SET owner = ${owner} WHERE name = $1`, claim);
      assignment.requireValid(); // a late claim would apply an outdated seek
      return (
        await this.#run(
          query,
          `SELECT place, seek, death, ${FINGERPRINT_SQL} AS fingerprint FROM ${table} WHERE ${IS_OWNED_SQL}`,
          claim,
        )
      )[0];
    };
    const found = await autocommitWrite(database, takeOwnership);
    let row = found;
    if (row === undefined) {
      if (assignment.isCopy && (assignment.offset ?? 0) > 0 && newSeekOf(assignment, metadata) === null)
        throw lostPositionError(table, claim, assignment.offset!);
      const offset = await startOf(assignment, metadata, first);
      row = await autocommitWrite(
        database,
        async (query) => (await this.insert(query, claim, offset), takeOwnership(query)),
      );
    }
    if (row === undefined) throw notOwnerError(claim);
    const before = { offset: Number(row['place']), seek: textOf(row['seek']) };
    // `metadata.at` is the database's position at the last commit, which `resume` uses to detect a rollback. A new row
    // cannot have been rolled back, so omit the field. A pending seek then moves the row immediately.
    const next = resume(before, assignment, found === undefined ? { ...metadata, at: undefined } : metadata);
    const seek = assignment.seek?.id ?? before.seek;
    const mustUpdateRow = next.offset !== before.offset || seek !== before.seek;
    // Only a new seek clears the last record's fingerprint. An engine restored from a backup may report an older seek,
    // and the fingerprint is needed to detect that restore.
    const hasNewSeek = seek !== before.seek && newSeekOf(assignment, metadata) !== null;
    const last = hasNewSeek || next.offset !== before.offset ? undefined : parseLast(textOf(row['fingerprint']));
    const move = async (query: Query): Promise<void> => {
      await this.#run(
        query,
        `UPDATE ${table} SET place = $3, seek = $4, death = NULL, owner = $5 WHERE ${IS_OWNED_SQL}`,
        claim,
        next.offset,
        seek,
        ownerText(claim, last),
      );
      if ((await this.#run(query, `SELECT 1 AS held FROM ${table} WHERE ${IS_OWNED_SQL}`, claim)).length === 0)
        throw notOwnerError(claim);
    };
    if (mustUpdateRow) await autocommitWrite(database, move);
    this.#exists = true;
    return { ...next, last, death: mustUpdateRow ? null : textOrNull(row['death']) };
  }

  /** The positions of a group. A missing table has none. */
  async read(stream: StreamInfo, group: string): Promise<Offsets> {
    const database = scopeToCall(this.database);
    const names = Array.from({ length: stream.partitions }, (_, partition) => rowName(stream, group, partition));
    const placeholders = names.map((_, at) => `$${at + 1}`).join(', ');
    const { qualifier, name } = await this.#locate(names[0]!);
    const select = statement(
      database.dialect,
      `SELECT name, place FROM ${qualifier}${name} WHERE name IN (${placeholders})`,
    );
    try {
      // In SQLite, an open transaction may be waiting for this read, so waiting for the connection could deadlock. Read
      // inside that transaction, and fall back to a connection if it ends first.
      const open = this.#exists ? database.openTransaction : undefined;
      const rows =
        (open && (await select(open, ...names).catch(() => undefined))) ??
        (await database.retryConflicts(() => database.connection((query) => select(query, ...names))));
      return new Map(rows.map((row) => [names.indexOf(textOf(row['name'])), Number(row['place'])]));
    } catch (error) {
      if (isQuorateError(error, 'missing-table')) return new Map();
      throw error;
    }
  }

  /**
   * Changes a row, as the last step of a transaction.
   *
   * @param from - the offset that the row must have. A restore or a failover can move it back and keep its owner
   * @throws QuorateError with code `not-held`
   */
  async write(query: Query, claim: PositionClaim, { offset, death, last }: StoredOffset, from: number): Promise<void> {
    const table = this.#table;
    const update = `UPDATE ${table} SET place = $3, death = $4, owner = $6 WHERE place = $5 AND ${IS_OWNED_SQL}`;
    const isMysql = this.database.dialect === 'mysql';
    // Without an idle timeout, a process that freezes here would keep the row locked against the next owner.
    const returningSql = this.database.dialect === 'postgres' ? SET_IDLE_TIMEOUT : '1';
    let rows = await this.#run(
      query,
      isMysql ? update : `${update} RETURNING ${returningSql} AS held`,
      claim,
      offset,
      death,
      from,
      ownerText(claim, last),
    );
    if (isMysql)
      rows = await this.#run(
        query,
        `SELECT 1 AS held FROM ${table} WHERE place = $3 AND ${IS_OWNED_SQL} FOR UPDATE`,
        claim,
        offset,
      );
    if (rows.length === 0) throw notOwnerError(claim);
  }

  /** Adds a row, unless it exists. */
  async insert(query: Query, claim: PositionClaim, offset: number): Promise<void> {
    const [ignore, onConflict] = this.database.dialect === 'mysql' ? [' IGNORE', ''] : ['', ' ON CONFLICT DO NOTHING'];
    const insert = `INSERT${ignore} INTO ${this.#table} (name, owner, place, seek) VALUES ($1, $2, $3, '')${onConflict}`;
    await this.#run(query, insert, claim, offset);
  }

  /** Creates the table if it is missing, and finds its schema. @param row - the name of any row of the group */
  async prepare(row: string): Promise<void> {
    const [before, { qualifier, name }] = [this.#table, await this.#locate(row)];
    const schema = qualifyTables(positionSchemaOf(this.database.dialect, name), qualifier);
    await prepareTables(this.database, schema, this.#logging, true); // `claim` notices lost rows
    if (this.#table === before) this.#table = qualifier + name;
  }

  async #locate(row: string): Promise<{ readonly qualifier: string; readonly name: string }> {
    const name = await this.#tableFor(row);
    const isFixed = name.includes('.') || this.database.dialect === 'sqlite';
    return { name, qualifier: isFixed ? '' : (await locateTable(this.database, name)).qualifier };
  }

  /**
   * Returns the name of the table that holds a group's positions. A new group uses the table in the app's schema. A
   * group that already has rows in the default schema, because it first ran on a separate pool, keeps using that table.
   */
  async #tableFor(row: string): Promise<string> {
    const [database, name] = [scopeToCall(this.database), this.#table];
    if (this.#qualifier === undefined || name.includes('.')) return name;
    const group = row.replace(/\d+$/, '');
    const candidates = [
      this.#qualifier + name,
      name,
      ...(database.dialect === 'postgres' ? [`public.${name}`, `${APP_SCHEMA}.${name}`] : []),
    ];
    for (const table of candidates) {
      const select = statement(
        database.dialect,
        `SELECT 1 FROM ${table} WHERE substr(name, 1, ${group.length}) = $1 LIMIT 1`,
      );
      try {
        if ((await database.connection((query) => select(query, group))).length > 0) return table;
      } catch (error) {
        if (!isQuorateError(error, 'missing-table') && !isQuorateError(error, 'no-permission')) throw error;
      }
    }
    return candidates[0]!;
  }

  #run(query: Query, text: string, claim: PositionClaim, ...values: readonly unknown[]): Promise<readonly Row[]> {
    return statement(this.database.dialect, text)(query, claim.name, ownerText(claim), ...values);
  }
}

/** The value of the `owner` column: the padded id, then the last record's offset and checksum (`print`). */
function ownerText({ owner }: PositionClaim, last?: Fingerprint): string {
  return owner.padEnd(OWNER_WIDTH, '.') + (last === undefined ? '' : `${last.offset}:${last.print}`);
}

function parseLast(text: string): Fingerprint | undefined {
  const [offset, checksum] = text.split(':');
  return checksum === undefined ? undefined : { offset: Number(offset), print: Number(checksum) };
}

/** The initial offset of a new row, before {@link resume} adjusts it. It skips no unhandled record. */
async function startOf(
  position: EnginePosition,
  metadata: CommitMetadata,
  first: () => Promise<number>,
): Promise<number> {
  if (newSeekOf(position, metadata) !== null) return 0;
  return position.offset ?? Math.min(await first(), position.seek?.offset ?? Infinity);
}

function lostPositionError(table: string, { name }: PositionClaim, offset: number): QuorateError {
  const problem = `the table ${table} has no position ${name}, although its group has reached offset ${offset}, so records could be applied twice`;
  const remedy =
    "restore the table, or use the database of the group's other consumers; for a new database, call seek('start') on the group";
  return new QuorateError('foreign-position', `${problem}; ${remedy}`);
}

function notOwnerError({ name }: PositionClaim): QuorateError {
  return new QuorateError(
    'not-held',
    `another consumer now owns the position ${name}, or the database was restored; nothing was written`,
  );
}
