import { seededRandom } from '../../../src/entries/core.js';
import type { Branch, BranchWork, Database } from '../../../src/entries/transaction.js';

const ACCOUNTS = 8;

/** Makes a branch of some kind. */
export type MakeBranch = (work: BranchWork<unknown>) => Branch<unknown>;

/** The accounts of Jepsen's bank: their sum never changes, and none is below zero. */
export class Bank {
  /** The sum. */
  static readonly total = 100;
  readonly #database: Database;
  readonly #random: () => number;

  constructor(database: Database, seed: number) {
    this.#database = database;
    this.#random = seededRandom(seed);
  }

  async create(): Promise<void> {
    const columns = 'id int PRIMARY KEY, balance int NOT NULL CHECK (balance >= 0)';
    await this.#database.connection((query) => query(`CREATE TABLE accounts (${columns})`));
  }

  /** Fills the accounts. */
  async open(): Promise<void> {
    const rows = Array.from({ length: ACCOUNTS }, (_, id) => `(${id}, ${id === 0 ? 30 : 10})`);
    await this.#database.transaction(async (query) => {
      await query('DELETE FROM accounts');
      await query(`INSERT INTO accounts VALUES ${rows.join()}`);
    });
  }

  /** Two branches that take 1 to 5 from one account, and give it to another one. */
  transfer(make: MakeBranch): Record<'debit' | 'credit', Branch<unknown>> {
    const below = (limit: number): number => Math.floor(this.#random() * limit);
    const add = (id: number, sum: number): Branch<unknown> =>
      make((query) => query(`UPDATE accounts SET balance = balance + ${sum} WHERE id = ${id}`));
    const [from, amount] = [below(ACCOUNTS), 1 + below(5)];
    return { debit: add(from, -amount), credit: add((from + 1 + below(ACCOUNTS - 1)) % ACCOUNTS, amount) };
  }

  /** @param lock - a statement that waits for those who have changed accounts, if any */
  async sum(lock?: string): Promise<number> {
    return this.#database.transaction(async (query) => {
      if (lock !== undefined) await query(lock);
      const [row] = await query('SELECT SUM(balance) AS total FROM accounts');
      return Number(row!['total']);
    });
  }
}
