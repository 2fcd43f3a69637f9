import type { Clock } from '../../../base/core/clock.js';
import { OverloadedError } from '../../../base/core/errors.js';
import { checkNumber, checkOptionKeys, checkOptions } from '../../../base/core/options.js';
import { checkClock } from '../../../base/core/system.js';
import { checkName } from '../../../io/sql/table.js';
import {
  countByName,
  hasEnded,
  idToFind,
  LIST_OPTIONS,
  statesBefore,
  type ClaimOptions,
  type ListOptions,
  type NewTransaction,
  type StepRecord,
  type TransactionChange,
  type TransactionCount,
  type TransactionHistory,
  type TransactionRecord,
  type TransactionStore,
} from './store.js';

/** Options of {@link MemoryTransactionStore}. */
export interface MemoryTransactionStoreOptions {
  /**
   * The most transactions that the store holds, including ended ones. Further ones are refused.
   *
   * @defaultValue 100,000
   */
  readonly maxTransactions?: number;
  /** The clock for leases and ages. @defaultValue `systemClock` */
  readonly clock?: Clock;
}

/** A transaction, with times by the clock of the store in place of durations. */
interface Entry extends Omit<TransactionRecord, 'ageMs' | 'dueInMs'> {
  readonly createdAt: number;
  /** Once it has ended: when it did. */
  readonly dueAt: number;
  readonly steps: Map<string, StepRecord>;
}

/** Keeps transactions in memory, so they are lost when the process ends. For tests, and for work that may be lost. */
export class MemoryTransactionStore implements TransactionStore {
  readonly #clock: Clock;
  readonly #maxTransactions: number;
  readonly #open = new Map<string, Entry>();
  readonly #ended = new Map<string, Entry>();

  /** @throws InvalidOptionError */
  constructor(options: MemoryTransactionStoreOptions = {}) {
    const { maxTransactions = 100_000, clock } = checkOptions('options', options);
    checkOptionKeys('MemoryTransactionStore', options, 'maxTransactions clock');
    this.#maxTransactions = checkNumber('maxTransactions', maxTransactions, { min: 1 });
    this.#clock = checkClock(clock);
  }

  /** Adds a transaction, unless its id already exists. @throws OverloadedError when the store is full: call `clean` */
  async create(transaction: NewTransaction): Promise<TransactionRecord | null> {
    const { id, name, input, state = 'open', owner = null, dueInMs } = transaction;
    const existing = this.#find(checkName('id', id));
    if (existing !== undefined) return this.#recordOf(existing);
    if (this.#open.size + this.#ended.size >= this.#maxTransactions)
      throw new OverloadedError('the store of transactions', this.#maxTransactions);
    const createdAt = this.#clock.now();
    const begun = { id, name: checkName('name', name), state, token: 1, owner, input, output: null, attempts: 0 };
    const entry: Entry = { ...begun, problem: null, createdAt, dueAt: createdAt + dueInMs, steps: new Map() };
    this.#keep(entry);
    return null;
  }

  /** Returns a transaction with the results of its steps, or `null` if no transaction has this id. */
  async get(id: string): Promise<TransactionHistory | null> {
    const entry = this.#find(idToFind(id) ?? '');
    return entry === undefined ? null : this.#historyOf(entry);
  }

  async claim({ owner, names, leaseMs, limit }: ClaimOptions): Promise<readonly TransactionHistory[]> {
    const now = this.#clock.now();
    const due = Array.from(this.#open.values()).filter(({ name, dueAt }) => dueAt <= now && names.includes(name));
    due.sort((a, b) => a.dueAt - b.dueAt);
    return due.slice(0, limit).map((entry) => {
      const claimed: Entry = { ...entry, owner, token: entry.token + 1, dueAt: now + leaseMs };
      this.#keep(claimed);
      return this.#historyOf(claimed);
    });
  }

  async renew(owner: string, ids: readonly string[], leaseMs: number): Promise<void> {
    const dueAt = this.#clock.now() + leaseMs;
    for (const id of ids) {
      const entry = this.#open.get(id);
      if (entry?.owner === owner) this.#keep({ ...entry, dueAt });
    }
  }

  async update(id: string, token: number, change: TransactionChange): Promise<boolean> {
    const { steps = [], dueInMs, ...changes } = change;
    const entry = this.#find(id);
    if (entry?.token !== token || !allows(entry, change)) return false;
    for (const step of steps) if (!entry.steps.has(step.name)) entry.steps.set(checkName('step', step.name), step);
    const released = dueInMs !== undefined && { owner: null, dueAt: this.#clock.now() + dueInMs };
    this.#keep({ ...entry, ...changes, ...released });
    return true;
  }

  async count(): Promise<readonly TransactionCount[]> {
    return countByName(Array.from(this.#open.values(), (entry) => this.#recordOf(entry)));
  }

  async list(options: ListOptions = {}): Promise<readonly TransactionRecord[]> {
    const { stuck = false, limit = 100 } = checkOptionKeys('list', options, LIST_OPTIONS);
    const found = Array.from(this.#open.values()).filter(({ problem }) => !stuck || problem !== null);
    return found.slice(0, limit).map((entry) => this.#recordOf(entry)); // a Map keeps the order in which they were added
  }

  async clean(olderThanMs: number, limit = 1000): Promise<number> {
    checkNumber('olderThanMs', olderThanMs, { min: 0 });
    checkNumber('limit', limit, { min: 1 });
    const latest = this.#clock.now() - olderThanMs;
    let count = 0;
    for (const { id, dueAt } of this.#ended.values()) {
      if (count === limit || dueAt > latest) break; // in the order in which they ended
      if (this.#ended.delete(id)) count++;
    }
    return count;
  }

  #find(id: string): Entry | undefined {
    return this.#open.get(id) ?? this.#ended.get(id);
  }

  #keep(entry: Entry): void {
    if (hasEnded(entry.state)) {
      this.#open.delete(entry.id);
      this.#ended.set(entry.id, { ...entry, owner: null, dueAt: this.#clock.now() });
    } else {
      this.#open.set(entry.id, entry);
    }
  }

  #recordOf({ createdAt, dueAt, steps: _, ...entry }: Entry): TransactionRecord {
    const now = this.#clock.now();
    return { ...entry, ageMs: now - createdAt, dueInMs: hasEnded(entry.state) ? null : dueAt - now };
  }

  #historyOf(entry: Entry): TransactionHistory {
    return { ...this.#recordOf(entry), steps: [...entry.steps.values()] };
  }
}

function allows(entry: Entry, { state }: TransactionChange): boolean {
  return state === undefined ? !hasEnded(entry.state) : statesBefore[state].includes(entry.state);
}
