/** The common interface of the in-process databases (PGlite and SQLite) that a simulated test app can run on. */
import type { Cancel } from '../../../../core/clock.ts';

/** Chooses the parser for the text of a PostgreSQL type. */
export interface TypeParsers {
  getTypeParser(id: number, format: 'text'): (text: string) => unknown;
}

/** A statement, in the shape of a `pg` query config. */
export interface Statement {
  readonly text: string;
  readonly values?: readonly unknown[] | undefined;
  readonly rowMode?: 'array';
  readonly types?: TypeParsers;
}

/** A statement's result, in the shape of `pg`. */
export interface StatementResult {
  command: string;
  rowCount: number | null;
  rows: unknown[];
  fields: { readonly name: string; readonly dataTypeID?: number }[];
}

/** The only session of an in-process database. All calls are synchronous, so the virtual clock never waits for them. */
export interface Backend {
  readonly dialect: 'postgres' | 'sqlite';
  /**
   * The native database handle to give to user code that calls `connectionOf`. If absent, that code gets a client of
   * the test pool.
   */
  readonly driver?: unknown;
  readonly isInTransaction: boolean;
  onNotification?: (channel: string, payload: string) => void;
  /** Runs a statement at the time of `Date.now()`. */
  execute(statement: Statement): StatementResult;
  /** Saves the tables and sequences, and returns a function that restores them. */
  snapshot(): () => void;
  /** Ties the database to the simulated clock and random numbers, until the returned function is called. */
  simulate(): Cancel;
}

/** Runs a query whose columns are all text, and returns each row as an array. */
export const selectText = (backend: Backend, text: string): string[][] =>
  backend.execute({ text, rowMode: 'array' }).rows as string[][];
