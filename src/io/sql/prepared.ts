import { crc32 } from '../../base/core/crc32.js';
import { encoder } from '../../base/core/utf8.js';

const NAME = /\/\* (quorate_\d+) \*\/$/;

/** The SQLSTATEs for a prepared statement that is missing, or exists already. Nothing has run then. */
const OF_OTHER_SESSION: readonly unknown[] = ['26000', '42P05'];

/** The pools whose connections do not keep their sessions, as behind PgBouncer. */
const unprepared = /* @__PURE__ */ new WeakSet<object>();

interface PgClient {
  query(statement: string | { readonly name: string; readonly text: string }, values: unknown[]): Promise<unknown>;
}

/**
 * Marks a statement that PostgreSQL should plan only once on each connection of `pg`. The name depends on the text, so
 * it means the same in all processes behind a pooler. Not for transactions, which a missing statement would abort.
 */
export function prepared(text: string): string {
  return `${text} /* quorate_${crc32(encoder.encode(text))} */`;
}

/** Runs a statement on a client of `pg`, by its name if {@link prepared} has given it one. */
export function queryPg(pool: object, client: PgClient, text: string, values: unknown[]): Promise<unknown> {
  const name = NAME.exec(text)?.[1];
  const takesNames = 'connectionParameters' in client; // a user's own pool may take only texts
  if (name === undefined || !takesNames || unprepared.has(pool)) return client.query(text, values);
  return client.query({ name, text }, values).catch((error: unknown) => {
    if (!OF_OTHER_SESSION.includes((error as { readonly code?: unknown }).code)) throw error;
    unprepared.add(pool);
    return client.query(text, values);
  });
}
