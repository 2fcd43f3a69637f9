import { map } from '../../../replication/state/collections/map.js';
import { orderedMap } from '../../../replication/state/collections/ordered-map.js';
import { defineState, type CommandState, type QueryState } from '../../../replication/state/define.js';
import {
  countByName,
  hasEnded,
  statesBefore,
  type NewTransaction,
  type StepRecord,
  type TransactionChange,
  type TransactionCount,
  type TransactionHistory,
  type TransactionRecord,
} from './store.js';

/** A transaction, with times by the clock of the log. */
interface StoredTransaction extends Omit<TransactionRecord, 'id' | 'ageMs' | 'dueInMs'> {
  readonly began: number;
  /** When it can be claimed; once it has ended, when it did. */
  readonly at: number;
}

const collections = {
  rows: map<string, StoredTransaction>(),
  /** The results of steps, by `ID\0STEP`. */
  steps: orderedMap<string, string>(),
  /** The ids of transactions that have not ended, by the time when they can be claimed; see `placeOf`. */
  due: orderedMap<string, string>(),
  /** Those of transactions that have ended, by the time when they did. */
  ended: orderedMap<string, string>(),
};

type Writable = CommandState<typeof collections>;
type Readable = QueryState<typeof collections>;

/** Results of commands are kept only if they are small: more ids than this might be too much. */
const MAX_CLAIMED = 100;

/**
 * Transactions as a replicated state: `openMember({ id, members, directory, state: transactionState })` opens a member, and
 * `replicatedTransactions(member.state)` is the store.
 */
export const transactionState = /* @__PURE__ */ defineState(
  collections,
  {
    /** Adds a transaction. Returns `false` if its id already exists. */
    create(state, transaction: NewTransaction): boolean {
      const { id, name, input, state: begun = 'open', owner = null, dueInMs } = transaction;
      if (state.rows.has(id)) return false;
      const began = state.context.time;
      const rest = { token: 1, output: null, attempts: 0, problem: null };
      put(state, id, { name, input, state: begun, owner, ...rest, began, at: began + dueInMs });
      return true;
    },
    /** Returns the ids of those that were claimed. */
    claim(state, owner: string, names: readonly string[], leaseMs: number, limit: number): readonly string[] {
      const now = state.context.time;
      const claimed: string[] = [];
      for (const id of state.due.values({ to: placeOf(now + 1, '') })) {
        const row = state.rows.get(id)!;
        if (!names.includes(row.name)) continue;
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
    /** Returns whether it was changed. */
    update(state, id: string, token: number, change: TransactionChange): boolean {
      const { steps = [], dueInMs, ...changes } = change;
      const row = state.rows.get(id);
      if (row?.token !== token) return false;
      const next = changes.state;
      if (next === undefined ? hasEnded(row.state) : !statesBefore[next].includes(row.state)) return false;
      for (const { name, value } of steps) {
        const key = `${id}\0${name}`;
        if (!state.steps.has(key)) state.steps.set(key, value);
      }
      const now = state.context.time;
      const changed = { ...row, ...changes };
      if (hasEnded(changed.state)) put(state, id, { ...changed, owner: null, at: now });
      else put(state, id, dueInMs === undefined ? changed : { ...changed, owner: null, at: now + dueInMs });
      return true;
    },
    /** Returns how many were deleted. */
    clean(state, olderThanMs: number, limit: number): number {
      let count = 0;
      for (const [place, id] of state.ended.entries({ to: placeOf(state.context.time - olderThanMs + 1, '') })) {
        if (count++ === limit) return limit;
        state.ended.delete(place);
        state.rows.delete(id);
        for (const key of state.steps.keys(stepsOf(id))) state.steps.delete(key);
      }
      return count;
    },
  },
  {
    /** Returns the transactions with these ids that exist. */
    get: (state, ids: readonly string[]): TransactionHistory[] =>
      ids.filter((id) => state.rows.has(id)).map((id) => historyOf(state, id)),
    /** Counts those that have not ended, by name. */
    count: (state): TransactionCount[] => countByName(Array.from(state.due.values(), (id) => recordOf(state, id))),
    /** Returns those that have not ended. */
    list(state, stuck: boolean, limit: number): TransactionRecord[] {
      const found: TransactionRecord[] = [];
      for (const [id, row] of state.rows) {
        if (hasEnded(row.state) || (stuck && row.problem === null)) continue;
        if (found.push(recordOf(state, id)) === limit) break;
      }
      return found;
    },
  },
);

/** Keys in the order of time: it has 13 digits until the year 2286. */
function placeOf(at: number, id: string): string {
  return `${String(Math.max(Math.ceil(at), 0)).padStart(16, '0')} ${id}`;
}

function stepsOf(id: string): { readonly from: string; readonly to: string } {
  return { from: `${id}\0`, to: `${id}\x01` };
}

/** Stores a row, and its place by time. */
function put({ rows, due, ended }: Writable, id: string, row: StoredTransaction): void {
  const before = rows.get(id);
  if (before !== undefined) (hasEnded(before.state) ? ended : due).delete(placeOf(before.at, id));
  rows.set(id, row);
  (hasEnded(row.state) ? ended : due).set(placeOf(row.at, id), id);
}

function recordOf({ rows, context }: Readable, id: string): TransactionRecord {
  const { began, at, ...row } = rows.get(id)!;
  return { id, ...row, ageMs: context.time - began, dueInMs: hasEnded(row.state) ? null : at - context.time };
}

function historyOf(state: Readable, id: string): TransactionHistory {
  const steps = Array.from(state.steps.entries(stepsOf(id)), ([key, value]): StepRecord => {
    return { name: key.slice(id.length + 1), value };
  });
  return { ...recordOf(state, id), steps };
}
