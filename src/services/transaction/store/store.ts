import { tryOrUndefined } from '../../../core/callback-results.ts';
import type { Database } from '../../../engines/sql/database.ts';
import type { Query } from '../../../engines/sql/query.ts';
import { checkName } from '../../../engines/sql/table.ts';

/**
 * The state of a transaction. `open`: nothing is decided. `committing`, `aborting`: the decision is final and is being
 * carried out. `committed`, `aborted`: all work is done.
 */
export type TransactionState = 'open' | 'committing' | 'aborting' | 'committed' | 'aborted';

/** A transaction as a store keeps it. The writer chooses the format of its strings, such as JSON. */
export interface TransactionRecord {
  readonly id: string;
  /** The name of the transaction's definition. Coordinators claim transactions by name. */
  readonly name: string;
  readonly state: TransactionState;
  /** A fencing token that increases with each claim. An update with an older token is refused. */
  readonly token: number;
  /**
   * The owner of the claim, or the last owner if `dueInMs` has passed. `null` while the transaction waits to become
   * due.
   */
  readonly owner: string | null;
  readonly input: string;
  /**
   * Present if an app at its memory limit has dropped the input of this finished transaction. `input` is then empty.
   *
   * @internal
   */
  readonly inputChecksum?: string;
  /** The transaction's result, or the error that aborted it. */
  readonly output: string | null;
  /** The number of failed attempts in a row. */
  readonly attempts: number;
  /** Why the transaction needs attention; `null` if it needs no attention. */
  readonly problem: string | null;
  /** How long ago the transaction was created, in milliseconds by the store's clock. */
  readonly ageMs: number;
  /**
   * The time until the transaction can be claimed, in milliseconds by the store's clock; 0 or less means now. `null`
   * once it has ended.
   */
  readonly dueInMs: number | null;
  /** The sleeps and events that a saga waits for, if any. `TransactionOperator` adds this field; stores do not. */
  readonly waits?: readonly {
    readonly type: 'sleep' | 'event';
    readonly name: string;
    /** The time until the wait ends, in milliseconds; `null` for an event without a timeout. */
    readonly endsInMs: number | null;
  }[];
  /** The transaction and step that started this child saga. `TransactionOperator` adds this field; stores do not. */
  readonly parent?: { readonly id: string; readonly step: string };
  /** The child sagas of the current run. `TransactionOperator` adds this field; stores do not. */
  readonly children?: readonly { readonly id: string; readonly step: string; readonly hasEnded: boolean }[];
}

/** The result of a step of a transaction. */
export interface StepRecord {
  readonly name: string;
  readonly value: string;
}

/** A transaction with the results of its steps. */
export interface TransactionHistory extends TransactionRecord {
  readonly steps: readonly StepRecord[];
}

/** The initial fields of a transaction. */
export interface NewTransaction {
  /** The transaction's id. At most 128 characters; the same limit applies to `name`, `owner` and step names. */
  readonly id: string;
  readonly name: string;
  readonly input: string;
  /** The transaction's initial state. @defaultValue `'open'` */
  readonly state?: TransactionState;
  /** The owner that holds the claim from the start. @defaultValue `null`: the transaction waits to be claimed */
  readonly owner?: string | null;
  /** How long until other owners may claim the transaction, in milliseconds. */
  readonly dueInMs: number;
}

/** The changes to a transaction in one write. Omitted fields keep their values. */
export interface TransactionChange {
  /** The new state: a decision, or the end of the transaction. */
  readonly state?: TransactionState;
  readonly output?: string;
  readonly attempts?: number;
  readonly problem?: string | null;
  /** Ends the claim. The transaction can be claimed again after this many milliseconds. */
  readonly dueInMs?: number;
  /** Results of steps to add. Results that are already stored do not change. */
  readonly steps?: readonly StepRecord[];
}

/** What {@link TransactionStore.claim} looks for. */
export interface ClaimOptions {
  /** The owner of the claim. Must be unique for each start of each process. */
  readonly owner: string;
  readonly names: readonly string[];
  /** How long the claim holds unless it is renewed, in milliseconds. */
  readonly leaseMs: number;
  /** The maximum number of transactions to claim. */
  readonly limit: number;
}

/** Counts of the unfinished transactions that have the same name. */
export interface TransactionCount {
  readonly name: string;
  /**
   * The saga's version, if it is 2 or higher; `name` then ends with it, as in `order~v2`. `TransactionOperator` adds
   * this field; stores do not.
   */
  readonly version?: number;
  readonly open: number;
  /** The number of unfinished transactions that have a `problem`. */
  readonly stuck: number;
  /**
   * The number of transactions that sleep or wait for an event: they are `open` or `committing`, are not due, and have
   * no owner, no failed attempts and no `problem`. Absent if there are none, or if the store does not count them.
   */
  readonly waiting?: number;
  /** The age of the oldest unfinished transaction, in milliseconds. */
  readonly oldestMs: number;
  /** How long the most overdue transaction has been claimable, in milliseconds; 0 if no transaction is claimable. */
  readonly overdueMs: number;
}

/** Which transactions {@link TransactionStore.list} returns. */
export interface ListOptions {
  /** Whether to list only transactions that have a `problem`. @defaultValue `false` */
  readonly stuck?: boolean;
  /** The maximum number of transactions to list. @defaultValue 100 */
  readonly limit?: number;
}

/**
 * A pagination cursor and sort key. `time` is the transaction's creation time or, once it has ended, its negated end
 * time, in whole milliseconds. So unfinished transactions sort oldest first, and ended transactions newest first.
 */
export type BrowsePosition = readonly [time: number, id: string];

/** A page of the transactions in one state, or of those that need attention. */
export interface BrowseQuery {
  readonly filter: TransactionState | 'stuck';
  readonly after: BrowsePosition | null;
  readonly limit: number;
}

/**
 * Durable storage for transactions. A process claims due transactions under a lease that it renews. If the process
 * dies, others claim them. All times are durations by the store's clock, so the clocks of processes may differ.
 *
 * A call that rejects may still have taken effect. Every call is safe to repeat.
 */
export interface TransactionStore {
  /**
   * Adds a transaction and resolves with `null`. If the id already exists, adds nothing and resolves with the existing
   * transaction.
   */
  create(transaction: NewTransaction): Promise<TransactionRecord | null>;
  /**
   * Returns a transaction with the results of its steps, or `null` if no transaction has this id.
   *
   * @param names - the step records to read, if not all; the others may be left out
   */
  get(id: string, names?: readonly string[]): Promise<TransactionHistory | null>;
  /**
   * Claims transactions that are due, the longest due first. May claim fewer than `limit`, to keep its answer small:
   * the coordinator asks again until it gets none. Should write nothing when none is due.
   */
  claim(options: ClaimOptions): Promise<readonly TransactionHistory[]>;
  /** Extends this owner's claims to `leaseMs` from now. Claims that other owners have taken are not changed. */
  renew(owner: string, ids: readonly string[], leaseMs: number): Promise<void>;
  /**
   * Changes a transaction. Resolves with `false`, and changes nothing, when the token is old or the opposite decision
   * is stored: the first decision wins.
   */
  update(id: string, token: number, change: TransactionChange): Promise<boolean>;
  /**
   * Like {@link update}, for a change that ends the claim to wait for events. If the transaction has a step record with
   * a name in `wakeOn`, it is due at once, whatever `change.dueInMs` says. This is atomic: an `update` that adds such a
   * record is either seen by this call, or takes effect after it.
   */
  suspend(id: string, token: number, change: TransactionChange, wakeOn: readonly string[]): Promise<boolean>;
  /**
   * Returns the ids of the transactions that have a step record with a name in their `wakeOn`. A coordinator calls it
   * once per poll for its running sagas that wait for events.
   */
  woken(waits: readonly { readonly id: string; readonly wakeOn: readonly string[] }[]): Promise<readonly string[]>;
  /**
   * Gives a transaction a fresh history, in one atomic write. It becomes `open` and due, with the next token, no owner,
   * no failed attempts, no problem and no output. Its input and age stay. Resolves with `false`, and changes nothing,
   * unless the token is current, the state is `open` or `committing`, and the transaction has exactly `stepCount` step
   * records.
   */
  restart(
    id: string,
    token: number,
    next: { readonly name: string; readonly steps: readonly StepRecord[]; readonly stepCount: number },
  ): Promise<boolean>;
  /**
   * Returns the distinct names of the transactions that have been claimable for more than `overdueMs`, without reading
   * those that are not due.
   */
  overdueNames(overdueMs: number): Promise<readonly string[]>;
  /** Returns the ids of the given transactions that have ended. */
  endedAmong(ids: readonly string[]): Promise<readonly string[]>;
  /** Returns the positions of a page of transactions, for the status page. */
  browse(query: BrowseQuery): Promise<readonly BrowsePosition[]>;
  /** Counts the transactions that have not ended, for each name. */
  count(): Promise<readonly TransactionCount[]>;
  /** Lists the transactions that have not ended, oldest first. */
  list(options?: ListOptions): Promise<readonly TransactionRecord[]>;
  /** Deletes up to `limit` transactions that ended at least `olderThanMs` ago. Resolves with the number deleted. */
  clean(olderThanMs: number, limit?: number): Promise<number>;
}

/** The allowed previous states of each state. A decision is never reversed. */
export const statesBefore: Readonly<Record<TransactionState, readonly TransactionState[]>> = {
  open: ['open'],
  committing: ['open', 'committing'],
  aborting: ['open', 'aborting'],
  committed: ['open', 'committing', 'committed'],
  aborted: ['open', 'aborting', 'aborted'],
};

/** Whether a state is final. */
export function hasEnded(state: TransactionState): boolean {
  return state === 'committed' || state === 'aborted';
}

/** Whether a transaction in this state accepts a change, which sets the state `next` or leaves it as it is. */
export function allowsChange(state: TransactionState, next: TransactionState | undefined): boolean {
  return next === undefined ? !hasEnded(state) : statesBefore[next].includes(state);
}

/** The name and records with which {@link TransactionStore.restart} continues a transaction. */
export type FreshHistory = Parameters<TransactionStore['restart']>[2];

/** The argument of {@link TransactionStore.woken}. */
export type AwaitedRecords = Parameters<TransactionStore['woken']>[0];

/** The fields that {@link TransactionStore.restart} resets. */
export const RESTARTED = { state: 'open', owner: null, output: null, attempts: 0, problem: null } as const;

/** @throws InvalidOptionError */
export function checkFreshHistory({ name, steps }: FreshHistory): void {
  checkName('name', name);
  for (const step of steps) checkName('step', step.name);
}

/**
 * Normalizes an id for a lookup. Returns `null` for an invalid id, which a database might otherwise coerce into a
 * different id.
 */
export function idToFind(id: string): string | null {
  return tryOrUndefined(() => checkName('id', typeof id === 'number' ? String(id) : id)) ?? null;
}

/** The fields needed to count an unfinished transaction. */
type CountedFields = Pick<TransactionRecord, 'name' | 'state' | 'owner' | 'attempts' | 'problem'>;

/** Counts transactions that have not ended, by their names. */
export class TransactionCounter {
  readonly #byName = new Map<string, { -readonly [Key in keyof TransactionCount]: TransactionCount[Key] }>();

  add(transaction: CountedFields, ageMs: number, dueInMs: number): void {
    const { name, problem } = transaction;
    const count = this.#byName.getOrInsert(name, { name, open: 0, stuck: 0, oldestMs: 0, overdueMs: 0 });
    count.open++;
    if (problem !== null) count.stuck++;
    if (isWaiting(transaction, dueInMs)) count.waiting = (count.waiting ?? 0) + 1;
    count.oldestMs = Math.max(count.oldestMs, ageMs);
    count.overdueMs = Math.max(count.overdueMs, -dueInMs);
  }

  get all(): TransactionCount[] {
    return [...this.#byName.values()];
  }
}

/** See {@link TransactionCount.waiting}. */
function isWaiting({ state, owner, attempts, problem }: CountedFields, dueInMs: number): boolean {
  return state !== 'aborting' && owner === null && attempts === 0 && problem === null && dueInMs > 0;
}

/** A store in an SQL database, which can also write within a caller's open database transaction. */
export interface LocalStore extends TransactionStore {
  readonly database: Database;
  /** Like `create`, within the caller's database transaction. */
  createIn(query: Query, transaction: NewTransaction): Promise<TransactionRecord | null>;
  /** Like `update`, within the caller's database transaction. */
  updateIn(query: Query, id: string, token: number, change: TransactionChange): Promise<boolean>;
  /** Like `update`, for a change that may safely be lost in a database crash. */
  updateUnforced(id: string, token: number, change: TransactionChange): Promise<boolean>;
}

export function isLocal(store: TransactionStore): store is LocalStore {
  const { createIn, updateIn, database } = store as Partial<LocalStore>;
  return typeof createIn === 'function' && typeof updateIn === 'function' && database !== undefined;
}

/** The keys of {@link ListOptions}. */
export const LIST_OPTIONS = 'stuck limit';
