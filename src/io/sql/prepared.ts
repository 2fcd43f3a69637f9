import { crc32 } from '../../base/core/crc32.js';
import { encoder } from '../../base/core/utf8.js';

/** The SQLSTATEs for a prepared statement that is missing, or exists already. Nothing has run then. */
const OF_OTHER_SESSION: readonly unknown[] = ['26000', '42P05'];

const MARKED = /\/\* prepared \*\/$/;

/** The names of recent statements, by their texts. */
const names = /* @__PURE__ */ new Map<string, string>();
const MAX_NAMES = 1000;

/** The pools whose connections do not keep their sessions, as behind PgBouncer. */
const unprepared = /* @__PURE__ */ new WeakSet<object>();

interface PgClient {
  query(statement: string | { readonly name: string; readonly text: string }, values: unknown[]): Promise<unknown>;
}

/**
 * Marks a statement that PostgreSQL should plan only once on each connection of `pg`. Not for transactions, which a
 * missing statement would abort.
 */
export function prepared(text: string): string {
  return `${text} /* prepared */`;
}

/** Runs a statement on a client of `pg`, under a name if {@link prepared} has marked it. */
export function queryPg(pool: object, client: PgClient, text: string, values: unknown[]): Promise<unknown> {
  const takesNames = 'connectionParameters' in client; // a user's own pool may take only texts
  if (!MARKED.test(text) || !takesNames || unprepared.has(pool)) return client.query(text, values);
  return client.query({ name: nameOf(text), text }, values).catch((error: unknown) => {
    if (!OF_OTHER_SESSION.includes((error as { readonly code?: unknown }).code)) throw error;
    unprepared.add(pool);
    return client.query(text, values);
  });
}

/** The name depends only on the text, so it means the same in all processes behind a pooler. */
function nameOf(text: string): string {
  if (names.size > MAX_NAMES) names.clear();
  if (!names.has(text)) names.set(text, `quorate_${crc32(encoder.encode(text))}`);
  return names.get(text)!;
}
