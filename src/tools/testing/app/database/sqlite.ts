/**
 * The SQLite backend of simulated test apps. It rewrites SQL so that date and time functions return the simulated time,
 * and it can snapshot and restore the database.
 */
import type { Cancel } from '../../../../core/clock.ts';
import { evictOldest } from '../../../../core/collections/evict.ts';
import { systemClock } from '../../../../core/system.ts';
import {
  argumentsFor,
  countChanges,
  parseStatement,
  restoreColumnName,
  rowReader,
  type ParsedStatement,
  type PreparedStatement,
} from '../../../../engines/sql/sqlite-statement.ts';
import { transactionControlOf } from '../../../../engines/sql/transaction-state.ts';
import { selectText, type Backend, type Statement, type StatementResult } from './backend.ts';
import type { TestSqliteHandle } from './types.ts';

/** A prepared statement of libsql, better-sqlite3 or `node:sqlite`. */
interface Prepared extends PreparedStatement {
  run(...values: unknown[]): { readonly changes: number | bigint };
  columns(): StatementResult['fields'];
}

/** Matches quorate's own tables. A write to such a table sends a notification on a channel named after the table. */
const ENGINE_TABLE = /\bquorate_\w+/;
const MAX_PREPARED = 500;
/** SQL that reads the simulated time. The time is kept in a table, because libsql cannot replace SQLite's functions. */
const NOW = '(SELECT now FROM quorate_test_clock)';
const COMMENT_OR_QUOTED = /--.*|\/\*[^]*?\*\/|(['"`])[^]*?\1/g;
/**
 * Matches SQL that reads the current time, such as `datetime('now')` or `CURRENT_TIMESTAMP`. It also matches quoted
 * text, so that such text can be left unchanged.
 */
const TIME_OR_QUOTED =
  /\b((?:date|time|datetime|julianday|unixepoch)\s*\(|strftime\s*\(\s*'[^']*'\s*,)\s*(?:'now'|(?=\))|('subsec(?:ond)?'))|\bCURRENT_(TIMESTAMP|DATE|TIME)\b|'[^']*'|"[^"]*"/gi;

const withSimulatedTime = (text: string): string =>
  text.replace(TIME_OR_QUOTED, (match, call?: string, modifier?: string, unit?: string) => {
    if (unit !== undefined) return `${unit.replace(/timestamp/i, 'datetime')}(${NOW})`;
    return call === undefined ? match : call + NOW + (modifier === undefined ? '' : `, ${modifier}`);
  });

const quoted = (name: string, mark = '"'): string => mark + name.replaceAll(mark, mark + mark) + mark;

/** Lists the tables. `wr` is 1 for a WITHOUT ROWID table. */
const TABLES = `SELECT name, CAST(wr AS text) AS wr FROM pragma_table_list WHERE schema = 'main' AND type IN ('table', 'virtual')
  AND (name NOT GLOB 'sqlite_*' OR name = 'sqlite_sequence') ORDER BY name = 'sqlite_sequence'`;
const SCHEMA = `SELECT type, name, sql FROM sqlite_master WHERE name NOT GLOB 'sqlite_*'
  AND name NOT IN (SELECT name FROM pragma_table_list WHERE type = 'shadow') ORDER BY rowid`;
const DEFAULTS = `SELECT t.name AS owner, c.name, dflt_value FROM (${TABLES}) t, pragma_table_info(t.name) c
  WHERE wr = '0' AND dflt_value IS NOT NULL`;

/** Runs statements on a SQLite handle. */
export class SqliteBackend implements Backend {
  readonly dialect = 'sqlite';
  readonly driver: TestSqliteHandle;
  onNotification?: (channel: string, payload: string) => void;
  readonly #prepared = new Map<string, readonly [Prepared, StatementResult['fields'], ParsedStatement]>();
  readonly #readRows: ReturnType<typeof rowReader>;
  #isSimulated = false;
  #storedTime: number | undefined;

  constructor(handle: TestSqliteHandle) {
    this.driver = handle;
    this.#readRows = rowReader(handle);
  }

  get isInTransaction(): boolean {
    return (this.driver.inTransaction ?? this.driver.isTransaction) === true;
  }

  execute(statement: Statement): StatementResult {
    const { text, values = [] } = statement;
    const command = /\w+/.exec(text)?.[0].toUpperCase() ?? '';
    const isDdl = /^(CREATE|ALTER|DROP)$/.test(command);
    if (command !== 'SELECT' || /now|time|date|julianday|unixepoch/i.test(text)) this.#storeTime();
    if (isDdl) this.#prepared.clear();
    if (command === 'ROLLBACK') this.#storedTime = undefined;
    const cached = this.#prepared.get(text);
    const isScript = values.length === 0 && (isDdl || transactionControlOf(text) !== undefined);
    const parsed = isScript ? undefined : (cached?.[2] ?? parseStatement(text));
    if (!parsed?.text) {
      this.driver.exec(text);
      return { command, rowCount: null, rows: [], fields: [] };
    }
    const [prepared, fields] = cached ?? this.#prepare(parsed.text);
    this.#prepared.delete(text); // libsql cannot reuse a statement that has failed
    const args = argumentsFor(prepared, parsed, values);
    const rows = fields.length > 0 ? this.#readRows(prepared, args, statement.rowMode === 'array') : [];
    const rowCount = fields.length > 0 ? rows.length : countChanges(prepared, args)!;
    if (this.#isSimulated) evictOldest(this.#prepared.set(text, [prepared, fields, parsed]), MAX_PREPARED);
    const channel = /^(INSERT|UPDATE|DELETE)$/.test(command) && rowCount > 0 ? ENGINE_TABLE.exec(text)?.[0] : undefined;
    if (channel !== undefined) this.onNotification?.(channel, '');
    return { command, rowCount, rows, fields };
  }

  snapshot(): () => void {
    const schema = selectText(this, SCHEMA);
    const inserts = selectText(this, TABLES).flatMap(([name, withoutRowId]) =>
      this.#dumpTable(name!, withoutRowId === '0'),
    );
    const creates = (isTrigger: boolean): string[] =>
      schema.filter(([type]) => (type === 'trigger') === isTrigger).map(([, , text]) => text!);
    return () => {
      const drops = selectText(this, SCHEMA).map(([type, name]) => `DROP ${type} IF EXISTS ${quoted(name!)}`);
      const [foreignKeys] = selectText(this, 'PRAGMA foreign_keys').flat();
      const rebuild = ['BEGIN', ...drops, ...creates(false), ...inserts, ...creates(true), 'COMMIT'];
      this.driver.exec(['PRAGMA foreign_keys = 0', ...rebuild, `PRAGMA foreign_keys = ${foreignKeys}`].join('\n;'));
    };
  }

  simulate(): Cancel {
    // A column default such as `CURRENT_TIMESTAMP` cannot read the clock table, so it stores the real time. A trigger
    // then overwrites that value with the simulated time.
    const defaults = selectText(this, DEFAULTS).filter(([, , value]) => withSimulatedTime(value!) !== value);
    this.driver.exec('CREATE TEMP TABLE quorate_test_clock AS SELECT NULL AS now');
    if (defaults.length > 0) this.#makeTriggersPausable();
    for (const [at, [table, column, value]] of defaults.entries())
      this.driver.exec(`CREATE TEMP TRIGGER quorate_test_${at} AFTER INSERT ON ${quoted(table!)} BEGIN
        INSERT INTO quorate_test_pause VALUES (1);
        UPDATE ${quoted(table!)} SET ${quoted(column!)} = ${withSimulatedTime(value!)}
        WHERE rowid = NEW.rowid AND ${quoted(column!)} = (${value});
        DELETE FROM quorate_test_pause; END`);
    this.#isSimulated = true;
    this.#storeTime();
    return () => {
      this.#isSimulated = false;
      this.#storedTime = undefined;
      this.#prepared.clear();
      for (const at of defaults.keys()) this.driver.exec(`DROP TRIGGER IF EXISTS quorate_test_${at}`);
      this.driver.exec('DROP TABLE quorate_test_clock');
    };
  }

  /** Keeps the user's triggers from running while `quorate_test_pause` has a row. Restoring the snapshot undoes it. */
  #makeTriggersPausable(): void {
    this.driver.exec('CREATE TABLE IF NOT EXISTS quorate_test_pause (is_paused)');
    for (const [, name, text] of selectText(this, SCHEMA).filter(([type]) => type === 'trigger')) {
      const code = text!.replace(COMMENT_OR_QUOTED, (match) => ' '.repeat(match.length));
      const [when, begin] = [code.search(/\b(WHEN|(?<!\.)BEGIN)\b/i), code.search(/\b(?<!\.)BEGIN\b/i)];
      const condition = when < begin ? text!.slice(when + 'WHEN'.length, begin) : '1';
      this.driver.exec(`DROP TRIGGER ${quoted(name!)}; ${text!.slice(0, when)}
        WHEN NOT EXISTS (SELECT 1 FROM quorate_test_pause) AND (${condition}) ${text!.slice(begin)}`);
    }
  }

  #storeTime(): void {
    const now = systemClock.wall();
    if (!this.#isSimulated || now === this.#storedTime) return;
    this.#storedTime = now;
    this.driver.exec(`UPDATE quorate_test_clock SET now = '${new Date(now).toISOString()}'`);
  }

  #prepare(text: string): [Prepared, StatementResult['fields']] {
    const prepared = this.driver.prepare(this.#isSimulated ? withSimulatedTime(text) : text) as Prepared;
    const fields =
      prepared.reader === false
        ? []
        : prepared.columns().map((column) => ({ ...column, name: restoreColumnName(column.name) }));
    return [prepared, fields];
  }

  /** Returns the statements that refill a table. */
  #dumpTable(name: string, hasRowId: boolean): string[] {
    const declared = selectText(this, `SELECT name FROM pragma_table_info(${quoted(name, "'")})`).flat();
    const columns = [...(hasRowId ? ['rowid'] : []), ...declared.map((column) => quoted(column))];
    const table = quoted(name);
    const rows = selectText(this, `SELECT ${columns.map((column) => `quote(${column})`).join()} FROM ${table}`);
    return [
      `DELETE FROM ${table}`,
      ...rows.map((row) => `INSERT INTO ${table} (${columns.join()}) VALUES (${row.join()})`),
    ];
  }
}
