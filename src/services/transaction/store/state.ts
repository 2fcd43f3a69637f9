/** The replicated state machine that stores transactions and their step records, as an alternative to SQL tables. */
import { map } from '../../../replication/state/collections/map.ts';
import { orderedMap } from '../../../replication/state/collections/ordered-map.ts';
import { defineBuiltInState, type CommandState, type QueryState } from '../../../replication/state/define.ts';
import { parseStoredName } from '../records.ts';
import { matchesFilter, selectsEnded, takePage } from './browse.ts';
import {
  allowsChange,
  hasEnded,
  RESTARTED,
  statesBefore,
  TransactionCounter,
  type AwaitedRecords,
  type BrowsePosition,
  type BrowseQuery,
  type FreshHistory,
  type NewTransaction,
  type StepRecord,
  type TransactionChange,
  type TransactionCount,
  type TransactionHistory,
  type TransactionRecord,
} from './store.ts';

/** A stored transaction, with timestamps from the replicated log's clock. */
interface StoredTransaction extends Omit<TransactionRecord, 'id' | 'ageMs' | 'dueInMs'> {
  /** When the transaction was created. */
  readonly began: number;
  /** When the transaction can be claimed or, once it has ended, when it ended. */
  readonly at: number;
}

const collections = {
  rows: map<string, StoredTransaction>(),
  /** The results of steps, by `ID\0STEP`. */
  steps: orderedMap<string, string>(),
  /** The ids of transactions that have not ended, by the time when they can be claimed; see `timeKey`. */
  due: orderedMap<string, string>(),
  /** The ids of ended transactions, by end time. */
  ended: orderedMap<string, string>(),
};

/** The state as commands see it. The byte counters exist only when the state is part of an app. */
type WritableState = CommandState<typeof collections> & {
  readonly sagaBytes?: { add(bytes: number): unknown };
  readonly bytesByName?: {
    get(name: string): number | undefined;
    set(name: string, bytes: number): unknown;
    delete(name: string): unknown;
  };
};
type ReadableState = QueryState<typeof collections>;

/**
 * The maximum number of transactions in one `claim`. The replicated state retains a command's result for retries only
 * if it is small.
 */
const MAX_CLAIMED = 100;

/** The most characters in a page or a claim, unless its first item alone has more. */
const PAGE_LENGTH = 250_000;

/** The estimated size of a record's field names and numeric values, in characters. */
const OVERHEAD = 150;

/** The approximate memory used by a transaction, excluding its strings. */
export const ROW_BYTES = 500;

/**
 * Transactions as a replicated state: `openMember({ id, members, directory, state: transactionState })` opens a member,
 * and `replicatedTransactions(member.state)` is the store.
 */
export const transactionState = /* @__PURE__ */ defineBuiltInState(
  collections,
  {
    /** Adds a transaction. Returns `false` if its id already exists. */
    create(state, transaction: NewTransaction): boolean {
      const { id, name, input, state: initialState = 'open', owner = null, dueInMs } = transaction;
      if (state.rows.has(id)) return false;
      const began = state.context.time;
      const rest = { token: 1, output: null, attempts: 0, problem: null };
      put(state, id, { name, input, state: initialState, owner, ...rest, began, at: began + dueInMs });
      return true;
    },
    /** Returns the ids of the transactions that were claimed. */
    claim(state, owner: string, names: readonly string[], leaseMs: number, limit: number): readonly string[] {
      const now = state.context.time;
      const claimed: string[] = [];
      for (const id of dueIds(state, names)) {
        const row = state.rows.get(id)!;
        put(state, id, { ...row, owner, token: row.token + 1, at: now + leaseMs });
        if (claimed.push(id) === Math.min(limit, MAX_CLAIMED)) break;
      }
      return claimed;
    },
    /** Extends an owner's claims. */
    renew(state, owner: string, ids: readonly string[], leaseMs: number): void {
      for (const id of ids) {
        const row = state.rows.get(id);
        if (row?.owner === owner) put(state, id, { ...row, at: state.context.time + leaseMs });
      }
    },
    /** Returns whether the transaction was changed. */
    update,
    /** Like `update`, but the transaction is due at once if it has a step record with a name in `wakeOn`. */
    suspend(state, id: string, token: number, change: TransactionChange, wakeOn: readonly string[]): boolean {
      if (!update(state, id, token, change)) return false;
      if (wakeOn.some((name) => state.steps.has(`${id}\0${name}`))) update(state, id, token, { dueInMs: 0 });
      return true;
    },
    /** Gives a transaction a fresh history. Returns `false` if it has changed since the caller read it. */
    restart(state, id: string, token: number, { name, steps, stepCount }: FreshHistory): boolean {
      const row = state.rows.get(id);
      if (row?.token !== token || !statesBefore.committing.includes(row.state)) return false;
      if ([...state.steps.keys(stepKeyRange(id))].length !== stepCount) return false;
      removeSteps(state, id);
      put(state, id, { ...row, ...RESTARTED, name, token: token + 1 });
      return update(state, id, token + 1, { steps, dueInMs: 0 });
    },
    /** Returns how many transactions were deleted. */
    clean(state, olderThanMs: number, limit: number): number {
      let count = 0;
      for (const [key, id] of state.ended.entries(keyRangeUpTo(state.context.time - olderThanMs))) {
        if (count++ === limit) return limit;
        state.ended.delete(key);
        remove(state, id);
      }
      return count;
    },
  },
  {
    /** Returns the transactions with these ids that exist. */
    get: (state, ids: readonly string[]): TransactionHistory[] =>
      ids.filter((id) => state.rows.has(id)).map((id) => historyOf(state, id)),
    /**
     * Returns the beginning of `get` that fits into a message: each transaction, followed by its steps. `next` is the
     * first item that did not fit. With `fromStep`, the page begins at that step of the first transaction.
     */
    page(state, ids: readonly string[], withSteps: boolean, fromStep: string | null) {
      const items: (TransactionRecord | StepRecord)[] = [];
      let length = 0;
      for (const [at, id] of ids.entries()) {
        for (const item of itemsOf(state, id, withSteps, at === 0 ? fromStep : null)) {
          length += lengthOf(item);
          if (length > PAGE_LENGTH && items.length > 0)
            return { items, next: { at, step: 'id' in item ? null : item.name } };
          items.push(item);
        }
      }
      return { items, next: null };
    },
    /** Returns how many transactions to claim: those that are due and fit into a page. */
    claimable(state, names: readonly string[], limit: number): number {
      let count = 0;
      let length = 0;
      for (const id of dueIds(state, names)) {
        for (const item of itemsOf(state, id, true, null)) length += lengthOf(item);
        if (length > PAGE_LENGTH) return Math.max(count, 1);
        if (++count === Math.min(limit, MAX_CLAIMED)) break;
      }
      return count;
    },
    /** Returns whether `clean` would delete anything. */
    cleanable(state, olderThanMs: number): boolean {
      const [oldest] = state.ended.keys(keyRangeUpTo(state.context.time - olderThanMs));
      return oldest !== undefined;
    },
    /** Returns the positions of a page of transactions. */
    browse: (state, query: BrowseQuery): BrowsePosition[] => takePage(positionsOf(state, query), query),
    /** Returns the ids of the given transactions that have ended. */
    endedAmong: ({ rows }, ids: readonly string[]): string[] =>
      ids.filter((id) => hasEnded(rows.get(id)?.state ?? 'open')),
    /** Returns the ids of the transactions that have a step record with a name in their `wakeOn`. */
    woken: ({ steps }, waits: AwaitedRecords): string[] =>
      waits.filter(({ id, wakeOn }) => wakeOn.some((name) => steps.has(`${id}\0${name}`))).map(({ id }) => id),
    /** Returns those of these step records that exist, or `null` if they do not fit into a page. */
    records({ steps }, id: string, names: readonly string[]): StepRecord[] | null {
      const found = names.flatMap((name) => {
        const value = steps.get(`${id}\0${name}`);
        return value === undefined ? [] : { name, value };
      });
      return found.reduce((sum, record) => sum + lengthOf(record), 0) > PAGE_LENGTH ? null : found;
    },
    /** Returns the names of the transactions that have been claimable for more than `overdueMs`. */
    overdueNames({ rows, due, context }, overdueMs: number): string[] {
      const ids = due.values({ to: timeKey(context.time - overdueMs, '') });
      return [...new Set(Array.from(ids, (id) => rows.get(id)!.name))];
    },
    /** Counts the transactions that have not ended, by name. */
    count({ rows, due, context: { time } }): TransactionCount[] {
      const counts = new TransactionCounter();
      for (const id of due.values()) {
        const row = rows.get(id)!;
        counts.add(row, time - row.began, row.at - time);
      }
      return counts.all;
    },
    /** Returns the transactions that have not ended. */
    list: (state, stuck: boolean, limit: number): TransactionRecord[] =>
      listIds(state, stuck, limit).map((id) => recordOf(state, id)),
    /** Returns the ids of the transactions that have not ended. */
    listIds,
  },
);

function update(state: WritableState, id: string, token: number, change: TransactionChange): boolean {
  const { steps = [], dueInMs, ...changes } = change;
  const row = state.rows.get(id);
  if (row?.token !== token || !allowsChange(row.state, changes.state)) return false;
  let addedBytes = 0;
  for (const { name, value } of steps) {
    const key = `${id}\0${name}`;
    if (state.steps.has(key)) continue;
    state.steps.set(key, value);
    addedBytes += stepBytes(key, value);
  }
  countBytes(state, row.name, addedBytes);
  const now = state.context.time;
  const changed = Object.assign({}, row, changes);
  if (hasEnded(changed.state)) put(state, id, { ...changed, owner: null, at: now });
  else put(state, id, dueInMs === undefined ? changed : { ...changed, owner: null, at: now + dueInMs });
  return true;
}

function listIds({ rows }: ReadableState, stuck: boolean, limit: number): string[] {
  const found: string[] = [];
  for (const [id, row] of rows) {
    if (hasEnded(row.state) || (stuck && row.problem === null)) continue;
    if (found.push(id) === limit) break;
  }
  return found;
}

function* positionsOf({ rows, ended }: ReadableState, { filter }: BrowseQuery): Iterable<BrowsePosition> {
  for (const id of selectsEnded(filter) ? ended.values({ reverse: true }) : rows.keys()) {
    const row = rows.get(id)!;
    if (matchesFilter(row, filter)) yield [hasEnded(row.state) ? -Math.ceil(row.at) : Math.ceil(row.began), id];
  }
}

function* dueIds({ rows, due, context }: ReadableState, names: readonly string[]): Iterable<string> {
  for (const id of due.values(keyRangeUpTo(context.time))) if (names.includes(rows.get(id)!.name)) yield id;
}

/** The range of index keys up to and including a time. */
function keyRangeUpTo(at: number): { readonly to: string } {
  return { to: timeKey(at + 1, '') };
}

/** An index key that sorts by time. A timestamp has 13 digits until the year 2286. */
export function timeKey(at: number, id: string): string {
  return `${String(Math.max(Math.ceil(at), 0)).padStart(16, '0')} ${id}`;
}

export function stepKeyRange(id: string, fromStep = ''): { readonly from: string; readonly to: string } {
  return { from: `${id}\0${fromStep}`, to: `${id}\x01` };
}

/** Stores a row, and updates its entry in the time index. */
function put(state: WritableState, id: string, row: StoredTransaction): void {
  const { rows, due, ended } = state;
  const before = rows.get(id);
  const needsReindex = before?.at !== row.at || hasEnded(before.state) !== hasEnded(row.state);
  if (before !== undefined && needsReindex) (hasEnded(before.state) ? ended : due).delete(timeKey(before.at, id));
  rows.set(id, row);
  countBytes(state, row.name, rowBytes(id, row) - rowBytes(id, before));
  if (needsReindex) (hasEnded(row.state) ? ended : due).set(timeKey(row.at, id), id);
}

function remove(state: WritableState, id: string): void {
  const row = state.rows.get(id)!;
  countBytes(state, row.name, -rowBytes(id, row));
  removeSteps(state, id);
  state.rows.delete(id);
}

function removeSteps(state: WritableState, id: string): void {
  let freed = 0;
  for (const [key, value] of state.steps.entries(stepKeyRange(id))) {
    freed += stepBytes(key, value);
    state.steps.delete(key);
  }
  countBytes(state, state.rows.get(id)!.name, -freed);
}

/** Adds to the total byte count and to the saga's own count, which all its versions share. */
export function countBytes({ sagaBytes, bytesByName }: WritableState, storedName: string, bytes: number): void {
  if (bytes === 0 || sagaBytes === undefined) return;
  sagaBytes.add(bytes);
  const { name } = parseStoredName(storedName);
  const sum = (bytesByName?.get(name) ?? 0) + bytes;
  if (sum > 0) bytesByName?.set(name, sum);
  else bytesByName?.delete(name);
}

function rowBytes(id: string, row: StoredTransaction | undefined): number {
  return row === undefined ? 0 : ROW_BYTES + 2 * id.length + row.input.length + (row.output?.length ?? 0);
}

export function stepBytes(key: string, value: string): number {
  return OVERHEAD + key.length + value.length;
}

function recordOf({ rows, context }: ReadableState, id: string): TransactionRecord {
  const { began, at, ...row } = rows.get(id)!;
  return { id, ...row, ageMs: context.time - began, dueInMs: hasEnded(row.state) ? null : at - context.time };
}

function historyOf(state: ReadableState, id: string): TransactionHistory {
  return { ...recordOf(state, id), steps: [...stepRecordsOf(state, id, '')] };
}

function* stepRecordsOf({ steps }: ReadableState, id: string, fromStep: string): Iterable<StepRecord> {
  for (const [key, value] of steps.entries(stepKeyRange(id, fromStep))) yield { name: key.slice(id.length + 1), value };
}

function* itemsOf(
  state: ReadableState,
  id: string,
  withSteps: boolean,
  fromStep: string | null,
): Iterable<TransactionRecord | StepRecord> {
  if (fromStep === null && state.rows.has(id)) yield recordOf(state, id);
  if (withSteps) yield* stepRecordsOf(state, id, fromStep ?? '');
}

function lengthOf(item: TransactionRecord | StepRecord): number {
  if ('value' in item) return OVERHEAD + item.value.length;
  return OVERHEAD + item.input.length + (item.output?.length ?? 0) + (item.problem?.length ?? 0);
}
