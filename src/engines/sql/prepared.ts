/**
 * Server-side prepared statements on PostgreSQL. They belong to one server session, so they break behind a pooler such
 * as PgBouncer, which switches sessions. Only marked statements are prepared, and only while no pooler has been
 * detected.
 */
import { sharedWeakMap } from '../../core/copies.ts';
import { crc32 } from '../../core/crc32.ts';
import { encoder } from '../../core/utf8.ts';
import { poolStateOf } from './pools.ts';

/** The SQLSTATEs for a prepared statement that is missing, or exists already. In both cases nothing was executed. */
const SESSION_MISMATCH_CODES: readonly unknown[] = ['26000', '42P05'];

const PREPARE_MARKER = ' /* prepared */';

/**
 * The maximum number of prepared statements per connection, since each takes server memory until the connection ends.
 * Further statements run unprepared.
 */
const MAX_PREPARED = 100;

/** For each `pg` client, the names of its prepared statements, keyed by statement text. */
// eslint-disable-next-line no-restricted-syntax -- a client belongs to its driver
const namesByClient = /* @__PURE__ */ sharedWeakMap<PgClient, Map<string, string>>('namesByClient');

interface PgClient {
  query(statement: string | { readonly name: string; readonly text: string }, values: unknown[]): Promise<unknown>;
}

/**
 * Marks a statement that PostgreSQL should plan only once on each connection. The plan must suit tables of any size.
 * `Database.transaction` ignores the mark. Never send a marked statement in any other transaction: if a pooler has lost
 * the prepared statement, the error would abort that transaction.
 */
export const markPrepared = (text: string): string => text + PREPARE_MARKER;

/** Undoes {@link markPrepared}. */
export const withoutPrepareMark = (text: string): string =>
  hasPrepareMark(text) ? text.slice(0, -PREPARE_MARKER.length) : text;

/**
 * Whether {@link markPrepared} has marked the statement. A JavaScript caller may pass its driver's query object instead of
 * a string.
 */
export const hasPrepareMark = (text: unknown): boolean => typeof text === 'string' && text.endsWith(PREPARE_MARKER);

/** Runs a statement on a client of `pg`, under a name if {@link markPrepared} has marked it. */
export function queryPg(pool: object, client: PgClient, text: string, values: unknown[]): Promise<unknown> {
  const supportsNames = 'connectionParameters' in client; // a custom pool may accept only strings
  const name =
    hasPrepareMark(text) && supportsNames && !poolStateOf(pool).isBehindPooler ? nameOf(client, text) : undefined;
  if (name === undefined) return client.query(text, values);
  return client.query({ name, text }, values).catch((error: unknown) => {
    if (!SESSION_MISMATCH_CODES.includes((error as { readonly code?: unknown }).code)) throw error;
    poolStateOf(pool).isBehindPooler = true;
    return client.query(text, values);
  });
}

/**
 * Returns the name under which to prepare a statement. It depends only on the text, so it means the same in all
 * processes behind a pooler.
 */
function nameOf(client: PgClient, text: string): string | undefined {
  const names = namesByClient.getOrInsertComputed(client, () => new Map());
  if (!names.has(text) && names.size < MAX_PREPARED)
    names.set(text, `quorate_${crc32(encoder.encode(text))}_${text.length}`);
  return names.get(text);
}

/** The method `unsafe` of a connection of the package `postgres`. */
export type Unsafe<Result> = (text: string, values: never[], options?: { prepare: boolean }) => PromiseLike<Result>;

/** A query result from `postgres`. `state` identifies the connection, and holds the process id announced at login. */
type PostgresResult = readonly { readonly pid?: unknown }[] & { readonly state?: { readonly pid?: unknown } };

/**
 * Prepares marked statements on a `postgres` pool, unless the pool connects to a pooler. When a pooler loses a prepared
 * statement, the driver silently prepares it again, so no error reveals the pooler. It is detected up front instead:
 * the process id that it announces at login differs from `pg_backend_pid()`.
 */
export class Preparer {
  #isDirect: boolean | undefined;
  /**
   * The statements prepared since a new connection was last seen, to enforce `MAX_PREPARED`. They cannot be counted per
   * connection, because the driver does not expose which connection it will use.
   */
  readonly #preparedTexts = new Set<string>();
  readonly #connections = new WeakSet<object>();

  query<Result>(unsafe: Unsafe<Result>, text: string, values: never[]): PromiseLike<Result> {
    return hasPrepareMark(text) && this.#isDirect !== false
      ? this.#prepare(unsafe, text, values)
      : unsafe(text, values);
  }

  async #prepare<Result>(unsafe: Unsafe<Result>, text: string, values: never[]): Promise<Result> {
    if (this.#isDirect === undefined) {
      const rows = (await unsafe('SELECT pg_backend_pid() AS pid', [])) as PostgresResult;
      this.#isDirect = Number(rows[0]?.pid) === rows.state?.pid;
    }
    if (this.#isDirect && this.#preparedTexts.size < MAX_PREPARED) this.#preparedTexts.add(text);
    const result = await unsafe(text, values, { prepare: this.#preparedTexts.has(text) });
    const { state } = result as PostgresResult;
    if (state && !this.#connections.has(state)) {
      this.#connections.add(state);
      this.#preparedTexts.clear();
    }
    return result;
  }
}

/**
 * Wraps a `postgres` connection so that user statements are not prepared, which the driver would do even behind a
 * pooler.
 */
export function withoutPreparing<Connection extends object>(connection: Connection): Connection {
  return new Proxy(connection, {
    apply(target, self, args) {
      const query = Reflect.apply(target as () => unknown, self, args) as { options?: object };
      query.options &&= { ...query.options, prepare: false };
      return query;
    },
    get(target, name, sql: (...args: unknown[]) => Promise<unknown>) {
      if (name === 'notify')
        return async (channel: string, payload: unknown) => sql`SELECT pg_notify(${channel}, ${String(payload)})`;
      const member: unknown = Reflect.get(target, name);
      return member && (name === 'unsafe' || name === 'file') ? withoutPreparing(member) : member;
    },
  });
}
