import type { SqlDialect } from '../../../engines/sql/database.ts';
import type { Row } from '../../../engines/sql/query.ts';
import { createTableSql, exactTextTypes, type TableShape } from '../../../engines/sql/schema.ts';
import type { Columns, SqlSession } from '../../../engines/sql/session.ts';
import { columnTypes } from '../../../engines/sql/table.ts';
import { numberOrNull, raw, textOf, textOrNull } from '../../../engines/sql/template.ts';
import { recordBytes, type NewRecord, type StoredRecord, type StreamInfo } from '../engine.ts';
import { customIdDigest } from '../given-ids.ts';

type Table = 'streams' | 'partitions' | 'versions' | 'pending' | 'records';

/** Accesses the stream tables through one connection. */
export type StreamSession = SqlSession<Table>;

/**
 * The table definitions. `part` identifies a partition, and `place` is a record's offset. `line` links a record to a
 * `path` (primary key) of the `versions` table: the path of its key in a versioned stream, and otherwise the path of
 * its user-supplied id.
 *
 * No two indexes of a table begin with the same column, so the query planner cannot choose the wrong index, whatever
 * its statistics say.
 */
function tableShapes(dialect: SqlDialect): Readonly<Record<Table, TableShape>> {
  const { name, text } = exactTextTypes(dialect);
  const record = `appended_at bigint NOT NULL, version bigint, bytes integer NOT NULL, part ${name} NOT NULL, id ${name} NOT NULL,
    record_key ${name}, line ${name}, headers ${text} NOT NULL, data ${text} NOT NULL`;
  const byLine = ['line', 'line, version', 'line IS NOT NULL'] as const;
  return {
    streams: {
      columns: `name ${name} NOT NULL PRIMARY KEY, id ${name} NOT NULL, parts integer NOT NULL, hash ${name} NOT NULL,
        versioned smallint NOT NULL, max_bytes bigint, max_age_ms bigint`,
    },
    // Each row also serves as its partition's lock. User transactions never take this lock.
    partitions: {
      columns: `part ${name} NOT NULL PRIMARY KEY, start_at bigint NOT NULL DEFAULT 0, end_at bigint NOT NULL DEFAULT 0,
        bytes bigint NOT NULL DEFAULT 0, last_at bigint NOT NULL DEFAULT 0`,
    },
    // The versions of the keys and ids of versioned streams. Each row also serves as the lock on its key or id.
    versions: { columns: `path ${name} NOT NULL PRIMARY KEY, version bigint NOT NULL` },
    // Records that user transactions have appended, and that have no offset yet. `isBusy` marks a table with a high
    // rate of inserts and deletes.
    pending: {
      columns: `seq ${columnTypes[dialect].serial}, ${record}`,
      indexes: [['order', 'part, seq'], ['id', 'id'], byLine],
      isBusy: true,
    },
    records: {
      columns: `place bigint NOT NULL, ${record}, PRIMARY KEY (part, place),
        ${dialect === 'mysql' ? 'UNIQUE by_id' : 'UNIQUE'} (id, part)`,
      indexes: [byLine],
    },
  };
}

/** The statements that create the tables. The `records` table comes last. */
export function schemaOf(dialect: SqlDialect, prefix: string): readonly string[] {
  return Object.entries(tableShapes(dialect)).flatMap(([table, shape]) =>
    createTableSql(dialect, `${prefix}_${table}`, shape),
  );
}

/** The value of the `part` column for a partition. */
export const partOf = ({ id }: Pick<StreamInfo, 'id'>, partition: number): string => `${id}/${partition}`;

/** The `part` values of all partitions of a stream. */
export const partsOf = (stream: Pick<StreamInfo, 'id' | 'partitions'>): string[] =>
  Array.from({ length: stream.partitions }, (_, partition) => partOf(stream, partition));

/** The value of the `line` and `path` columns for a key of a versioned stream. */
export const keyPathOf = (part: string, key: string): string => `${part}/k${key}`;

/** The value of the `path` column for a record id. */
export const idPathOf = (part: string, id: string): string => `${part}/r${id}`;

/**
 * The value of the `line` and `path` columns for a record with a custom (user-supplied) id in an unversioned stream;
 * `null` for a generated id.
 */
export function customIdPathOf(stream: StreamInfo, part: string, record: NewRecord): string | null {
  const words = customIdDigest(stream, record)?.map((word) => word.toString(36));
  return words === undefined ? null : `${part}/g${words.join('.')}`;
}

/**
 * The values stored about a partition's last trim. `start` is the first offset that was kept, and `time` is the time of
 * the last record removed. The other three track the ids of trimmed records; see `trimmed-ids.ts`.
 */
export const TRIM_FIELDS = ['start', 'time', 'count', 'evicted', 'remembered'] as const;

/** The key of a row that describes the last trim. These rows reuse the `versions` table as a key-value store. */
export const trimPath = (part: string, field: (typeof TRIM_FIELDS)[number]): string => `${part}/t${field}`;

/** The version of a key that was erased. */
export const ERASED = -1;

/** The columns that are copied from `pending` to `records`. */
export const CONTENT_COLUMNS = raw('version, bytes, part, id, record_key, line, headers, data');

/** A record that is about to be written. */
export interface NewRecordRow extends Columns {
  readonly part: string;
  readonly id: string;
  readonly bytes: number;
}

export function toRecordRow(
  part: string,
  record: NewRecord,
  version: number | null,
  customIdPath: string | null = null,
): NewRecordRow {
  const { id, key, headers, data } = record;
  const line = version === null ? customIdPath : keyPathOf(part, key!);
  return {
    version,
    bytes: recordBytes(record),
    part,
    id,
    record_key: key,
    line,
    headers: JSON.stringify(headers),
    data,
  };
}

/** The columns that {@link recordOf} needs in addition to `place`, which holds the offset. */
export const RECORD_COLUMNS = raw('appended_at, version, id, record_key, headers, data');

export function recordOf(row: Row): StoredRecord {
  const headers = textOf(row['headers']);
  return {
    id: textOf(row['id']),
    key: textOrNull(row['record_key']),
    data: textOf(row['data']),
    headers: headers === '{}' ? {} : (JSON.parse(headers) as StoredRecord['headers']),
    offset: Number(row['place']),
    time: Number(row['appended_at']),
    version: numberOrNull(row['version']),
  };
}
