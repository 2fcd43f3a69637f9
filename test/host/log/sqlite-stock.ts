/** A state machine on disk without `appliedIndex`, which skips replayed commands by itself. */
import { randomUUID } from 'node:crypto';
import { createReadStream, mkdirSync, renameSync, rmSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { DatabaseSync, type SQLInputValue } from 'node:sqlite';
import type { CommittedCommand, StateMachine } from '../../../src/entries/host.ts';

const SCHEMA = `
  CREATE TABLE IF NOT EXISTS stock (item TEXT PRIMARY KEY, count INTEGER);
  CREATE TABLE IF NOT EXISTS results (log_index INTEGER PRIMARY KEY, result TEXT);
  CREATE TABLE IF NOT EXISTS applied AS SELECT 0 AS log_index;`;

function valueOf<T>(db: DatabaseSync, sql: string, ...values: SQLInputValue[]): T | undefined {
  return Object.values(db.prepare(sql).get(...values) ?? {})[0] as T | undefined;
}

const appliedIndex = (db: DatabaseSync) => valueOf<number>(db, 'SELECT log_index FROM applied')!;

export class SqliteStock implements StateMachine<string> {
  readonly snapshotIsFrozen = true;
  readonly #file: string;
  readonly #temporary: string;
  #db: DatabaseSync;

  constructor(directory: string) {
    this.#file = `${directory}/stock.db`;
    this.#temporary = `${directory}/tmp`;
    rmSync(this.#temporary, { recursive: true, force: true }); // a crash may have left copies
    mkdirSync(this.#temporary, { recursive: true });
    this.#db = new DatabaseSync(this.#file);
    this.#db.exec(SCHEMA);
  }

  count(item: string): number {
    return valueOf<number>(this.#db, 'SELECT count FROM stock WHERE item = ?', item) ?? 0;
  }

  apply(commands: readonly CommittedCommand[]): string[] {
    const db = this.#db;
    const applied = appliedIndex(db);
    const applyOnce = ({ index, data }: CommittedCommand) => {
      if (index <= applied) return valueOf<string>(db, 'SELECT result FROM results WHERE log_index = ?', index)!;
      const result = this.#execute(new TextDecoder().decode(data));
      db.prepare('INSERT INTO results VALUES (?, ?)').run(index, result);
      db.prepare('UPDATE applied SET log_index = ?').run(index);
      return result;
    };
    db.exec('BEGIN');
    try {
      const results = commands.map(applyOnce);
      db.exec('COMMIT');
      return results;
    } finally {
      if (db.isTransaction) db.exec('ROLLBACK');
    }
  }

  #execute(command: string): string {
    const [, item, change] = /^(\w+) ([+-]\d{1,6})$/.exec(command) ?? [];
    if (item === undefined) return 'invalid command';
    const count = this.count(item) + Number(change);
    if (count < 0) return 'out of stock';
    this.#db.prepare('REPLACE INTO stock VALUES (?, ?)').run(item, count);
    return `${count} in stock`;
  }

  async *snapshot(): AsyncGenerator<Uint8Array> {
    const copy = `${this.#temporary}/${randomUUID()}`;
    try {
      this.#db.prepare('VACUUM INTO ?').run(copy); // before the first await or yield
      yield* createReadStream(copy);
    } finally {
      rmSync(copy, { force: true });
    }
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const copy = `${this.#temporary}/${randomUUID()}`;
    try {
      await writeFile(copy, chunks, { flush: true });
      if (!this.#db.isOpen) throw new Error('the database is closed');
      const snapshot = new DatabaseSync(copy);
      const isNewer = appliedIndex(snapshot) > appliedIndex(this.#db);
      snapshot.close();
      if (!isNewer) return;
      this.#db.close();
      renameSync(copy, this.#file);
      this.#db = new DatabaseSync(this.#file);
    } finally {
      rmSync(copy, { force: true });
    }
  }

  pruneResults(snapshotIndex: number): void {
    this.#db.prepare('DELETE FROM results WHERE log_index <= ?').run(snapshotIndex);
  }

  close(): void {
    if (this.#db.isOpen) this.#db.close();
  }
}
