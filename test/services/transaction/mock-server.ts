import { VirtualClock } from '../../../src/entries/testing.ts';
import { BranchFence, Database, type Query, type Row, type SqlConnection } from '../../../src/entries/transaction.ts';

/** A transaction on the server. */
interface ServerTransaction {
  /** The name of the transaction's XA branch. */
  name?: string;
  /** When the transaction was prepared. */
  preparedAt?: number;
  /** In MySQL: whether the connection that prepared it is still open. */
  isAttached?: boolean;
}

const sqlError = (code: string, errno?: number): Error => Object.assign(new Error(`error ${code}`), { code, errno });

/**
 * A fake PostgreSQL or MySQL server in virtual time. It supports only the statements of XA and held branches: one fence
 * table with row locks, and prepared transactions. The system tests run the same branches on real servers.
 */
export class MockServer {
  readonly clock = new VirtualClock();
  readonly database: Database;
  /** The number of connections that were closed instead of being returned to the pool. */
  closed = 0;
  /** A hook that runs before each statement. If it throws, the statement fails. */
  before: (text: string) => void = () => {};
  readonly #isMysql: boolean;
  readonly #rows = new Map<string, { row: Row; lockedBy: ServerTransaction | null }>();
  readonly #branches = new Map<string, ServerTransaction>();

  constructor(dialect: 'postgres' | 'mysql') {
    this.#isMysql = dialect === 'mysql';
    this.database = new Database({ dialect, connect: () => this.#connect(), clock: this.clock });
  }

  /** Returns branch work that inserts a marker row containing `text`. */
  readonly insertMarker = (text: string) => async (query: Query) => {
    await new BranchFence(this.database).enter(query, { transaction: text, branch: 'note', operation: 'note' });
    return text;
  };

  /** The strings of all committed marker rows. */
  get markers(): unknown[] {
    const notes = [...this.#rows.values()].filter(({ row, lockedBy }) => row['branch'] === 'note' && !lockedBy);
    return notes.map(({ row }) => row['transaction_id']);
  }

  /** Advances the clock until the call settles. */
  async settle<Result>(call: Result): Promise<Awaited<Result>> {
    let isOver = false;
    const end = (): boolean => (isOver = true);
    Promise.resolve(call).then(end, end);
    while (!isOver) await this.clock.run(20);
    return await call;
  }

  #connect(): SqlConnection {
    const session: { work: ServerTransaction | null } = { work: null };
    return {
      query: (text, values) => (this.before(text), this.#run(session, text.trim(), values)),
      release: (isBroken) => {
        this.closed += Number(isBroken);
        if (session.work?.preparedAt === undefined) this.#end(session.work, false);
        else session.work.isAttached = !isBroken;
      },
    };
  }

  #run(session: { work: ServerTransaction | null }, text: string, values: unknown[]): unknown {
    const name = /quorate:[^']+|'.*',\d+$/.exec(text)?.[0] ?? '';
    if (text.includes('quorate_fence')) return this.#onFence(session.work, text, values);
    if (/^(BEGIN|START)/.test(text)) session.work = {};
    else if (/^XA START|advisory/.test(text)) {
      if (this.#branches.has(name) && this.#isMysql) throw sqlError('ER_XAER_DUPID', 1440);
      if (this.#branches.has(name)) return [{ is_free: false }];
      this.#branches.set(name, (session.work = { name }));
      return [{ is_free: true }];
    } else if (/^(XA )?PREPARE/.test(text)) {
      if (session.work === null) return { rows: [], command: 'ROLLBACK' };
      Object.assign(session.work, { preparedAt: this.clock.now(), isAttached: this.#isMysql });
      if (!this.#isMysql) session.work = null;
      return { rows: [], command: 'PREPARE' };
    } else if (/^(XA )?(COMMIT|ROLLBACK)/.test(text)) {
      const work = name === '' ? session.work : this.#branches.get(name);
      const isOthers = work !== session.work && (work?.preparedAt === undefined || work.isAttached === true);
      if (isOthers) throw this.#isMysql ? sqlError('ER_XAER_NOTA', 1397) : sqlError('42704');
      this.#end(work, text.includes('COMMIT'));
      session.work = null;
    } else if (/^(XA RECOVER|SELECT gid)/.test(text)) return this.#prepared();
    return [];
  }

  #prepared(): Row[] {
    const prepared = [...this.#branches].filter(([, { preparedAt }]) => preparedAt !== undefined);
    return prepared.map(([gid, { preparedAt }]) => {
      if (!this.#isMysql) return { gid, age: this.clock.now() - preparedAt!, tables: [] };
      const [, transaction, branch, formatID] = /'(.*)','(.*)',(\d+)/.exec(gid)!;
      return { formatID, gtrid_length: transaction!.length, data: `${transaction!}${branch!}` };
    });
  }

  #onFence(work: ServerTransaction | null, text: string, given: unknown[]): Row[] {
    const values = this.#isMysql && text.startsWith('UPDATE') ? [...given.slice(1), given[0]] : given;
    const [transaction, branch, operation = 'run', fourth, result] = values;
    const key = JSON.stringify([transaction, branch, operation]);
    const found = this.#rows.get(key);
    if (text.includes('by hand'))
      return [...this.#rows.values()].map(({ row }) => row).filter((row) => row['operation'] === 'by hand');
    if (text.includes(' AS age')) return [{ age: this.clock.now() - found!.lockedBy!.preparedAt! }];
    if (text.startsWith('SELECT')) return found && (found.lockedBy ?? work) === work ? [found.row] : [];
    if (found && (found.lockedBy ?? work) !== work) throw this.#isMysql ? sqlError('ER_LOCK', 1205) : sqlError('55P03');
    if (text.startsWith('UPDATE')) found!.row = { ...found!.row, result: fourth };
    else if (found && this.#isMysql) throw sqlError('ER_DUP_ENTRY', 1062);
    if (found) return [];
    const row = { transaction_id: transaction, branch, operation, inserted_by: fourth, result };
    this.#rows.set(key, { row, lockedBy: work });
    return [{ inserted: 1 }];
  }

  #end(work: ServerTransaction | null, commits: boolean): void {
    if (work === null) return;
    if (this.#branches.get(work.name!) === work) this.#branches.delete(work.name!);
    for (const [key, entry] of this.#rows) {
      if (entry.lockedBy !== work) continue;
      if (commits) entry.lockedBy = null;
      else this.#rows.delete(key);
    }
  }
}
