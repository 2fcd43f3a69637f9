import {
  AtBranches,
  BranchFence,
  HeldBranches,
  inDatabase,
  XaBranches,
  type Branch,
  type Database,
  type DecisionStore,
  type Query,
} from '../../../../src/entries/transaction.ts';
import type { ListOperation } from './checker.ts';

/** One step on a list: a value to append, or a kind of read. */
export type ListStep = readonly [list: string, what: number | 'read' | 'locked read'];

/** Creates a branch that runs the steps in order, and resolves with the operations that it performed. */
export type MakeListBranch = (steps: readonly ListStep[]) => Branch<readonly ListOperation[]>;

/** The kinds of branches. */
export type BranchKind = 'saga' | 'TCC' | 'AT' | 'XA' | 'held';

/** How a locking read waits for other writers: with a row lock, or through the AT triggers. */
type Lock = 'row' | 'trigger';

/** The table of lists for one kind of branch. */
export class Lists {
  readonly #database: Database;
  readonly #table: string;
  readonly #kind: BranchKind;

  constructor(database: Database, kind: BranchKind) {
    this.#database = database;
    this.#table = `lists_${kind.toLowerCase()}`;
    this.#kind = kind;
  }

  async create(): Promise<void> {
    const columns = 'name varchar(9) PRIMARY KEY, items text NOT NULL';
    await this.#database.connection((query) => query(`CREATE TABLE ${this.#table} (${columns})`));
    await new BranchFence(this.#database).createTable();
    if (this.#kind === 'AT') await new AtBranches(this.#database).install(this.#table);
  }

  /** Empties all lists. */
  async clear(names: readonly string[]): Promise<void> {
    const rows = names.map((name) => `('${name}', ',')`);
    await this.#database.transaction(async (query) => {
      await query(`DELETE FROM ${this.#table}`);
      await query(`INSERT INTO ${this.#table} VALUES ${rows.join()}`);
    });
  }

  /** @param coordinator - the coordinator's UUID and decision store */
  branches(coordinator: { readonly id: string; readonly store: DecisionStore }): MakeListBranch {
    const database = this.#database;
    const work = (steps: readonly ListStep[]) => (query: Query) => this.#run(query, steps, 'row');
    switch (this.#kind) {
      case 'saga':
        return (steps) =>
          inDatabase(new BranchFence(database), { run: work(steps), cancel: (query) => this.#remove(query, steps) });
      case 'TCC': {
        const isAppend = ([, action]: ListStep): boolean => typeof action === 'number';
        return (steps) =>
          inDatabase(new BranchFence(database), {
            run: async (query) => [
              ...(await work(steps.filter((step) => !isAppend(step)))(query)),
              ...appendsOf(steps),
            ],
            confirm: work(steps.filter(isAppend)),
          });
      }
      case 'AT': {
        const branches = new AtBranches(database);
        return (steps) => branches.branch((query) => this.#run(query, steps, 'trigger'));
      }
      case 'XA': {
        const branches = new XaBranches(database, { coordinator: coordinator.id, lockTimeoutMs: 1000 });
        return (steps) => branches.branch(work(steps));
      }
      case 'held': {
        const branches = new HeldBranches(database, { store: coordinator.store, lockTimeoutMs: 1000 });
        return (steps) => branches.branch(work(steps));
      }
    }
  }

  async #run(query: Query, steps: readonly ListStep[], lock: Lock): Promise<ListOperation[]> {
    const done: ListOperation[] = [];
    for (const [list, action] of steps) {
      if (typeof action === 'number') {
        const longer = this.#database.dialect === 'mysql' ? `CONCAT(items, '${action},')` : `items || '${action},'`;
        await query(`UPDATE ${this.#table} SET items = ${longer} WHERE name = '${list}'`);
        done.push({ list, append: action });
      } else {
        done.push({ list, read: await this.#read(query, list, action === 'locked read' ? lock : null) });
      }
    }
    return done;
  }

  async #read(query: Query, list: string, lock: Lock | null): Promise<number[]> {
    if (lock === 'trigger') await query(`UPDATE ${this.#table} SET name = name WHERE name = '${list}'`);
    // On MySQL, a plain SELECT returns the snapshot taken at the transaction's first read.
    const how = lock === 'row' || (lock === 'trigger' && this.#database.dialect === 'mysql') ? 'FOR UPDATE' : '';
    const [row] = await query(`SELECT items FROM ${this.#table} WHERE name = '${list}' ${how}`);
    return String(row!['items']).split(',').filter(Boolean).map(Number);
  }

  async #remove(query: Query, steps: readonly ListStep[]): Promise<void> {
    for (const { list, append } of appendsOf(steps)) {
      await query(`UPDATE ${this.#table} SET items = REPLACE(items, ',${append},', ',') WHERE name = '${list}'`);
    }
  }
}

function appendsOf(steps: readonly ListStep[]): readonly { readonly list: string; readonly append: number }[] {
  return steps.flatMap(([list, action]) => (typeof action === 'number' ? [{ list, append: action }] : []));
}
