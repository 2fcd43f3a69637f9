import type { SqlDialect } from '../../../io/sql/database.js';
import { LOCKED_BY_BRANCH } from '../../../io/sql/errors.js';
import type { Column, TrackedTable } from './tracked-table.js';

/** The table that numbers the changes of all branches. */
export const LOG = 'quorate_undo';

/** The table that says to triggers of SQLite, which know no settings, for which branch they record. It has a row only within a transaction. */
export const CURRENT = 'quorate_branch';

/** Stands for the transaction while changes are undone, and triggers keep out. The space at the end makes it no id. */
export const UNDOING = 'quorate undoes ';

/** The statements that create the triggers of a table, and remove them. */
export interface Recorder {
  readonly create: (table: TrackedTable) => readonly string[];
  readonly drop: (table: TrackedTable) => readonly string[];
}

const rowOf = (row: 'OLD' | 'NEW', columns: readonly Column[]): string =>
  columns.map(({ name }) => `${row}.${name}`).join(', ');

/** Finds the lock of a row of the table. */
const hasKey = ({ key }: TrackedTable, row: 'OLD' | 'NEW'): string =>
  key.map(({ name, new: lock }) => `${lock} = ${row}.${name}`).join(' AND ');

/**
 * The statements that create the tables beside a table.
 *
 * @param name - the type of names
 */
export function createImages({ undo, lock, columns, key, bareName }: TrackedTable, name: string): readonly string[] {
  const images = columns.map((column) => `${column.old} ${column.type}, ${column.new} ${column.type}`);
  const keys = key.map((column) => `${column.new} ${column.type}`);
  return [
    `CREATE TABLE ${undo} (seq bigint NOT NULL PRIMARY KEY, ${images.join(', ')})`,
    `CREATE TABLE ${lock} (${keys.join(', ')}, transaction_id ${name} NOT NULL, branch ${name} NOT NULL)`,
    `CREATE UNIQUE INDEX quorate_k_${bareName} ON ${lock} (${key.map((column) => column.new).join(', ')})`,
    `CREATE INDEX quorate_t_${bareName} ON ${lock} (transaction_id, branch)`,
  ];
}

const postgres: Recorder = {
  create(table) {
    const { name, bareName, undo, lock, columns, key } = table;
    const takeLock = (row: 'OLD' | 'NEW'): string => `
      IF is_recorded THEN
        INSERT INTO ${lock} VALUES (${rowOf(row, key)}, tx, current_setting('quorate.branch')) ON CONFLICT DO NOTHING;
      END IF;
      SELECT transaction_id INTO holder FROM ${lock} WHERE ${hasKey(table, row)};
      IF holder <> tx THEN RAISE lock_not_available USING MESSAGE = '${LOCKED_BY_BRANCH}', TABLE = '${bareName}'; END IF;`;
    const images = columns.map((column) => `${column.old}, ${column.new}`).join(', ');
    const values = columns.map((column) => `OLD.${column.name}, NEW.${column.name}`).join(', ');
    const body = `
    DECLARE
      tx text := COALESCE(current_setting('quorate.transaction', true), '');
      is_recorded boolean := tx <> '';
      holder text;
      number bigint;
    BEGIN
      IF tx = '${UNDOING}' THEN RETURN NULL; END IF;
      IF TG_OP = 'TRUNCATE' THEN
        IF is_recorded OR EXISTS (SELECT FROM ${lock}) THEN
          RAISE EXCEPTION 'TRUNCATE cannot be undone, and distributed transactions work at ${name}; use DELETE';
        END IF;
        RETURN NULL;
      END IF;
      IF TG_OP = 'UPDATE' THEN is_recorded := is_recorded AND NOT record_image_eq(OLD, NEW); END IF;
      IF TG_OP <> 'INSERT' THEN ${takeLock('OLD')} END IF;
      IF TG_OP <> 'DELETE' THEN ${takeLock('NEW')} END IF;
      IF is_recorded THEN
        INSERT INTO ${LOG} (transaction_id, branch, table_name) VALUES (tx, current_setting('quorate.branch'), '${name}')
          RETURNING seq INTO number;
        INSERT INTO ${undo} (seq, ${images}) VALUES (number, ${values});
      END IF;
      RETURN NULL;
    END`;
    const run = `EXECUTE FUNCTION ${undo}()`;
    return [
      `CREATE OR REPLACE FUNCTION ${undo}() RETURNS trigger LANGUAGE plpgsql AS $quorate$${body}$quorate$`,
      // The name sorts behind those of foreign keys: what they cascade to is recorded before the row itself, and restored after it.
      `CREATE TRIGGER quorate_${bareName} AFTER INSERT OR UPDATE OR DELETE ON ${name} FOR EACH ROW ${run}`,
      `CREATE TRIGGER quorate_t_${bareName} BEFORE TRUNCATE ON ${name} FOR EACH STATEMENT ${run}`,
    ];
  },
  drop: ({ name, bareName }) => [
    `DROP TRIGGER IF EXISTS quorate_${bareName} ON ${name}`,
    `DROP TRIGGER IF EXISTS quorate_t_${bareName} ON ${name}`,
  ],
};

/** What happens to a row, and which images of it there are. */
const EVENTS = [
  { event: 'INSERT', rows: ['NEW'] },
  { event: 'UPDATE', rows: ['OLD', 'NEW'] },
  { event: 'DELETE', rows: ['OLD'] },
] as const;

const triggerOf = ({ name, bareName }: TrackedTable, event: string): string => {
  const schema = name.slice(0, name.length - bareName.length);
  return `${schema}quorate_${event[0]!.toLowerCase()}_${bareName}`;
};

const dropTriggers = (table: TrackedTable): string[] =>
  EVENTS.map(({ event }) => `DROP TRIGGER IF EXISTS ${triggerOf(table, event)}`);

/** The images that an event has, in the columns of the table of undo rows. */
function imagesOf(
  { columns }: TrackedTable,
  rows: readonly ('OLD' | 'NEW')[],
): readonly [names: string, values: string] {
  const names = rows.flatMap((row) => columns.map((column) => (row === 'OLD' ? column.old : column.new)));
  return [names.join(', '), rows.map((row) => rowOf(row, columns)).join(', ')];
}

const mysql: Recorder = {
  create(table) {
    const { name, undo, lock, columns, key } = table;
    const bytes = (column: Column, value: string): string => (column.isText ? `CAST(${value} AS BINARY)` : value);
    const isSame = columns.map(
      (column) => `${bytes(column, `OLD.${column.name}`)} <=> ${bytes(column, `NEW.${column.name}`)}`,
    );
    return EVENTS.map(({ event, rows }) => {
      const takeLock = (row: 'OLD' | 'NEW'): string => `
        IF is_recorded THEN
          INSERT INTO ${lock} VALUES (${rowOf(row, key)}, tx, @quorate_branch) ON DUPLICATE KEY UPDATE branch = branch;
        END IF;
        SET holder = (SELECT transaction_id FROM ${lock} WHERE ${hasKey(table, row)} LOCK IN SHARE MODE);
        IF holder <> tx THEN SIGNAL SQLSTATE '45000' SET MYSQL_ERRNO = 1205, MESSAGE_TEXT = '${LOCKED_BY_BRANCH}'; END IF;`;
      const [images, values] = imagesOf(table, rows);
      const isChange = event === 'UPDATE' ? `NOT (${isSame.join(' AND ')})` : 'TRUE';
      return `CREATE TRIGGER ${triggerOf(table, event)} AFTER ${event} ON ${name} FOR EACH ROW BEGIN
        DECLARE tx, holder varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin;
        DECLARE is_recorded boolean;
        SET tx = COALESCE(@quorate_transaction, '');
        SET is_recorded = tx <> '' AND ${isChange};
        IF tx <> '${UNDOING}' THEN
          ${rows.map(takeLock).join('')}
          IF is_recorded THEN
            INSERT INTO ${LOG} (transaction_id, branch, table_name) VALUES (tx, @quorate_branch, '${name}');
            INSERT INTO ${undo} (seq, ${images}) VALUES (LAST_INSERT_ID(), ${values});
          END IF;
        END IF;
      END`;
    });
  },
  drop: dropTriggers,
};

const sqlite: Recorder = {
  create(table) {
    const { name, undo, lock, columns, key } = table;
    const isSame = columns.map((column) => `OLD.${column.name} COLLATE BINARY IS NEW.${column.name}`).join(' AND ');
    return EVENTS.map(({ event, rows }) => {
      const isChange = event === 'UPDATE' ? `NOT (${isSame})` : 'TRUE';
      const takeLock = (row: 'OLD' | 'NEW'): string => `
        SELECT RAISE(ABORT, '${LOCKED_BY_BRANCH}') FROM ${lock}
          WHERE ${hasKey(table, row)} AND transaction_id IS NOT (SELECT transaction_id FROM ${CURRENT});
        INSERT INTO ${lock} SELECT ${rowOf(row, key)}, transaction_id, branch FROM ${CURRENT}
          WHERE ${isChange} AND NOT EXISTS (SELECT 1 FROM ${lock} WHERE ${hasKey(table, row)});`;
      const [images, values] = imagesOf(table, rows);
      return `CREATE TRIGGER ${triggerOf(table, event)} AFTER ${event} ON ${name}
        WHEN NOT EXISTS (SELECT 1 FROM ${CURRENT} WHERE transaction_id = '${UNDOING}') BEGIN
        ${rows.map(takeLock).join('')}
        INSERT INTO ${LOG} (transaction_id, branch, table_name) SELECT transaction_id, branch, '${name}' FROM ${CURRENT}
          WHERE ${isChange};
        INSERT INTO ${undo} (seq, ${images}) SELECT last_insert_rowid(), ${values} FROM ${CURRENT} WHERE ${isChange};
      END`;
    });
  },
  drop: dropTriggers,
};

/** How each database records changes. */
export const recorders: Readonly<Record<SqlDialect, Recorder>> = { postgres, mysql, sqlite };
