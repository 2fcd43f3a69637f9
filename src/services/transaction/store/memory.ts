import type { Clock } from '../../../core/clock.ts';
import { OverloadedError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import { systemClock } from '../../../core/system.ts';
import { checkName } from '../../../engines/sql/table.ts';
import { SortedPages } from '../../../replication/state/collections/sorted-pages.ts';
import { byPosition, matchesFilter, takePage } from './browse.ts';
import {
  allowsChange,
  checkFreshHistory,
  hasEnded,
  idToFind,
  LIST_OPTIONS,
  RESTARTED,
  TransactionCounter,
  type AwaitedRecords,
  type BrowsePosition,
  type BrowseQuery,
  type ClaimOptions,
  type FreshHistory,
  type ListOptions,
  type NewTransaction,
  type StepRecord,
  type TransactionChange,
  type TransactionCount,
  type TransactionHistory,
  type TransactionRecord,
  type TransactionStore,
} from './store.ts';

/** Options of {@link MemoryTransactionStore}. */
export interface MemoryTransactionStoreOptions {
  /**
   * The maximum number of transactions that the store holds, including ended ones. Further ones are refused.
   *
   * @defaultValue 100,000
   */
  readonly maxTransactions?: number;
  /** The clock for leases and ages. @defaultValue `systemClock` */
  readonly clock?: Clock;
}

/** A stored transaction, with timestamps from the store's clock instead of durations. */
interface MemoryTransaction extends Omit<TransactionRecord, 'ageMs' | 'dueInMs'> {
  /** The creation sequence number. */
  readonly serial: number;
  readonly createdAt: number;
  /** When the transaction is due or, once it has ended, when it ended. */
  readonly dueAt: number;
  readonly steps: Map<string, StepRecord>;
}

/** Keeps transactions in memory, so they are lost when the process ends. For tests, and for work that may be lost. */
export class MemoryTransactionStore implements TransactionStore {
  readonly #clock: Clock;
  readonly #maxTransactions: number;
  readonly #open = new Map<string, MemoryTransaction>();
  readonly #ended = new Map<string, MemoryTransaction>();
  /** The open transactions, indexed by due time. */
  readonly #dueIndex = new SortedPages<readonly [dueAt: number, serial: number], MemoryTransaction>();
  #nextSerial = 0;

  /** @throws InvalidOptionError */
  constructor(options: MemoryTransactionStoreOptions = {}) {
    const { maxTransactions = 100_000, clock = systemClock } = options;
    checkOptionKeys('MemoryTransactionStore', options, 'maxTransactions clock');
    this.#maxTransactions = checkNumber('maxTransactions', maxTransactions, { min: 1 });
    this.#clock = clock;
  }

  /** Adds a transaction, unless its id already exists. @throws OverloadedError when the store is full: call `clean` */
  async create(transaction: NewTransaction): Promise<TransactionRecord | null> {
    const { id, name, input, state = 'open', owner = null, dueInMs } = transaction;
    const existing = this.#find(checkName('id', id));
    if (existing !== undefined) return this.#recordOf(existing);
    if (this.#open.size + this.#ended.size >= this.#maxTransactions)
      throw new OverloadedError('the store of transactions', this.#maxTransactions);
    const createdAt = this.#clock.now();
    const fields = { id, name: checkName('name', name), state, token: 1, owner, input, output: null, attempts: 0 };
    const serial = this.#nextSerial++;
    this.#put({ ...fields, problem: null, serial, createdAt, dueAt: createdAt + dueInMs, steps: new Map() });
    return null;
  }

  /** Returns a transaction with the results of its steps, or `null` if no transaction has this id. */
  async get(id: string, names?: readonly string[]): Promise<TransactionHistory | null> {
    const entry = this.#find(idToFind(id) ?? '');
    return entry === undefined ? null : this.#historyOf(entry, names);
  }

  async claim({ owner, names, leaseMs, limit }: ClaimOptions): Promise<readonly TransactionHistory[]> {
    const now = this.#clock.now();
    const due: MemoryTransaction[] = [];
    for (const [, entry] of this.#dueIndex.entries({ to: [now, this.#nextSerial] })) {
      if (due.length + 1 > limit) break;
      if (names.includes(entry.name)) due.push(entry);
    }
    return due.map((entry) => {
      const claimed: MemoryTransaction = { ...entry, owner, token: entry.token + 1, dueAt: now + leaseMs };
      this.#put(claimed);
      return this.#historyOf(claimed);
    });
  }

  async renew(owner: string, ids: readonly string[], leaseMs: number): Promise<void> {
    const dueAt = this.#clock.now() + leaseMs;
    for (const id of ids) {
      const entry = this.#open.get(id);
      if (entry?.owner === owner) this.#put({ ...entry, dueAt });
    }
  }

  async update(id: string, token: number, change: TransactionChange): Promise<boolean> {
    return this.#update(id, token, change);
  }

  /** Like `update`, but the transaction is due at once if it has a step record with a name in `wakeOn`. */
  async suspend(id: string, token: number, change: TransactionChange, wakeOn: readonly string[]): Promise<boolean> {
    if (!this.#update(id, token, change)) return false;
    const { steps } = this.#find(id)!;
    if (wakeOn.some((name) => steps.has(name))) this.#update(id, token, { dueInMs: 0 });
    return true;
  }

  /** Gives a transaction a fresh history, unless it has changed since the caller read it. */
  async restart(id: string, token: number, next: FreshHistory): Promise<boolean> {
    checkFreshHistory(next);
    const entry = this.#open.get(id);
    if (entry?.token !== token || entry.state === 'aborting' || entry.steps.size !== next.stepCount) return false;
    this.#put({ ...entry, ...RESTARTED, name: next.name, token: token + 1, steps: new Map() });
    return this.#update(id, token + 1, { steps: next.steps, dueInMs: 0 });
  }

  #update(id: string, token: number, change: TransactionChange): boolean {
    const { steps = [], dueInMs, ...changes } = change;
    const entry = this.#find(id);
    if (entry?.token !== token || !allowsChange(entry.state, change.state)) return false;
    for (const step of steps) if (!entry.steps.has(step.name)) entry.steps.set(checkName('step', step.name), step);
    const released = dueInMs !== undefined && { owner: null, dueAt: this.#clock.now() + dueInMs };
    this.#put({ ...entry, ...changes, ...released });
    return true;
  }

  /** Returns the ids of the transactions that have a step record with a name in their `wakeOn`. */
  async woken(waits: AwaitedRecords): Promise<readonly string[]> {
    return waits.filter(({ id, wakeOn }) => wakeOn.some((name) => this.#find(id)?.steps.has(name))).map(({ id }) => id);
  }

  /** Returns the ids of the given transactions that have ended. */
  async endedAmong(ids: readonly string[]): Promise<readonly string[]> {
    return ids.filter((id) => this.#ended.has(id));
  }

  /** Returns the names of the transactions that have been claimable for more than `overdueMs`. */
  async overdueNames(overdueMs: number): Promise<readonly string[]> {
    const overdue = this.#dueIndex.entries({ to: [this.#clock.now() - overdueMs, 0] });
    return [...new Set(Array.from(overdue, ([, { name }]) => name))];
  }

  async count(): Promise<readonly TransactionCount[]> {
    const now = this.#clock.now();
    const counts = new TransactionCounter();
    for (const entry of this.#open.values()) counts.add(entry, now - entry.createdAt, entry.dueAt - now);
    return counts.all;
  }

  async list(options: ListOptions = {}): Promise<readonly TransactionRecord[]> {
    const { stuck = false, limit = 100 } = checkOptionKeys('list', options, LIST_OPTIONS);
    const found = Array.from(this.#open.values()).filter(({ problem }) => !stuck || problem !== null);
    return found.slice(0, limit).map((entry) => this.#recordOf(entry)); // a Map keeps insertion order
  }

  /** Returns the positions of a page of transactions. */
  async browse(query: BrowseQuery): Promise<readonly BrowsePosition[]> {
    const positions = [...this.#open.values(), ...this.#ended.values()]
      .filter((entry) => matchesFilter(entry, query.filter))
      .map(({ id, state, createdAt, dueAt }): BrowsePosition => [Math.floor(hasEnded(state) ? -dueAt : createdAt), id]);
    return takePage(positions.sort(byPosition), query);
  }

  async clean(olderThanMs: number, limit = 1000): Promise<number> {
    checkNumber('olderThanMs', olderThanMs, { min: 0 });
    checkNumber('limit', limit, { min: 1 });
    const latest = this.#clock.now() - olderThanMs;
    let count = 0;
    for (const { id, dueAt } of this.#ended.values()) {
      if (count === limit || dueAt > latest) break; // entries are ordered by end time
      if (this.#ended.delete(id)) count++;
    }
    return count;
  }

  #find(id: string): MemoryTransaction | undefined {
    return this.#open.get(id) ?? this.#ended.get(id);
  }

  #put(entry: MemoryTransaction): void {
    const before = this.#open.get(entry.id);
    if (before !== undefined) this.#dueIndex.delete([before.dueAt, before.serial]);
    if (hasEnded(entry.state)) {
      this.#open.delete(entry.id);
      this.#ended.set(entry.id, { ...entry, owner: null, dueAt: this.#clock.now() });
    } else {
      this.#open.set(entry.id, entry);
      this.#dueIndex.set([entry.dueAt, entry.serial], entry);
    }
  }

  #recordOf({ createdAt, dueAt, steps: _, serial: _serial, ...entry }: MemoryTransaction): TransactionRecord {
    const now = this.#clock.now();
    return { ...entry, ageMs: now - createdAt, dueInMs: hasEnded(entry.state) ? null : dueAt - now };
  }

  #historyOf(entry: MemoryTransaction, names?: readonly string[]): TransactionHistory {
    return {
      ...this.#recordOf(entry),
      steps: names?.flatMap((name) => entry.steps.get(name) ?? []) ?? [...entry.steps.values()],
    };
  }
}
