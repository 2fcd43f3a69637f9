/** Gives each connection its own session settings of PostgreSQL, although all connections share one session. */
import type { Backend, Statement } from './backend.ts';
import { stripCommentsAndStrings } from './classify.ts';

const SET = /(?:^|;)\s*SET\s+(?:SESSION\s+)?([\w.]+)/gi;
/**
 * Captures the setting name in a `set_config` call, as a literal or a parameter number. Skips transaction-local calls,
 * whose third argument is `true`.
 */
const SET_CONFIG = /\bset_config\s*\(\s*(?:'([\w.]+)'|\$(\d+))(?![^,]*,[^,]*,\s*true\s*\))/gi;
/** Maps the keyword of a special form of SET, such as `SET TIME ZONE`, to the session settings that it changes. */
const SETTINGS_BY_KEYWORD: Readonly<Record<string, readonly string[]>> = {
  local: [],
  transaction: [],
  constraints: [],
  time: ['timezone'],
  schema: ['search_path'],
  names: ['client_encoding'],
  xml: ['xmloption'],
  authorization: ['session_authorization'],
  characteristics: ['default_transaction_isolation', 'default_transaction_read_only'],
};

function namesSetBy({ text, values = [] }: Statement): string[] {
  const words = [...stripCommentsAndStrings(text).matchAll(SET)].map(([, word]) => word!.toLowerCase());
  const names = [...text.matchAll(SET_CONFIG)].map(([, name, at]) => name ?? String(values[Number(at) - 1]));
  return [...words.flatMap((word) => SETTINGS_BY_KEYWORD[word] ?? word), ...names.map((name) => name.toLowerCase())];
}

export class SessionSettings {
  readonly #backend: Backend;
  readonly #saved = new WeakMap<object, [name: string, value: unknown][]>();
  /** The earlier values of the settings that the current connection may have changed. */
  readonly #originalValues = new Map<string, unknown>();
  #current: object | undefined;

  constructor(backend: Backend) {
    this.#backend = backend;
  }

  /** Applies a connection's settings. Call it before each statement. */
  enter(connection: object, statement: Statement): void {
    if (this.#backend.dialect !== 'postgres') return;
    const saved = this.#current === connection ? [] : (this.#saved.get(connection) ?? []);
    this.#current = connection;
    for (const name of [...saved.map(([name]) => name), ...namesSetBy(statement)])
      if (!this.#originalValues.has(name)) this.#originalValues.set(name, this.#get(name));
    for (const [name, value] of saved) this.#set(name, value);
  }

  /** Saves and undoes the current connection's settings. No transaction may be open. */
  leave(): void {
    if (this.#current === undefined) return;
    const changed = [...this.#originalValues.keys()]
      .map((name): [string, unknown] => [name, this.#get(name)])
      .filter(([name, value]) => value !== this.#originalValues.get(name));
    for (const [name] of [...changed].reverse()) {
      // Try a reset (`null`) before setting the old value explicitly. The library would mistake an explicitly set
      // `search_path` for a tenant's path when it locates its tables.
      this.#set(name, null);
      if (this.#get(name) !== this.#originalValues.get(name)) this.#set(name, this.#originalValues.get(name));
    }
    this.#saved.set(this.#current, changed);
    this.#originalValues.clear();
    this.#current = undefined;
  }

  #get(name: string): unknown {
    const text = 'SELECT current_setting($1, true)';
    return this.#backend.execute({ text, values: [name], rowMode: 'array' }).rows.flat()[0];
  }

  #set(name: string, value: unknown): void {
    this.#backend.execute({ text: 'SELECT set_config($1, $2, false)', values: [name, value] });
  }
}
