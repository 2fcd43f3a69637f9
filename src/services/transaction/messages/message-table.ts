/**
 * The SQL table behind the outbox, notifications and half messages. Relays (background senders) read due messages from
 * it, and record each success or failure in it.
 */
import { wallForDueTimes } from '../../../clock/due-time.ts';
import { InvalidOptionError, QuorateError } from '../../../core/errors.ts';
import { observeRetry } from '../../../core/waiting/index.ts';
import { autocommitWrite } from '../../../engines/sql/autocommit.ts';
import type { Database } from '../../../engines/sql/database.ts';
import { classifySqlError, fullReasonOf } from '../../../engines/sql/errors.ts';
import { scopeToCall } from '../../../engines/sql/pool-share.ts';
import type { DriverQuery, Row } from '../../../engines/sql/query.ts';
import { afterCommit } from '../../../engines/sql/statements.ts';
import {
  checkName,
  inAppSchema,
  OWN_SCHEMA,
  readLimitOption,
  SqlTable,
  storableReason,
  type ColumnTypes,
} from '../../../engines/sql/table.ts';
import { toJsonText } from '../../../traffic/rpc/json.ts';
import { IN_XA } from '../xa/engine.ts';
import type { FailingMessage } from './message.ts';
import { leaseTable, rangeOf } from './range-leases.ts';

/** A message as it is stored. */
export interface StoredMessage {
  /** The row's serial `id` column, which gives the insertion order. */
  readonly place: number;
  readonly id: string;
  readonly key: string;
  /** The body, as JSON. */
  readonly text: string;
  /** The number of failed attempts. */
  readonly attempts: number;
  /** The reason for the last failure, or `null`. */
  readonly reason: string | null;
  /** When the message is due, in milliseconds since 1970. 0 if it only waits for its turn, or was already sent. */
  readonly due: number;
  /** The trace in which the message was added, if the table stores traces. */
  readonly traceparent?: string | undefined;
}

/** The fields needed to insert a message. */
export type NewMessage = Pick<StoredMessage, 'id' | 'key' | 'text' | 'traceparent'> & { readonly due?: number };

/** The maximum body size, in characters of JSON. A relay keeps hundreds of bodies in memory. */
const MAX_TEXT_LENGTH = 1_000_000;

/** The maximum total size of the bodies in a list of failing messages, in characters. */
const MAX_LISTED_LENGTH = 4 * MAX_TEXT_LENGTH;

/** The due time of a failed message that is never retried: the maximum `Date` value. */
export const NEVER = 8.64e15;

export const COLUMNS = 'id, message_id, message_key, body, attempts, reason, due';

const TRACE_COLUMN = 'traceparent text';

/** How many messages a table has. */
export interface MessageCount {
  /** The number of unsent messages, including failed ones. */
  readonly waiting: number;
  /** The number of messages that failed, and wait for a retry. */
  readonly failing: number;
  /** How long the oldest message has waited, in milliseconds. */
  readonly oldestMs: number;
}

/**
 * How messages are ordered: by due time (`due`), or FIFO per key, where a delayed message blocks later messages of its
 * key (`keys`).
 */
export type MessageOrder = 'due' | 'keys';

/** One read by a relay: untried messages, and due retries with the fewest failures first. */
type MessageBatch = Readonly<Record<'fresh' | 'retries', readonly StoredMessage[]>>;

type WantedKinds = Readonly<Record<keyof MessageBatch, boolean>>;

/** Optional features of a message table. */
interface TableOptions {
  /** The PostgreSQL NOTIFY channel that announces new messages to other processes. */
  readonly channel?: string | undefined;
  /** Whether the table has a `traceparent` column. */
  readonly traces?: boolean;
  /** Extracts the body from a stored string that also has other fields. */
  readonly bodyOf?: (text: string) => unknown;
}

/** An SQL table of pending messages. */
export class MessageTable {
  readonly database: Database;
  readonly name: string;
  /** The name of the lease table, which assigns key ranges to relays. */
  readonly leases: string;
  readonly schema: readonly string[];
  readonly order: MessageOrder;
  /** Called when a transaction of this process has committed messages. */
  readonly listeners = new Set<() => void>();
  /** Returns the current time for setting and checking `due`, in milliseconds since 1970. */
  readonly now: () => number;
  /** The table's name in the statements for {@link run}. */
  protected readonly sql: string;
  readonly #insert: string;
  readonly #traces: boolean;
  readonly #table: SqlTable;
  readonly #bodyOf: (text: string) => unknown;

  constructor(database: Database, name: string, order: MessageOrder, options: TableOptions = {}) {
    const { channel, traces = false, bodyOf = JSON.parse } = options;
    const { dialect } = database;
    this.database = database;
    this.order = order;
    this.now = wallForDueTimes(database.clock);
    this.#traces = traces;
    this.#bodyOf = bodyOf;
    const index = (column: string): string => `${name.slice(name.indexOf('.') + 1)}_${column}`;
    const indexes = [['due', ' WHERE due > 0']];
    if (order === 'due') indexes.push(['message_key', '']);
    const columns = (types: ColumnTypes): readonly string[] => [
      `id ${types.serial}`,
      `message_id ${types.name} NOT NULL`,
      `message_key ${types.name} NOT NULL`,
      'key_range smallint NOT NULL',
      `body ${types.text} NOT NULL`,
      'added bigint NOT NULL',
      'attempts integer NOT NULL DEFAULT 0',
      'due bigint NOT NULL',
      `reason ${types.text}`,
      ...(traces ? [TRACE_COLUMN] : []),
      ...(order === 'due' ? ['UNIQUE (message_id)'] : []),
      ...(dialect === 'mysql' ? indexes.map(([column]) => `INDEX ${index(column!)} (${column})`) : []),
    ];
    this.#table = new SqlTable(database, inAppSchema(database, name), columns, order === 'due' ? 'created' : null);
    this.name = this.#table.name;
    this.sql = OWN_SCHEMA + this.name;
    const leases = leaseTable(database, `${name}_owners`);
    this.leases = leases.name;
    const createIndexes = indexes.map(
      ([key, rows]) => `CREATE INDEX IF NOT EXISTS ${index(key!)} ON ${this.name} (${key})${rows}`,
    );
    this.schema = [...this.#table.schema, ...(dialect === 'mysql' ? [] : createIndexes), ...leases.schema];
    const onConflict = order === 'due' && dialect !== 'mysql' ? ' ON CONFLICT DO NOTHING' : '';
    // Skip NOTIFY inside an XA branch, because PostgreSQL rejects PREPARE TRANSACTION after a NOTIFY.
    const notify = `, CASE WHEN current_setting('${IN_XA}', true) = 'on' THEN '' ELSE pg_notify('${channel}', '')::text END`;
    const returned = dialect === 'mysql' ? '' : ` RETURNING id${channel ? notify : ''}`;
    this.#insert = `INSERT INTO ${this.sql} (message_id, message_key, key_range, body, added, due${traces ? ', traceparent' : ''})
      VALUES ($1, $2, $3, $4, $5, $6${traces ? ', $7' : ''})${onConflict}${returned}`;
  }

  /** Creates the table if it is missing. */
  create(): Promise<void> {
    const migrations = this.#traces ? [`ALTER TABLE ${this.name} ADD COLUMN ${TRACE_COLUMN}`] : [];
    return this.#table.create([...this.schema, ...migrations]);
  }

  /** A message's group key, which determines its ordering and the relay that sends it. */
  groupOf({ id, key }: Pick<StoredMessage, 'id' | 'key'>): string {
    return this.order === 'keys' ? key : id;
  }

  /** Inserts a message. Returns `false` for a duplicate id, which only tables ordered by `due` detect. */
  async insert(query: DriverQuery, message: NewMessage): Promise<boolean> {
    const { id, key, text, due = 0, traceparent = null } = message;
    const names = [checkName('id', id), checkName('key', key), rangeOf(this.groupOf(message))];
    const now = Math.floor(this.now());
    try {
      const trace = this.#traces ? [traceparent] : [];
      const rows = await this.run(query, this.#insert, ...names, text, now, Math.ceil(due), ...trace);
      if (rows.length === 0 && this.database.dialect !== 'mysql') return false;
    } catch (error) {
      if (classifySqlError(error) !== 'duplicate') throw error;
      return false;
    }
    afterCommit(query, this.#notifyListeners);
    return true;
  }

  /** Like {@link insert}, but in its own transaction. */
  async add(message: NewMessage): Promise<boolean> {
    await this.#table.checkFormat();
    return autocommitWrite(this.database, (query) => this.insert(query, message));
  }

  readonly #notifyListeners = (): void => {
    for (const listener of this.listeners) listener();
  };

  /** The stored text of a message, or `undefined` if there is none. */
  async textOf(query: DriverQuery, id: string): Promise<string | undefined> {
    // A plain SELECT of MySQL may not see what was committed since the transaction began.
    const lock = this.database.dialect === 'mysql' ? ' LOCK IN SHARE MODE' : '';
    const [row] = await this.run(query, `SELECT body FROM ${this.sql} WHERE message_id = $1${lock}`, id);
    return row && String(row['body']);
  }

  /**
   * Reads the next messages in `ranges`: up to `limit` of each requested kind. Skips `busyGroups`, and messages whose
   * text starts with one of `skippedPrefixes`.
   */
  async take(
    ranges: readonly number[],
    busyGroups: readonly string[],
    limit: number,
    wanted: WantedKinds,
    skippedPrefixes: readonly string[] = [],
  ): Promise<MessageBatch> {
    if (ranges.length === 0) return { fresh: [], retries: [] };
    const now = Math.floor(this.now());
    const group = this.order === 'keys' ? 'message_key' : 'message_id';
    const isFree =
      busyGroups.length === 0 ? '' : ` AND ${group} NOT IN (${busyGroups.map((_, i) => `$${i + 1}`).join(', ')})`;
    const isNotSkipped = startsWithNone(skippedPrefixes, busyGroups.length + 1);
    const inRanges = `key_range IN (${ranges.join(', ')})`;
    const isDue = `due > 0 AND due <= ${now}`;
    const conditions = {
      fresh:
        this.order === 'keys'
          ? `${this.#keyNotBlockedSql(inRanges)} ORDER BY id`
          : `${isDue} AND attempts = 0 ORDER BY due`,
      retries: `${isDue}${this.order === 'keys' ? '' : ' AND attempts > 0'} ORDER BY attempts, due`,
    };
    const select = `SELECT ${COLUMNS}${this.#traces ? ', traceparent' : ''} FROM ${this.sql} WHERE ${inRanges}${isFree}${isNotSkipped}`;
    const kinds = (['fresh', 'retries'] as const).filter((kind) => wanted[kind]);
    const parts = kinds.map((kind) => `SELECT * FROM (${select} AND ${conditions[kind]} LIMIT ${limit}) AS ${kind}`);
    const messages = await this.#select(parts.join(' UNION ALL '), ...busyGroups, ...skippedPrefixes);
    const isRetry = ({ attempts, due }: StoredMessage): boolean => (this.order === 'keys' ? due : attempts) > 0;
    return {
      fresh: messages.filter((message) => !isRetry(message)).sort((a, b) => a.due - b.due || a.place - b.place),
      retries: messages.filter(isRetry).sort((a, b) => a.attempts - b.attempts || a.due - b.due),
    };
  }

  /**
   * An SQL condition that no message with the row's key awaits a retry. On PostgreSQL it looks the key up in a JSON
   * object. With NOT IN or NOT EXISTS, the planner may rescan the table for each row, when there are more blocked keys
   * than fit in `work_mem` or than its statistics predict.
   */
  #keyNotBlockedSql(inRanges: string): string {
    const blockedRows = `FROM ${this.sql} WHERE due > 0 AND ${inRanges}`;
    if (this.database.dialect !== 'postgres') return `message_key NOT IN (SELECT message_key ${blockedRows})`;
    return `jsonb_exists((SELECT jsonb_object_agg(message_key, true) ${blockedRows}), message_key) IS NOT TRUE`;
  }

  /** Lists the failed messages, ordered by the time of their next attempt. */
  async failing(options: { readonly limit?: number }): Promise<readonly FailingMessage[]> {
    const condition = `due > 0 AND attempts > 0 ORDER BY due LIMIT ${readLimitOption('failing', options)}`;
    let remainingLength = MAX_LISTED_LENGTH;
    return (await this.#select(`SELECT ${COLUMNS} FROM ${this.sql} WHERE ${condition}`)).map((message) => {
      if (message.text.length > remainingLength) return toFailingMessage(message);
      remainingLength -= message.text.length;
      return this.#withBody(message);
    });
  }

  #withBody(message: StoredMessage): FailingMessage {
    try {
      return { ...toFailingMessage(message), body: this.#bodyOf(message.text) };
    } catch {
      // Invalid JSON in a hand-written row may be the cause of the failure.
      return { ...toFailingMessage(message), body: message.text };
    }
  }

  /** How many messages match a condition, how many of them have failed, and for how long the oldest has been there. */
  async count(condition = '1 = 1'): Promise<MessageCount> {
    await this.#table.checkFormat();
    const failing = 'SUM(CASE WHEN attempts > 0 THEN 1 ELSE 0 END)';
    const text = `SELECT COUNT(*) AS waiting, ${failing} AS failing, MIN(added) AS oldest FROM ${this.sql} WHERE ${condition}`;
    const [row] = await this.database.connection((query) => this.run(query, text));
    const waiting = Number(row!['waiting']);
    const oldestMs = waiting === 0 ? 0 : this.database.clock.wall() - Number(row!['oldest']);
    return { waiting, failing: Number(row!['failing']), oldestMs };
  }

  /** The messages of a key whose row id is above `after`, in insertion order. */
  ofKey(key: string, limit: number, after = 0): Promise<readonly StoredMessage[]> {
    const text = `SELECT ${COLUMNS} FROM ${this.sql} WHERE message_key = $1 AND id > ${after} ORDER BY id LIMIT ${limit}`;
    return this.#select(text, checkName('key', key));
  }

  /** Marks messages as sent, and keeps their rows. */
  async keep(messages: readonly StoredMessage[]): Promise<void> {
    await this.#write(
      `UPDATE ${this.#tableWithIndexHint} SET due = 0, reason = NULL WHERE id IN (${rowIdsOf(messages)})`,
    );
  }

  /**
   * Deletes messages that were sent or are never due, `olderThanMs` after they were added.
   *
   * @returns the number deleted
   */
  clean(olderThanMs: number, limit: number): Promise<number> {
    return this.#table.clean(olderThanMs, limit, `(due = 0 OR due = ${NEVER})`);
  }

  async remove(messages: readonly StoredMessage[]): Promise<void> {
    if (this.database.dialect !== 'mysql')
      return this.#write(`DELETE FROM ${this.sql} WHERE id IN (${rowIdsOf(messages)})`);
    // Delete through a join, because MySQL might otherwise scan, and so lock, the whole table.
    const rowIds = messages.map(({ place: rowId }) => `SELECT ${rowId} AS place`).join(' UNION ALL ');
    await this.#write(
      `DELETE ${this.sql} FROM (${rowIds}) AS places STRAIGHT_JOIN ${this.#tableWithIndexHint} ON id = place`,
    );
  }

  /** Delays a message without counting an attempt. */
  async setAside({ place: rowId }: StoredMessage, delayMs: number): Promise<void> {
    await this.#write(`UPDATE ${this.sql} SET due = $2 WHERE id = $1`, rowId, Math.ceil(this.now() + delayMs));
  }

  /**
   * Records a failure and schedules the retry after `delayMs`, or never if that is `null`.
   *
   * @returns the updated message
   */
  async postpone(message: StoredMessage, delayMs: number | null, error: unknown): Promise<FailingMessage> {
    const due = delayMs === null ? NEVER : Math.ceil(this.now() + delayMs);
    if (delayMs !== null) observeRetry(this.database.clock, this.name, delayMs, error);
    const reason = storableReason(fullReasonOf(error));
    const failed = { ...message, attempts: message.attempts + 1, due, reason };
    const text = `UPDATE ${this.sql} SET attempts = $2, due = $3, reason = $4 WHERE id = $1`;
    await this.#write(text, message.place, failed.attempts, due, reason);
    return this.#withBody(failed);
  }

  /** Makes a failed message due now, and resets its attempts. @returns whether it exists */
  retry(id: string): Promise<boolean> {
    return this.#changeFailed(id, (found) =>
      this.#write(
        `UPDATE ${this.#tableWithIndexHint} SET due = 1, attempts = 0 WHERE due > 0 AND id IN (${rowIdsOf(found)})`,
      ),
    );
  }

  /** Deletes a failed message. @returns whether it existed */
  drop(id: string): Promise<boolean> {
    return this.#changeFailed(id, (found) => this.remove(found));
  }

  /**
   * Applies `change` to the failed message with this id. Finds it with a non-locking read first, because MySQL would
   * lock every row that a write scans.
   */
  async #changeFailed(id: string, change: (found: readonly StoredMessage[]) => Promise<void>): Promise<boolean> {
    const condition = 'WHERE due > 0 AND attempts > 0 AND message_id = $1';
    const found = await this.#select(`SELECT ${COLUMNS} FROM ${this.sql} ${condition}`, checkName('id', id));
    if (found.length > 0) await change(found);
    this.#notifyListeners();
    return found.length > 0;
  }

  /**
   * The table reference for writes by row id. Without the hint, MySQL might scan a small table and block on concurrent
   * inserts.
   */
  get #tableWithIndexHint(): string {
    return this.database.dialect === 'mysql' ? `${this.sql} FORCE INDEX (PRIMARY)` : this.sql;
  }

  async #write(text: string, ...values: readonly unknown[]): Promise<void> {
    await autocommitWrite(scopeToCall(this.database), (query) => this.run(query, text, ...values));
  }

  async #select(text: string, ...values: readonly unknown[]): Promise<readonly StoredMessage[]> {
    await this.#table.checkFormat();
    return (await scopeToCall(this.database).connection((query) => this.run(query, text, ...values))).map(toMessage);
  }

  /** Runs a statement, in which `OWN_SCHEMA` stands for the schema of this table and its lease table. */
  readonly run = (query: DriverQuery, text: string, ...values: readonly unknown[]): Promise<readonly Row[]> =>
    this.#table.statement(text)(query, ...values);
}

/** SQL conditions that the body has none of the prefixes, which are the parameters from `firstParameter` on. */
function startsWithNone(prefixes: readonly string[], firstParameter: number): string {
  const byLength = new Map<number, string[]>();
  for (const [index, prefix] of prefixes.entries()) {
    const { length } = Array.from(prefix); // SQL counts code points
    byLength.getOrInsert(length, []).push(`$${firstParameter + index}`);
  }
  return Array.from(byLength, ([length, list]) => ` AND SUBSTR(body, 1, ${length}) NOT IN (${list.join(', ')})`).join(
    '',
  );
}

/** Converts a message to the form that operators see. */
function toFailingMessage({ id, key, attempts, reason, due }: StoredMessage): FailingMessage {
  return { id, key, attempts, reason: reason ?? '', nextAt: due === NEVER ? null : due };
}

function rowIdsOf(messages: readonly StoredMessage[]): string {
  return messages.map(({ place: rowId }) => rowId).join(', ');
}

export function toMessage(row: Row): StoredMessage {
  const { id, message_id, message_key, body, attempts, reason, due, traceparent } = row;
  return {
    place: Number(id),
    id: String(message_id),
    key: String(message_key),
    text: String(body),
    attempts: Number(attempts),
    reason: reason as string | null,
    due: Number(due),
    ...(typeof traceparent === 'string' && { traceparent }),
  };
}

/**
 * The JSON of a body. Other systems read it, so a `Date` is a plain ISO string.
 *
 * @throws InvalidOptionError; QuorateError with code `not-encodable` or `too-large`
 */
export function encodeMessageBody(body: unknown): string {
  if (body === undefined) throw new InvalidOptionError('body', body, 'data that JSON can hold');
  const text = toJsonText(body);
  if (text.length <= MAX_TEXT_LENGTH) return text;
  const problem = `the body has ${text.length} characters of JSON, but the limit is ${MAX_TEXT_LENGTH}`;
  throw new QuorateError('too-large', `${problem}; store the data elsewhere, and send a reference`);
}
