import { InvalidOptionError, OverloadedError, TimeoutError } from '../../../base/core/errors.js';
import { checkFunction, checkNumber, checkOptionKeys, checkOptions, defaultUpTo } from '../../../base/core/options.js';
import { reporter, type Report, type ReportOptions } from '../../../base/core/report.js';
import { pauseInBackground, withLimit } from '../../../base/waiting/index.js';
import type { Database } from '../../../io/sql/database.js';
import { branchKinds, type Branch, type BranchContext, type BranchWork } from '../branch.js';
import { checkStore, decisionOf, type Decision, type DecisionStore } from '../decision.js';
import { BranchFence } from '../fence.js';
import { endBranch, workOn, type BranchNames } from '../finish.js';
import { HeldTransaction } from './transaction.js';

/** Options of {@link HeldBranches}. `onError` is called when a branch is rolled back before the coordinator has decided, and when its commit or rollback fails. */
export interface HeldOptions extends ReportOptions {
  /** Where the coordinator keeps its decisions. */
  readonly store: DecisionStore;
  /**
   * How long a branch waits for `confirm` or `cancel` before it asks the store for the decision, in milliseconds. The
   * branch rolls back if the store does not answer within the same time.
   *
   * @defaultValue 8000, or `maxHoldMs` if that is less
   */
  readonly askAfterMs?: number;
  /**
   * How long a branch waits for a decision before it rolls back, in milliseconds.
   *
   * @defaultValue 60,000, or `askAfterMs` if that is more
   */
  readonly maxHoldMs?: number;
  /**
   * How many branches may be open at the same time. Each open branch holds a connection, so keep this number below the
   * size of the pool.
   *
   * @defaultValue 5
   */
  readonly maxOpen?: number;
  /**
   * How long the work waits for rows that other transactions have changed, in milliseconds. MariaDB and MySQL count
   * whole seconds.
   *
   * @defaultValue 3000
   */
  readonly lockTimeoutMs?: number;
  /** The name of the table that the branch fence uses. @defaultValue `'quorate_fence'` */
  readonly table?: string;
}

/**
 * Branches that keep an ordinary transaction open until the decision (known as LCN). They need no settings and no undo, and cost one forced write.
 *
 * **They do not guarantee atomicity.** A transaction that is open is lost when its connection, its process or the
 * database ends. If that happens after the decision to commit, other branches may be committed, and `confirm` of this
 * one throws `branch-lost`. Use `XaBranches` where that must not happen.
 */
export class HeldBranches {
  readonly #fence: BranchFence;
  readonly #options: Required<Omit<HeldOptions, 'table' | keyof ReportOptions>>;
  readonly #report: Report<[BranchNames]>;
  readonly #open = new Map<string, HeldTransaction<unknown>>();

  /** @throws InvalidOptionError */
  constructor(database: Database, options: HeldOptions) {
    const given = checkOptions('options', options, 'an object with store');
    checkOptionKeys('HeldBranches', given, 'store askAfterMs maxHoldMs maxOpen lockTimeoutMs table onError log');
    const { store, maxOpen = 5 } = given;
    const { askAfterMs = defaultUpTo(8000, given.maxHoldMs), maxHoldMs = Math.max(60_000, askAfterMs) } = given;
    const { lockTimeoutMs = 3000, table = 'quorate_fence' } = given;
    this.#options = {
      store: checkStore(store),
      askAfterMs: checkNumber('askAfterMs', askAfterMs, { min: 1 }),
      maxHoldMs: checkNumber('maxHoldMs', maxHoldMs, { min: askAfterMs }),
      maxOpen: checkNumber('maxOpen', maxOpen, { min: 1 }),
      lockTimeoutMs: checkNumber('lockTimeoutMs', lockTimeoutMs, { min: 1 }),
    };
    if (database.dialect === 'sqlite') {
      const allowed =
        'PostgreSQL, MariaDB or MySQL: an open transaction would stop all other writers of SQLite; use AtBranches';
      throw new InvalidOptionError('the database', 'sqlite', allowed);
    }
    this.#fence = new BranchFence(database, { table });
    const namesOf = ({ transaction, branch }: BranchNames) => ({ transaction, branch });
    this.#report = reporter<[BranchNames]>(
      { ...given, clock: database.clock },
      'a held branch ended without a decision, or failed to end',
      namesOf,
    );
  }

  /** The statements that create the table, for your own migrations. */
  get schema(): readonly string[] {
    return this.#fence.schema;
  }

  /** Creates the table of the branch fence if it is missing. */
  createTable(): Promise<void> {
    return this.#fence.createTable();
  }

  /** How many branches are open in this process. */
  get size(): number {
    return this.#open.size;
  }

  /**
   * Makes a branch whose work is done by statements in this database. Its `run`, `confirm` and `cancel` must be called in the same process.
   *
   * `run` throws {@link OverloadedError} when `maxOpen` branches are open, `branch-ended` if it is called after
   * `cancel`, and `lock-timeout` if it waits longer than `lockTimeoutMs` for a lock.
   */
  branch<Result>(work: BranchWork<Result>): Required<Branch<Result>> {
    checkFunction('work', work);
    const branch: Required<Branch<Result>> = {
      run: async (context) => this.#run(context, work),
      confirm: (context) => this.#end(context, 'commit'),
      cancel: (context) => this.#end(context, 'abort'),
    };
    branchKinds.set(branch, 'held');
    return branch;
  }

  #run<Result>(context: BranchContext, work: BranchWork<Result>): Promise<Result> {
    const key = keyOf(context);
    const open = this.#open.get(key);
    if (open !== undefined) return (open as HeldTransaction<Result>).result;
    if (this.#open.size >= this.#options.maxOpen) throw new OverloadedError('HeldBranches', this.#options.maxOpen);
    const held = new HeldTransaction(this.#fence.database, this.#options.lockTimeoutMs, (query) =>
      workOn(this.#fence, query, context, () => work(query, context)),
    );
    this.#open.set(key, held);
    const forget = (): void => void this.#open.delete(key);
    held.ended.then(forget, forget);
    const watch = (): void => void this.#watch(held, context);
    held.result.then(watch, () => {}); // while it works, it waits for nobody
    return held.result;
  }

  #end(context: BranchContext, decision: 'commit' | 'abort'): Promise<void> {
    return endBranch(this.#fence, context, decision, async () => {
      const held = this.#open.get(keyOf(context));
      if (held === undefined) return false;
      try {
        return (await held.end(decision)) === decision;
      } catch (error) {
        if (decision === 'commit') throw error;
        return false; // its work failed, or the connection ended: the fence tells
      }
    });
  }

  /** Asks for the decision when none arrives. No answer counts as `abort`. */
  async #watch(held: HeldTransaction<unknown>, names: BranchNames): Promise<void> {
    const { store, askAfterMs, maxHoldMs } = this.#options;
    const { clock } = this.#fence.database;
    const giveUpAt = clock.now() + maxHoldMs;
    const over = new AbortController();
    const { signal } = over;
    const end = (): void => over.abort();
    held.ended.then(end, end);
    const limit = { clock, signal, timeoutMs: askAfterMs, letsProcessEnd: true, what: 'the store of decisions' };
    let decision: Decision = 'open';
    try {
      while (decision === 'open') {
        await pauseInBackground(clock, askAfterMs, signal);
        decision = await withLimit(limit, () => decisionOf(store, names.transaction, names.branch));
        if (decision === 'open' && clock.now() >= giveUpAt) throw new TimeoutError('the coordinator', maxHoldMs);
      }
    } catch (error) {
      if (signal.aborted) return;
      this.#report(error, names);
    }
    await held.end(decision === 'open' ? 'abort' : decision).catch((error: unknown) => this.#report(error, names));
  }
}

const keyOf = ({ transaction, branch }: BranchContext): string => JSON.stringify([transaction, branch]);
