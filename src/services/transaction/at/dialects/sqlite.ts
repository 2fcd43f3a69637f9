/**
 * Automatic undo (AT) on SQLite: the catalog queries, the triggers that lock rows and record their old and new values
 * (images), and the statements that restore rows. SQLite has no session variables, so triggers read the running
 * transaction branch from the `CURRENT_BRANCH` table.
 */
import { LOCKED_BY_BRANCH } from '../../../../engines/sql/errors.ts';
import type { Query } from '../../../../engines/sql/query.ts';
import { statement } from '../../../../engines/sql/statement.ts';
import {
  columnOf,
  isOurs,
  isTrue,
  read,
  triggerOf,
  type Column,
  type Dialect,
  type Side,
  type TrackedTable,
} from '../dialect.ts';
import {
  joinConditions,
  createLock,
  EVENTS,
  imagesOf,
  isLockOf,
  joinColumns,
  lockColumns,
  restoreFromImages,
} from '../fragments.ts';
import { CURRENT_BRANCH, LOG, MAX_SUFFIX_LENGTH, quoted, tableName, UNRECORDED, type TableName } from '../names.ts';

const select = (query: Query, text: string, ...values: unknown[]) => statement('sqlite', text)(query, ...values);

const literal = (text: string): string => `'${text.replaceAll("'", "''")}'`;

/** A table that has a row only during an undo, with the sequence number of the change being restored. */
const UNDOING_TABLE = 'quorate_undoing';
const CREATE_UNDOING_TABLE = `CREATE TABLE IF NOT EXISTS ${UNDOING_TABLE} (seq integer)`;

/**
 * Lists the columns of table `$1`. A user's `ANY` column is reported without a type: our helper tables are not STRICT,
 * so only an untyped column stores values there without conversion.
 */
const COLUMNS = `
  SELECT c.name AS label, hidden IN (2, 3) AS is_generated, pk > 0 AS is_key,
    CASE upper(type) WHEN 'ANY' THEN CASE WHEN substr($1, 1, 8) = 'quorate_' THEN type ELSE '' END ELSE type END AS type
  FROM pragma_table_xinfo($1, 'main') c WHERE hidden <> 1`;

const TRIGGERS = `
  SELECT name, sql AS body, 0 AS is_before, 1 AS is_enabled FROM sqlite_master
  WHERE type = 'trigger' AND tbl_name = $1 COLLATE NOCASE ORDER BY rowid DESC`;

const DEPENDENTS = `
  SELECT DISTINCT m.name FROM sqlite_master m, pragma_foreign_key_list(m.name) f
  WHERE m.type = 'table' AND f."table" = $1 COLLATE NOCASE
    AND (f.on_delete NOT IN ('NO ACTION', 'RESTRICT') OR f.on_update NOT IN ('NO ACTION', 'RESTRICT'))`;

/**
 * Lists every table on which `install` might have been called; false positives are allowed. It finds tables by our
 * triggers, and by the names of their lock tables, because a migration that rebuilds a table drops its triggers. Long
 * or unusual table names are hashed in the lock table's name, so all tables with such names are listed too.
 */
const POSSIBLY_INSTALLED_TABLES = `
  SELECT tbl_name AS name FROM sqlite_master WHERE type = 'trigger' AND substr(name, 1, 10) = 'quorate_i_'
  UNION SELECT substr(name, 14) FROM sqlite_master WHERE type = 'table' AND substr(name, 1, 13) = 'quorate_lock_'
  UNION SELECT name FROM sqlite_master WHERE type = 'table' AND length(name) BETWEEN 1 AND 100
    AND (name GLOB '*[^a-zA-Z0-9_]*' OR name GLOB '[0-9]*' OR length(name) > ${MAX_SUFFIX_LENGTH})`;

const TOUCHED_TABLES = `
  SELECT name, is_written, schema_version FROM pragma_schema_version, (
    SELECT name, 0 AS is_written FROM (${POSSIBLY_INSTALLED_TABLES})
    UNION SELECT table_name, 1 FROM ${LOG} WHERE transaction_id = $1 AND branch = $2)`;

const RENAMED_TABLES = `
  SELECT tbl_name AS name FROM sqlite_master
  WHERE type = 'trigger' AND name = $1 COLLATE NOCASE AND tbl_name <> $2 COLLATE NOCASE`;

const UNIQUE_KEYS = `
  SELECT i.name AS name, i.origin, m.sql, c.name AS label, c.coll FROM pragma_index_list($1) i
  JOIN pragma_index_xinfo(i.name) c LEFT JOIN sqlite_master m ON m.name = i.name WHERE i."unique" AND c.key ORDER BY i.name, c.seqno`;

const exactlyEqualSql = (left: string, right: string): string =>
  `${left} COLLATE BINARY IS ${right} AND typeof(${left}) = typeof(${right})`;

/**
 * The name of the scratch table that holds copies of the rows which a running REPLACE may delete because of a unique
 * key conflict.
 */
const conflictTableOf = ({ suffix }: TableName): string => `quorate_held_${suffix}`;

/** Extracts the indexed expressions and the WHERE condition from a CREATE INDEX statement. */
function parseIndex(text: string): { readonly terms: string; readonly where: string } {
  let [depth, start] = [0, 0];
  for (const { 0: token, index } of text.matchAll(/'[^']*'|"[^"]*"|`[^`]*`|\[[^\]]*\]|[()]/g)) {
    if (token === '(' && depth++ === 0) start = index + 1;
    if (token !== ')' || --depth > 0) continue;
    const terms = text.slice(start, index).replace(/\s(ASC|DESC)\s*(?=,|$)/gi, '');
    return { terms, where: text.slice(index + 1).replace(/^\s*(WHERE\b)?/i, '') || 'TRUE' };
  }
  return { terms: 'NULL', where: 'TRUE' };
}

/** For each unique key, the condition that finds the row which has the values of `NEW`. */
async function conflictsOf(query: Query, { table, key }: TrackedTable): Promise<string[]> {
  const rows = await select(query, UNIQUE_KEYS, table);
  const name = (row: Readonly<Record<string, unknown>>): string => quoted('sqlite', String(row['label']));
  const asRow = (await select(query, COLUMNS, table)).map((row) => `NEW.${name(row)} AS ${name(row)}`).join(', ');
  const conflicts = Array.from(new Set(rows.map((row) => row['name'])), (index) => {
    const terms = rows.filter((row) => row['name'] === index);
    const { terms: text, where } = parseIndex(String(terms[0]!['sql']));
    const isEqual = terms.some((row) => row['label'] === null)
      ? `(${text}) = (SELECT ${text} FROM (SELECT ${asRow}))`
      : terms.map((row) => `${name(row)} = NEW.${name(row)} COLLATE ${String(row['coll'])}`).join(' AND ');
    return `${isEqual} AND (${where}\n)`;
  });
  return [joinConditions(key, (column) => `${column.name} = NEW.${column.name}`), ...conflicts];
}

/**
 * Locks and records the rows that REPLACE has deleted. SQLite runs no trigger for them without `recursive_triggers`,
 * and that setting would break the user's own triggers. So conflicting rows are copied before a change; any that are
 * missing afterwards were replaced.
 */
function recordReplaced(table: TrackedTable, isUpdate: boolean): string {
  const { sql, undo, lock, key } = table;
  const hasKeyOf = (row: string): string => joinConditions(key, ({ name }) => `${row}.${name} IS h.${name}`);
  const isOverwritten = `${hasKeyOf('NEW')}${isUpdate ? ` AND NOT (${hasKeyOf('OLD')})` : ''}`;
  const isGone = `(${isOverwritten} OR NOT EXISTS (SELECT 1 FROM ${sql} t WHERE ${hasKeyOf('t')}))`;
  const replacedRows = `${conflictTableOf(table)} h WHERE ${isGone}`;
  const [images, values] = imagesOf(table, ['old'], () => 'h');
  return `
    SELECT RAISE(ABORT, '${LOCKED_BY_BRANCH}') FROM ${replacedRows} AND EXISTS (SELECT 1 FROM ${lock} k
      WHERE ${isLockOf(table, 'h')} AND k.transaction_id IS NOT (SELECT transaction_id FROM ${CURRENT_BRANCH}));
    INSERT INTO ${lock} (${lockColumns(table)}) SELECT ${joinColumns(key, ({ name }) => `h.${name}`)}, b.transaction_id, b.branch
      FROM ${CURRENT_BRANCH} b, ${replacedRows} AND NOT EXISTS (SELECT 1 FROM ${lock} WHERE ${isLockOf(table, 'h')});
    INSERT INTO ${LOG} (transaction_id, branch, table_name)
      SELECT b.transaction_id, b.branch, ${literal(table.text)} FROM ${CURRENT_BRANCH} b, ${replacedRows};
    INSERT INTO ${undo} (seq, ${images})
      SELECT (SELECT max(seq) FROM ${LOG}) + 1 - row_number() OVER (), ${values} FROM ${CURRENT_BRANCH} b, ${replacedRows};
    DELETE FROM ${conflictTableOf(table)} ${isUpdate ? `WHERE _rowid_ IN (SELECT h._rowid_ FROM ${replacedRows})` : ''};`;
}

/** The body of the trigger that locks a row and records its change. */
function recordTriggerBody(table: TrackedTable, sides: readonly Side[]): string {
  const { undo, lock, columns, key } = table;
  const isSame = joinConditions(columns, ({ name }) => exactlyEqualSql(`OLD.${name}`, `NEW.${name}`));
  const isChange = sides.length === 2 ? `NOT (${isSame})` : 'TRUE';
  const takeLock = (row: Side): string => `
    SELECT RAISE(ABORT, '${LOCKED_BY_BRANCH}') FROM ${lock}
      WHERE ${isLockOf(table, row)} AND transaction_id IS NOT (SELECT transaction_id FROM ${CURRENT_BRANCH});
    INSERT INTO ${lock} (${lockColumns(table)}) SELECT ${joinColumns(key, ({ name }) => `${row}.${name}`)}, transaction_id, branch
      FROM ${CURRENT_BRANCH} WHERE ${isChange} AND NOT EXISTS (SELECT 1 FROM ${lock} WHERE ${isLockOf(table, row)});`;
  const deleteCopy = `DELETE FROM ${conflictTableOf(table)} WHERE ${joinConditions(columns, ({ name }) => exactlyEqualSql(name, `OLD.${name}`))};`;
  const [images, values] = imagesOf(table, sides);
  return `
    ${sides.includes('old') ? deleteCopy : ''}
    ${sides.includes('new') ? recordReplaced(table, sides.length === 2) : ''}
    ${sides.map(takeLock).join('')}
    INSERT INTO ${LOG} (transaction_id, branch, table_name) SELECT transaction_id, branch, ${literal(table.text)} FROM ${CURRENT_BRANCH}
      WHERE ${isChange};
    INSERT INTO ${undo} (seq, ${images}) SELECT last_insert_rowid(), ${values} FROM ${CURRENT_BRANCH} WHERE ${isChange};`;
}

async function createTriggers(query: Query, table: TrackedTable, stamp: string): Promise<readonly string[]> {
  const { sql, suffix, columns, key } = table;
  const conflictTable = conflictTableOf(table);
  const conflicts = (await conflictsOf(query, table)).map((conflict) => `(${conflict})`).join(' OR ');
  const copyConflicts = `INSERT INTO ${conflictTable} SELECT ${joinColumns(columns, ({ name }) => name)} FROM ${sql} WHERE (${conflicts})`;
  const isOther = `NOT (${joinConditions(key, ({ name }) => `${name} IS OLD.${name}`)})`;
  const isCopied = `EXISTS (SELECT 1 FROM ${conflictTable} h WHERE ${joinConditions(key, ({ name }) => `h.${name} IS ${sql}.${name}`)})`;
  const create = (letters: string, when: string, body: string): string =>
    `CREATE TRIGGER quorate_${letters}_${suffix} ${when} ON ${sql}
     WHEN NOT EXISTS (SELECT 1 FROM ${CURRENT_BRANCH} WHERE transaction_id = '${UNRECORDED}') BEGIN /* ${stamp} */ ${body} END`;
  return [
    CREATE_UNDOING_TABLE,
    `DROP TABLE IF EXISTS ${conflictTable}`,
    `CREATE TABLE ${conflictTable} (${joinColumns(columns, ({ name }) => name)})`,
    create('bi', 'BEFORE INSERT', `DELETE FROM ${conflictTable}; ${copyConflicts};`),
    create('bu', 'BEFORE UPDATE', `${copyConflicts} AND ${isOther} AND NOT ${isCopied};`),
    ...EVENTS.map(({ event, letter, sides }) => create(letter, `AFTER ${event}`, recordTriggerBody(table, sides))),
  ];
}

const namesOf = (rows: readonly Readonly<Record<string, unknown>>[]): TableName[] =>
  rows.map((row) => tableName('sqlite', null, String(row['name'])));

const fingerprintOf = (value: string): string =>
  `CASE typeof(${value}) WHEN 'text' THEN 't' || hex(${value}) ELSE quote(${value}) END`;

/** SQLite 3.35 and later. */
export const sqlite: Dialect = {
  name: 'sqlite',
  checksStatements: false,
  equals: 'IS', // a part of a key may be null
  isUndoing: `EXISTS (SELECT 1 FROM ${UNDOING_TABLE})`,
  branch: {
    begin: [`INSERT INTO ${CURRENT_BRANCH} (transaction_id, branch) VALUES ($1, $2)`],
    end: [`DELETE FROM ${CURRENT_BRANCH}`],
  },
  undo: {
    begin: ['PRAGMA defer_foreign_keys = ON', CREATE_UNDOING_TABLE, `INSERT INTO ${UNDOING_TABLE} VALUES (0)`],
    end: [`DELETE FROM ${UNDOING_TABLE}`],
  },
  checkDeferred: [], // only COMMIT runs deferred checks

  async columns(query, { schema, table, suffix }, of) {
    if (schema !== null) return []; // triggers of an attached database cannot reach the log
    return (await select(query, COLUMNS, of === 'table' ? table : `quorate_${of}_${suffix}`)).map(columnOf);
  },
  imageType: ({ type }) => type,
  targetName: (_, { sql }) => Promise.resolve(sql),
  async triggers(query, { table }) {
    const triggers = (await select(query, TRIGGERS, table)).map(triggerOf);
    // Report our trigger as disabled, so that it is reinstalled, if a user's trigger is newer. SQLite fires the newest
    // trigger first, and ours must record a change before a user's trigger causes another.
    return triggers.map((trigger, index) => ({
      ...trigger,
      isEnabled: !isOurs(trigger) || triggers.slice(0, index).every(isOurs),
    }));
  },
  dependents: async (query, { table }) => namesOf(await select(query, DEPENDENTS, table)),
  unmetRequirement: () => Promise.resolve(undefined),
  hazards: () => Promise.resolve([]),
  hidesRows: () => Promise.resolve(false),
  installedTables: async (query) => namesOf(await read(query, POSSIBLY_INSTALLED_TABLES)),
  touchedTables: async (query, { transaction, branch }) =>
    (await select(query, TOUCHED_TABLES, transaction, branch)).map((row) => {
      const [name, isWritten] = [String(row['name']), isTrue(row['is_written'])];
      return { table: isWritten ? name : quoted('sqlite', name), version: String(row['schema_version']), isWritten };
    }),
  logOf: () => Promise.resolve('own'),
  predecessors: async (query, { table, suffix }) =>
    namesOf(await select(query, RENAMED_TABLES, `quorate_i_${suffix}`, table)),

  migrate: (database, _, work) => database.transaction((query) => work(query, () => Promise.resolve())),
  createLock: (table) => createLock('sqlite', table),
  rekeyLock: (table) => [`DROP TABLE ${table.lock}`, ...createLock('sqlite', table)],
  upgradeLock: () => [],
  retype(table, column, type, isLock) {
    if (isLock) return []; // lock keys are only compared with the table's keys, and the column is indexed
    return [
      `ALTER TABLE ${table} ADD retyped ${type}`,
      `UPDATE ${table} SET retyped = ${column}`,
      `ALTER TABLE ${table} DROP ${column}`,
      `ALTER TABLE ${table} RENAME retyped TO ${column}`,
    ];
  },
  createTriggers,
  triggerCount: 5,
  dropTrigger: (_, trigger) => `DROP TRIGGER ${quoted('sqlite', trigger)}`,
  dropHelpers: (name) => [`DROP TABLE IF EXISTS ${conflictTableOf(name)}`],

  fingerprint(columns, valueOf) {
    // Concatenate as a balanced tree, because SQLite limits the depth of an expression.
    const join = (part: readonly Column[]): string =>
      part.length === 1
        ? fingerprintOf(valueOf(part[0]!))
        : `(${join(part.slice(0, part.length >> 1))} || ',' || ${join(part.slice(part.length >> 1))})`;
    return join(columns);
  },
  async guard(query, table) {
    if ((await sqlite.triggers(query, table)).every(isOurs)) return { begin: [], end: [] };
    const name = `quorate_keep_${table.suffix}`;
    const isRestored = joinConditions(table.columns, (column) =>
      exactlyEqualSql(`u.${column.old}`, `OLD.${column.name}`),
    );
    const create = `CREATE TEMP TRIGGER ${name} BEFORE UPDATE ON main.${table.sql}
      WHEN EXISTS (SELECT 1 FROM ${UNDOING_TABLE} JOIN ${table.undo} u USING (seq) WHERE ${isRestored}) BEGIN SELECT RAISE(IGNORE); END`;
    return { begin: [create], end: [`DROP TRIGGER temp.${name}`] };
  },
  suspend: (name, trigger) => ({ begin: [sqlite.dropTrigger(name, trigger.name)], end: [trigger.text] }),
  restore: (restore) => [
    `UPDATE ${UNDOING_TABLE} SET seq = ${restore.kind === 'delete' ? 0 : restore.seqs[0]!}`,
    ...restoreFromImages(sqlite, restore),
  ],
  deleteChanges: (table, seqs) => `DELETE FROM ${table} WHERE seq IN (${seqs.join(', ')})`,
  deleteLocks: ({ lock }) => `DELETE FROM ${lock}`,
};
