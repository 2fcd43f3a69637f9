import { InvalidOptionError, isQuorateError, QuorateError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import { asOneCall } from '../../../core/outcome.ts';
import type { Database } from '../../../engines/sql/database.ts';
import type { Query } from '../../../engines/sql/query.ts';
import { OWN_SCHEMA, readLimitOption, storableReason } from '../../../engines/sql/table.ts';
import { asBuiltIn, type Branch, type BranchContext, type BranchWork } from '../branch.ts';
import { readDecision, type DecisionStore } from '../decision.ts';
import { BranchFence } from '../fence.ts';
import { endBranch, nameOf, runFenced } from '../finish.ts';
import { Admission } from './admission.ts';
import type { BranchId, PreparedBranch, XaEngine } from './engine.ts';
import { mysqlXa } from './mysql.ts';
import { PinnedConnections } from './pinned-connections.ts';
import { postgresXa } from './postgres.ts';

/** Options of {@link XaBranches}. */
export interface XaOptions {
  /**
   * A unique name for this coordinator: generate a UUID once, and store it with the coordinator's decisions. Recovery
   * rolls back branches that their coordinator does not know, so two coordinators with the same name would roll back
   * each other's branches.
   */
  readonly coordinator: string;
  /**
   * How long the work waits for rows that other transactions have changed, in milliseconds. MariaDB and MySQL count
   * whole seconds.
   *
   * @defaultValue 3000
   */
  readonly lockTimeoutMs?: number;
  /**
   * For MariaDB and MySQL: how many pool connections may stay with their prepared branches to wait for the decision,
   * each for at most 100 ms. The connections of further branches are closed, which is slower. Keep this below the size
   * of the pool.
   *
   * @defaultValue 4
   */
  readonly maxKept?: number;
  /** The name of the table that the branch fence uses. @defaultValue `'quorate_fence'` */
  readonly table?: string;
}

/** Options of {@link XaBranches.recover}. */
export interface XaRecoveryOptions {
  /** Where the coordinator keeps its decisions. */
  readonly store: DecisionStore;
  /**
   * The minimum age of the branches to recover, in milliseconds. Younger branches are left to the coordinator, which
   * may just be slow.
   *
   * @defaultValue 60,000
   */
  readonly olderThanMs?: number;
  /** The age at which branches of other coordinators are reported, in milliseconds. @defaultValue 600,000 */
  readonly orphanAfterMs?: number;
}

/** A prepared branch that {@link XaBranches.recover} found, with what recovery did about it. */
export interface RecoveredBranch extends PreparedBranch {
  /**
   * The result of recovery. `open`: the coordinator has not decided. `orphan`: the branch belongs to another
   * coordinator, which should have ended it by now; call `settle` if that coordinator is permanently gone. `failed`:
   * see `error`; the next recovery tries again.
   */
  readonly state: 'committed' | 'rolled-back' | 'open' | 'orphan' | 'failed';
  readonly error?: unknown;
}

/** How an operator ended a prepared branch: a record for audits. */
export interface SettledBranch {
  readonly transaction: string;
  readonly branch: string;
  readonly decision: 'commit' | 'abort';
  /** Who ended the branch and why, as the operator wrote it. */
  readonly reason: string;
  /** When the operator ended the branch, in milliseconds since 1970. */
  readonly at: number;
}

/** The operation name of a manual settlement in the fence table. */
const MANUAL_SETTLEMENT = 'by hand';

/**
 * Branches that use a database's two-phase commit (XA). Each branch ends its work in the prepared state: the database
 * can then commit it even after a crash, and keeps its locks until the decision. For PostgreSQL, MariaDB and MySQL.
 *
 * Readers may see one branch committed before another. To prevent that, readers must lock the rows that they read.
 *
 * - Branches that wait for rows leave one pooled connection free, so that the transaction holding those rows can
 *   finish. Further branches queue in the process. A branch that must use the last connection waits only 20 ms for a
 *   row (1 s in MariaDB and MySQL), and then retries.
 * - Name lengths are limited in MariaDB and MySQL: 64 bytes for the transaction id, and 63 for the coordinator and the
 *   step together. A UUID leaves 27 for the step. PostgreSQL allows 189 bytes for all three. A non-ASCII character
 *   takes 6 bytes or more. The counter that a saga adds to a repeated step does not count (in PostgreSQL, if the
 *   coordinator is a lowercase UUID). Longer names fail with `invalid-option` before any work is done.
 * - If a coordinator's machine stops while a connection holds a prepared branch, the branch stays locked until the
 *   database drops the connection (`wait_timeout` or `KILL`).
 */
export class XaBranches {
  readonly #fence: BranchFence;
  readonly #engine: XaEngine;
  readonly #coordinator: string;
  readonly #lockTimeoutMs: number;
  readonly #maxKept: number;
  /** Keeps prepared branches on their MySQL connections. `null` for PostgreSQL, where any connection can end them. */
  readonly #pinnedConnections: PinnedConnections | null;
  readonly #admission: Admission;

  /** @throws InvalidOptionError */
  constructor(database: Database, options: XaOptions) {
    checkOptionKeys('XaBranches', options, 'coordinator lockTimeoutMs maxKept table');
    const { coordinator, lockTimeoutMs = 3000, maxKept = 4, table = 'quorate_fence' } = options;
    if (typeof coordinator !== 'string' || !/^[\w-]{16,36}$/.test(coordinator)) {
      const allowed = 'a UUID, or another random text of 16 to 36 letters, digits, _ and -';
      throw new InvalidOptionError('coordinator', coordinator, allowed);
    }
    this.#coordinator = coordinator;
    this.#lockTimeoutMs = checkNumber('lockTimeoutMs', lockTimeoutMs, { min: 1 });
    this.#maxKept = checkNumber('maxKept', maxKept, { min: 0, integer: true });
    this.#fence = new BranchFence(database, { table });
    this.#engine = createXaEngine(this.#fence);
    this.#admission = Admission.of(database);
    this.#pinnedConnections = database.dialect === 'mysql' ? PinnedConnections.of(database) : null;
  }

  /** The statements that create the table, for your own migrations. */
  get schema(): readonly string[] {
    return this.#fence.schema;
  }

  /** Creates the table of the branch fence if it is missing. */
  createTable(): Promise<void> {
    return this.#fence.createTable();
  }

  /**
   * Makes a branch whose work is done by statements in this database.
   *
   * Its `run` throws `prepare-disabled` when PostgreSQL has no free slots for prepared transactions, `branch-prepared`
   * when an earlier call did the work, `branch-ended` if it is called after `cancel`, and `lock-timeout` if it waits
   * longer than `lockTimeoutMs` for a lock.
   */
  branch<Result>(work: BranchWork<Result>): Required<Branch<Result>> {
    const { database } = this.#fence;
    const branch: Required<Branch<Result>> = {
      run: async (context) => {
        const id = this.#idOf(context);
        const run = (query: Query) => runFenced(this.#fence, query, context, () => work(query, context));
        return this.#admission.run(
          context,
          this.#lockTimeoutMs,
          (waitMs) => this.#engine.bounds(id, waitMs),
          (bounds) =>
            this.#pinnedConnections?.prepare(keyOf(id), bounds, this.#maxKept, run) ??
            database.transaction(run, bounds),
        );
      },
      confirm: (context) => this.#end(this.#idOf(context), 'commit', context.signal),
      cancel: (context) => this.#end(this.#idOf(context), 'abort', context.signal),
    };
    return asBuiltIn(branch, 'XA');
  }

  #idOf({ transaction, branch }: BranchContext): BranchId {
    return { coordinator: this.#coordinator, transaction, branch };
  }

  /** Resolves once the branch has ended with this decision, whether through this call or another. */
  #end(id: BranchId, decision: 'commit' | 'abort', signal = new AbortController().signal): Promise<void> {
    this.#admission.forget(id.transaction);
    return endBranch(this.#fence, { ...id, signal }, decision, () => this.#endPrepared(id, decision));
  }

  /**
   * Ends a prepared branch on the connection that prepared it, if that is still pinned, and otherwise on any
   * connection.
   *
   * @returns whether the prepared branch was found
   */
  async #endPrepared(id: BranchId, decision: 'commit' | 'abort'): Promise<boolean> {
    if (await this.#pinnedConnections?.end(keyOf(id), (query) => this.#engine.end(query, id, decision, true)))
      return true;
    try {
      return await this.#fence.database.connection((query) => this.#engine.end(query, id, decision, false));
    } catch (error) {
      if (isQuorateError(error, 'invalid-option')) return false; // its name is invalid, so it was never prepared
      throw error;
    }
  }

  /** Lists the prepared branches of all coordinators in this database, the oldest first. */
  async prepared(): Promise<readonly PreparedBranch[]> {
    const found = await this.#fence.database.connection((query) => this.#engine.list(query));
    return found.sort((a, b) => b.ageMs - a.ageMs);
  }

  /**
   * Ends a prepared branch by hand, even one of another coordinator. Use it when the coordinator will not come back and
   * the locks cannot wait. **It breaks the transaction if its other branches end in the other way**: look at the store
   * of the coordinator and at the other databases first. If the coordinator comes back and has decided otherwise, it
   * shows the transaction as needing attention.
   *
   * @param branch - a branch that {@link prepared} returned
   * @param reason - who ends the branch and why. The reason is stored in the fence's table; see {@link settled}
   * @throws InvalidOptionError; QuorateError with code `not-prepared` if the branch is not prepared in this database,
   * or `settled` if an operator already chose the opposite decision
   * @throws QuorateError with code `branch-busy` in MariaDB and MySQL, if the connection that prepared the branch is
   * still open
   */
  async settle(branch: BranchId, decision: 'commit' | 'abort', reason: string): Promise<void> {
    const { transaction, coordinator } = branch;
    if (decision !== 'commit' && decision !== 'abort')
      throw new InvalidOptionError('decision', decision, 'commit or abort');
    if (typeof reason !== 'string' || reason.trim() === '')
      throw new InvalidOptionError('reason', reason, 'a string that says who settles the branch and why');
    const isSameBranch = (found: BranchId): boolean =>
      found.transaction === transaction && found.branch === branch.branch && found.coordinator === coordinator;
    const name = nameOf(branch);
    const absent = `${name} is not prepared in this database; prepared() lists those that are`;
    if (!(await this.prepared()).some(isSameBranch)) throw new QuorateError('not-prepared', absent);
    const { clock } = this.#fence.database;
    const record = { decision, reason: storableReason(reason), at: clock.wall() };
    const operation = { transaction, branch: branch.branch, operation: MANUAL_SETTLEMENT };
    const recording = this.#fence.run(operation, () => record);
    const { result } = await recording;
    if (result!.decision !== decision)
      throw new QuorateError(
        'settled',
        `an operator has already decided to ${result!.decision} ${name}: ${result!.reason}`,
      );
    await asOneCall(undefined, (write) => write(recording).then(() => this.#end(branch, decision)));
  }

  /**
   * Lists the branches that operators ended by hand in this database, newest first. They stay in the list until the
   * fence's `clean` deletes them.
   */
  async settled(options: { readonly limit?: number } = {}): Promise<readonly SettledBranch[]> {
    const limit = readLimitOption('settled', options);
    const { sqlTable } = this.#fence;
    const select = `SELECT transaction_id, branch, result FROM ${OWN_SCHEMA}${sqlTable.name} WHERE operation = '${MANUAL_SETTLEMENT}' ORDER BY created DESC LIMIT ${limit}`;
    const rows = await this.#fence.database.connection((query) => sqlTable.statement(select)(query));
    return rows.map(({ transaction_id: transaction, branch, result }) => ({
      ...{ transaction: String(transaction), branch: String(branch) },
      ...(JSON.parse(String(result)) as Pick<SettledBranch, 'decision' | 'reason' | 'at'>),
    }));
  }

  /**
   * Ends prepared branches that a crash left behind, as the coordinator decided. Call it when a coordinator starts, and
   * then every minute or two, for each database: branches are seen and ended only where they were prepared.
   *
   * @throws whatever the store throws; InvalidOptionError; QuorateError with code `database-unavailable`, or
   *   `no-permission` if the MySQL user lacks `XA_RECOVER_ADMIN`
   */
  async recover(options: XaRecoveryOptions): Promise<readonly RecoveredBranch[]> {
    const { store, olderThanMs = 60_000, orphanAfterMs = 600_000 } = options;
    checkOptionKeys('recover', options, 'store olderThanMs orphanAfterMs');
    checkNumber('olderThanMs', olderThanMs, { min: 0 });
    checkNumber('orphanAfterMs', orphanAfterMs, { min: 0 });
    const recovered: RecoveredBranch[] = [];
    await asOneCall(undefined, async (write) => {
      for (const found of await this.prepared()) {
        const isOurs = found.coordinator === this.#coordinator;
        if (found.ageMs < (isOurs ? olderThanMs : orphanAfterMs)) continue;
        recovered.push(isOurs ? await write(this.#recover(found, store)) : { ...found, state: 'orphan' });
      }
    });
    return recovered;
  }

  async #recover(found: PreparedBranch, store: DecisionStore): Promise<RecoveredBranch> {
    const decision = await readDecision(store, found.transaction, found.branch);
    if (decision === 'open') return { ...found, state: 'open' };
    try {
      await this.#end(found, decision);
    } catch (error) {
      return { ...found, state: 'failed', error };
    }
    return { ...found, state: decision === 'commit' ? 'committed' : 'rolled-back' };
  }
}

const keyOf = ({ coordinator, transaction, branch }: BranchId): string =>
  JSON.stringify([coordinator, transaction, branch]);

function createXaEngine({ database: { dialect }, sqlTable }: BranchFence): XaEngine {
  if (dialect === 'postgres') return postgresXa;
  if (dialect === 'mysql') return mysqlXa((query) => sqlTable.qualifiedName(query));
  const allowed = 'PostgreSQL, MariaDB or MySQL: SQLite has no prepared transactions; use AtBranches';
  throw new InvalidOptionError('the database', dialect, allowed);
}
