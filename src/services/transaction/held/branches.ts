import { InvalidOptionError, QuorateError, TimeoutError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys, defaultUpTo } from '../../../core/options.ts';
import { reasonOf } from '../../../core/reason.ts';
import { type Report, type ReportOptions, Reporter } from '../../../core/report.ts';
import { sleepInBackground, withTimeout } from '../../../core/waiting/index.ts';
import type { Database } from '../../../engines/sql/database.ts';
import { asBuiltIn, markOperation, type Branch, type BranchContext, type BranchWork, type Voter } from '../branch.ts';
import { readDecision, type Decision, type DecisionStore } from '../decision.ts';
import { BranchFence } from '../fence.ts';
import { endBranch, nameOf, runFenced, type BranchNames } from '../finish.ts';
import { HeldSlots } from './slots.ts';
import { HeldTransaction } from './transaction.ts';

/**
 * Options of {@link HeldBranches}. `onError` is called when a branch is rolled back before the coordinator has decided,
 * and when its commit or rollback fails.
 */
export interface HeldOptions extends ReportOptions {
  /** Where the coordinator keeps its decisions. */
  readonly store: DecisionStore;
  /**
   * How long a branch waits for `confirm` or `cancel` before it asks the store for the decision, in milliseconds. The
   * branch rolls back if the store does not answer within the same time, unless the branch has voted.
   *
   * @defaultValue 8000, or `maxHoldMs` if that is less
   */
  readonly askAfterMs?: number;
  /**
   * How long a branch waits for a decision before it rolls back, in milliseconds. A branch that has voted keeps
   * waiting.
   *
   * @defaultValue 60,000, or `askAfterMs` if that is more
   */
  readonly maxHoldMs?: number;
  /**
   * How many branches may be open at the same time. Each open branch holds a connection, so keep this number below the
   * size of the pool. Further steps of sagas wait for a slot.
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
 * Branches that keep an ordinary transaction open until the decision (known as LCN). They need no settings and no
 * compensation, and cost one forced write.
 *
 * The branches of a saga vote before its decision or pivot, and the saga aborts if one of them is lost by then.
 *
 * **They do not guarantee atomicity.** A transaction that is open is lost when its connection, its process or the
 * database ends. If that happens between its vote and its COMMIT, other branches may be committed, and `confirm` of
 * this one throws `branch-lost`. Use `XaBranches` where that must not happen.
 *
 * Two kinds of branch do not vote: one that finishes after the pivot has begun, and one behind your own `confirm`
 * function, for example in another service. They can be lost from `run` on, including by `askAfterMs` and `maxHoldMs`.
 * Behind your own functions, call `run`, `confirm` and `cancel` in the same process; even a graceful restart loses the
 * branch, so prefer `XaBranches` or `AtBranches` there.
 */
export class HeldBranches {
  readonly #fence: BranchFence;
  readonly #options: Required<Omit<HeldOptions, 'table' | keyof ReportOptions>>;
  readonly #report: Report<[BranchNames]>;
  readonly #openTransactions = new Map<string, HeldTransaction<unknown>>();

  /** @throws InvalidOptionError */
  constructor(database: Database, options: HeldOptions) {
    checkOptionKeys('HeldBranches', options, 'store askAfterMs maxHoldMs maxOpen lockTimeoutMs table onError log');
    const { store, maxOpen = 5 } = options;
    const { askAfterMs = defaultUpTo(8000, options.maxHoldMs), maxHoldMs = Math.max(60_000, askAfterMs) } = options;
    const { lockTimeoutMs = 3000, table = 'quorate_fence' } = options;
    this.#options = {
      store,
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
    this.#report = new Reporter<[BranchNames]>({ ...options, clock: database.clock }).failures(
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
    return this.#openTransactions.size;
  }

  /**
   * Makes a branch whose work is done by statements in this database. Its `run`, `confirm` and `cancel` must be called
   * in the same process.
   *
   * Pass the branch itself to `step`: it does not vote if you wrap it in a custom `confirm` function.
   *
   * `run` throws `overloaded` when it gets none of the `maxOpen` slots, `branch-ended` if it is called after `cancel`,
   * and `lock-timeout` if it waits longer than `lockTimeoutMs` for a lock, or is in a deadlock over slots.
   */
  branch<Result>(work: BranchWork<Result>): Required<Branch<Result>> {
    const confirm = (context: BranchContext): Promise<void> => this.#end(context, 'commit');
    const branch: Required<Branch<Result>> = {
      run: (context) => this.#run(context, work),
      confirm: markOperation(confirm, { voter: this.#voter }),
      cancel: (context) => this.#end(context, 'abort'),
    };
    return asBuiltIn(branch, 'held');
  }

  readonly #voter: Voter = {
    vote: (transaction, branch) => this.#vote({ transaction, branch }),
    withdraw: (transaction, branch) => {
      const held = this.#openTransactions.get(keyOf({ transaction, branch }));
      if (held !== undefined) held.hasVoted = false;
    },
  };

  /**
   * Votes to commit, or throws `branch-lost` if the branch is not open in this process. A branch that is open in
   * another process cannot be relied on, because that process has not voted and may be shutting down.
   */
  async #vote(names: BranchNames): Promise<void> {
    const limit = { clock: this.#fence.database.clock, timeoutMs: this.#options.maxHoldMs, what: 'the database' };
    const messageOf = (reason: string): string =>
      `${nameOf(names)} cannot commit: ${reason}; begin another transaction`;
    const isOpen = await withTimeout(limit, () => this.#openTransactions.get(keyOf(names))?.vote()).catch(
      (cause: unknown) => {
        throw new QuorateError('branch-lost', messageOf(reasonOf(cause)), { cause });
      },
    );
    if (isOpen !== true)
      throw new QuorateError('branch-lost', messageOf('it was rolled back, or ran in another process'));
  }

  async #run<Result>(context: BranchContext, work: BranchWork<Result>): Promise<Result> {
    const key = keyOf(context);
    const slots = HeldSlots.of(this.#fence.database.clock);
    const slot = this.#openTransactions.has(key) ? null : slots.take(this.#options, context);
    const releaseSlot = slot instanceof Promise ? await slot : slot;
    const open = this.#openTransactions.get(key);
    if (open !== undefined) {
      releaseSlot?.();
      return (open as HeldTransaction<Result>).result;
    }
    const held = new HeldTransaction(this.#fence.database, this.#options.lockTimeoutMs, (query) =>
      runFenced(this.#fence, query, context, () => work(query, context)),
    );
    this.#openTransactions.set(key, held);
    const cleanUp = (): void => {
      this.#openTransactions.delete(key);
      releaseSlot?.();
    };
    held.ended.then(cleanUp, cleanUp);
    const watch = (): void => void this.#pollForDecision(held, context);
    held.result.then(watch, () => {}); // the wait for a decision starts only after the work
    return held.result;
  }

  #end(context: BranchContext, decision: 'commit' | 'abort'): Promise<void> {
    return endBranch(this.#fence, context, decision, async () => {
      const held = this.#openTransactions.get(keyOf(context));
      if (held === undefined) return false;
      try {
        return (await held.end(decision)) === decision;
      } catch (error) {
        if (decision === 'commit') throw error;
        return false; // the work failed or the connection closed; the fence shows the outcome
      }
    });
  }

  /**
   * Polls the store for the decision if neither `confirm` nor `cancel` arrives. A failure or timeout counts as `abort`,
   * unless the branch has voted.
   */
  async #pollForDecision(held: HeldTransaction<unknown>, names: BranchNames): Promise<void> {
    const { store, askAfterMs, maxHoldMs } = this.#options;
    const { clock } = this.#fence.database;
    const giveUpAt = clock.now() + maxHoldMs;
    const controller = new AbortController();
    const { signal } = controller;
    const end = (): void => controller.abort();
    held.ended.then(end, end);
    const limit = { clock, signal, timeoutMs: askAfterMs, letsProcessExit: true, what: 'the store of decisions' };
    let decision: Decision = 'open';
    while (decision === 'open') {
      try {
        await sleepInBackground(clock, askAfterMs, signal);
        decision = await withTimeout(limit, () => readDecision(store, names.transaction, names.branch));
        if (decision === 'open' && !held.hasVoted && clock.now() >= giveUpAt)
          throw new TimeoutError('the coordinator', maxHoldMs);
      } catch (error) {
        if (signal.aborted) return;
        if (held.hasVoted) continue;
        this.#report(error, names);
        break;
      }
    }
    await held.end(decision === 'open' ? 'abort' : decision).catch((error: unknown) => this.#report(error, names));
  }
}

const keyOf = ({ transaction, branch }: BranchNames): string => JSON.stringify([transaction, branch]);
