import { seededRandom } from '../../../src/entries/core.ts';
import type { Branch, BranchWork, Database } from '../../../src/entries/transaction.ts';

const ACCOUNTS = 8;

/** Creates a branch of the kind under test. */
export type MakeBranch = (work: BranchWork<unknown>) => Branch<unknown>;

/** Jepsen's bank workload: the total balance never changes, and no account goes below zero. */
export class Bank {
  /** The sum of all balances. */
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

  /** Resets the accounts to their initial balances. */
  async open(): Promise<void> {
    const rows = Array.from({ length: ACCOUNTS }, (_, id) => `(${id}, ${id === 0 ? 30 : 10})`);
    await this.#database.transaction(async (query) => {
      await query('DELETE FROM accounts');
      await query(`INSERT INTO accounts VALUES ${rows.join()}`);
    });
  }

  /** Returns a debit and a credit branch that move a random amount from 1 to 5 between two accounts. */
  transfer(make: MakeBranch): Record<'debit' | 'credit', Branch<unknown>> {
    const below = (limit: number): number => Math.floor(this.#random() * limit);
    const add = (id: number, sum: number): Branch<unknown> =>
      make((query) => query(`UPDATE accounts SET balance = balance + ${sum} WHERE id = ${id}`));
    const [from, amount] = [below(ACCOUNTS), 1 + below(5)];
    return { debit: add(from, -amount), credit: add((from + 1 + below(ACCOUNTS - 1)) % ACCOUNTS, amount) };
  }

  /** @param lock - an optional statement that waits for transactions that have changed accounts */
  async sum(lock?: string): Promise<number> {
    return this.#database.transaction(async (query) => {
      if (lock !== undefined) await query(lock);
      const [row] = await query('SELECT SUM(balance) AS total FROM accounts');
      return Number(row!['total']);
    });
  }
}
