import { defineState } from '../../../replication/state/define.js';
import { readPage, type PageRequest } from './pages.js';
import {
  changesAfter,
  excessOf,
  readRange,
  rowsBefore,
  type Change,
  type KeyRange,
  type KeyRow,
  type RangeRequest,
  type RangeResult,
} from './read.js';
import { collections, headOf, rangeOf, type Head, type ReadableStore, type Row, type WritableStore } from './rows.js';
import { transact, type Transaction, type TransactionResult } from './transaction.js';
import { forgetOldest, refusal, Write } from './write.js';

/** On what a write depends: the key's revision, 0 for none; and a lock, with the revision that its key must have. */
interface Conditions {
  readonly ifRevision?: number;
  readonly guard?: readonly [key: string, token: number];
}

/** The state of an embedded store: keys with revisions as in etcd, and leases. */
export const storeState = defineState(
  collections,
  {
    /** Stores a value; returns the revision. */
    put(state, key: string, value: string, lease?: string, conditions?: Conditions): number {
      if (conditions !== undefined) requireConditions(state, key, conditions);
      const write = new Write(state);
      write.put(key, value, lease ?? '');
      return write.commit();
    },
    /** Creates a key; returns its revision, and the row of the prefix that was written last before. */
    enqueue(state, prefix: string, key: string, value: string, lease?: string): readonly [number, KeyRow | null] {
      requireConditions(state, key, { ifRevision: 0 });
      const write = new Write(state);
      const previous = lastBefore(state.rows, prefix, write.revision);
      write.put(key, value, lease ?? '');
      return [write.commit(), previous];
    },
    /** Deletes a key; returns whether it was there. */
    remove(state, key: string, conditions?: Conditions): boolean {
      if (!state.rows.has(key)) return false;
      if (conditions !== undefined) requireConditions(state, key, conditions);
      const write = new Write(state);
      write.delete(key);
      write.commit();
      return true;
    },
    transact: (state, transaction: Transaction): TransactionResult => transact(state, transaction),
    /** Forgets the changes up to a revision. */
    compact(state, revision: number): void {
      const { revision: last, compacted } = headOf(state);
      if (revision > last)
        throw refusal('future-revision', `the last revision is ${last}, and ${revision} is asked for`);
      if (revision <= compacted) throw refusal('compacted', `revision ${compacted} is compacted already`);
      for (let left = revision - compacted; left > 0; left--) forgetOldest(state);
    },
    /** Grants a lease; returns its id. */
    grant(state, ttlMs: number, wanted?: string): string {
      const id = wanted ?? String(state.context.index);
      if (state.leaseNumbers.has(id)) throw refusal('lease-exists', `there is a lease ${id}; choose another id`);
      if (state.leases.size >= MAX_LEASES) throw refusal('overloaded', `there are ${MAX_LEASES} leases; end some`);
      const number = state.grants.add();
      state.leases.set(number, [id, ttlMs]);
      state.leaseNumbers.set(id, number);
      return id;
    },
    /** Ends a lease and deletes its keys; returns whether there was one. */
    revoke: (state, id: string): boolean => revoke(state, [id]) === 1,
    /** A leader begins to watch over leases; returns its number. What former leaders want to end stays from here on. */
    keep: ({ keeper, context }): number => keeper.add(context.index - keeper.value),
    /** Ends leases whose time is over, for the leader that watches over them. */
    expire: (state, keeper: number, ids: readonly string[]): number => {
      return headOf(state).keeper === keeper ? revoke(state, ids) : 0;
    },
  },
  {
    head: (state): Head => headOf(state),
    size: (state) => {
      const { rows, leases, bytes } = state;
      return { revision: headOf(state).revision, keys: rows.size, leases: leases.size, bytes: bytes.value };
    },
    /** The revision up to which changes must be forgotten for the history to take half of so many bytes; `null` while it has no more than those. */
    excess: (state, mostBytes: number): number | null => excessOf(state, mostBytes),
    /** What the former values take. */
    historyBytes: ({ historyBytes }): number => historyBytes.value,
    /** How many keys end with their lease. */
    leased: ({ leased }): number => leased.size,
    get: ({ rows }, key: string): Row | null => rows.get(key) ?? null,
    /** Pages are asked for under this name, since members of former versions know no other. Their `count` is that of the page. */
    range: (state, request: RangeRequest | PageRequest): RangeResult => {
      if (!('paged' in request)) return readRange(state, request);
      const page = readPage(state, request);
      return { ...page, count: page.rows.length };
    },
    /** The row of a prefix that was written last before a revision. */
    previous: ({ rows }, prefix: string, revision: number): KeyRow | null => lastBefore(rows, prefix, revision),
    changesAfter: (state, revision: number, range?: KeyRange): Change[] | null => changesAfter(state, revision, range),
    /** Members of former versions lack it, so each member asks only itself. */
    rowsBefore: (state, after: number, last: number): (Row | null)[] | null => rowsBefore(state, after, last),
    /** The TTL of each of these leases; 0 for one that is not there. */
    ttls: (state, ids: readonly string[]): number[] => ids.map((id) => ttlOf(state, id)),
    /** Leases that were granted after the one with this number, a few at a time, with their numbers. */
    leasesAfter: ({ leases }, number: number): [number, string, number][] => {
      const found: [number, string, number][] = [];
      for (const [at, [id, ttlMs]] of leases.entries({ from: number + 1 })) {
        if (found.push([at, id, ttlMs]) === LEASES_AT_A_TIME) break;
      }
      return found;
    },
    leaseKeys: ({ leased }, id: string): string[] => {
      return Array.from(leased.keys(rangeOf(`${id} `)), (key) => key.slice(id.length + 1));
    },
  },
);

/** Ten times what one leader can renew in time, so that it is the renewals that set the limit. */
const MAX_LEASES = 1_000_000;
const LEASES_AT_A_TIME = 1000;

function requireConditions({ rows }: WritableStore, key: string, { ifRevision, guard }: Conditions): void {
  const revisionOf = (of: string): number => rows.get(of)?.[2] ?? 0;
  if (guard !== undefined && revisionOf(guard[0]) !== guard[1]) throw refusal('not-held', 'the lock is not held');
  if (ifRevision !== undefined && revisionOf(key) !== ifRevision)
    throw refusal('conflict', 'the revision is another one');
}

/** Ends leases at one revision. Returns how many there were. */
function revoke(state: WritableStore, ids: readonly string[]): number {
  const write = new Write(state);
  let count = 0;
  for (const id of ids) if (write.revoke(id)) count++;
  write.commit();
  return count;
}

function ttlOf({ leaseNumbers, leases }: ReadableStore, id: string): number {
  const number = leaseNumbers.get(id);
  return number === undefined ? 0 : leases.get(number)![1];
}

function lastBefore(rows: ReadableStore['rows'], prefix: string, revision: number): KeyRow | null {
  let last: KeyRow | null = null;
  for (const [key, row] of rows.entries(rangeOf(prefix))) {
    if (row[2] < revision && (last === null || row[2] > last[1][2])) last = [key, row];
  }
  return last;
}
