/**
 * The replicated state machine of the embedded store: its commands, followed by its queries. Each key holds a row, the
 * tuple `[value, created, modified, version, lease]`.
 */
import { assertInvariant } from '../../../core/invariant.ts';
import { defineBuiltInState } from '../../../replication/state/define.ts';
import { readPage, type PageRequest } from './pages.ts';
import {
  changesAfter,
  compactionTarget,
  readRange,
  rowsBefore,
  type Change,
  type KeyRange,
  type KeyRow,
  type RangeRequest,
  type RangeResult,
} from './read.ts';
import { collections, headOf, rangeOf, type Head, type ReadableStore, type Row, type WritableStore } from './rows.ts';
import { transact, type Transaction, type TransactionResult } from './transaction.ts';
import { compactOldest, refusal, RevisionWriter } from './write.ts';

/**
 * The preconditions of a write: the key's revision (0 if it must not exist), and a lock key with the revision that it
 * must have.
 */
interface Conditions {
  readonly ifRevision?: number;
  readonly guard?: readonly [key: string, token: number];
}

/** The state of an embedded store: keys with revisions as in etcd, and leases. */
export const storeState = defineBuiltInState(
  collections,
  {
    /** Stores a value; returns the revision. */
    put(state, key: string, value: string, lease?: string, conditions?: Conditions): number {
      if (conditions !== undefined) requireConditions(state, key, conditions);
      const writer = new RevisionWriter(state);
      writer.put(key, value, lease ?? '');
      return writer.commit();
    },
    /** Creates a key. Returns its revision and its predecessor: the most recently written row under the prefix. */
    enqueue(state, prefix: string, key: string, value: string, lease?: string): readonly [number, KeyRow | null] {
      requireConditions(state, key, { ifRevision: 0 });
      const writer = new RevisionWriter(state);
      const previous = lastBefore(state.rows, prefix, writer.revision);
      writer.put(key, value, lease ?? '');
      return [writer.commit(), previous];
    },
    /** Deletes a key; returns whether it existed. */
    remove(state, key: string, conditions?: Conditions): boolean {
      if (!state.rows.has(key)) return false;
      if (conditions !== undefined) requireConditions(state, key, conditions);
      const writer = new RevisionWriter(state);
      writer.delete(key);
      writer.commit();
      return true;
    },
    transact: (state, transaction: Transaction): TransactionResult => transact(state, transaction),
    /** Discards the history up to a revision. */
    compact(state, revision: number): void {
      const { revision: last, compacted } = headOf(state);
      if (revision > last)
        throw refusal('future-revision', `the last revision is ${last}, and ${revision} is asked for`);
      if (revision <= compacted) throw refusal('compacted', `revision ${compacted} is compacted already`);
      for (let remaining = revision - compacted; remaining > 0; remaining--) compactOldest(state);
    },
    /** Grants a lease; returns its id. */
    grant(state, ttlMs: number, requestedId?: string): string {
      const id = requestedId ?? String(state.context.index);
      if (state.leaseNumbers.has(id)) throw refusal('lease-exists', `there is a lease ${id}; choose another id`);
      if (state.leases.size >= MAX_LEASES) throw refusal('overloaded', `there are ${MAX_LEASES} leases; end some`);
      const leaseNumber = state.grants.add();
      assertInvariant(!state.leases.has(leaseNumber), 'the sequence number of a lease is never reused');
      state.leases.set(leaseNumber, [id, ttlMs]);
      state.leaseNumbers.set(id, leaseNumber);
      return id;
    },
    /** Revokes a lease and deletes its keys; returns whether the lease existed. */
    revoke: (state, id: string): boolean => revoke(state, [id]) === 1,
    /**
     * Starts a new leader's lease epoch, and returns it. The epoch is this command's log index, and is stored in the
     * `keeper` counter. From now on, `expire` commands from former leaders are ignored.
     */
    keep: ({ keeper, context }): number => keeper.add(context.index - keeper.value),
    /** Revokes expired leases, provided `epoch` is the current lease epoch. */
    expire: (state, epoch: number, ids: readonly string[]): number => {
      return headOf(state).keeper === epoch ? revoke(state, ids) : 0;
    },
  },
  {
    head: (state): Head => headOf(state),
    size: (state) => {
      const { rows, leases, bytes } = state;
      return { revision: headOf(state).revision, keys: rows.size, leases: leases.size, bytes: bytes.value };
    },
    /**
     * The revision to compact up to so that the history shrinks to half of `maxBytes`, or `null` if it is within
     * `maxBytes`.
     */
    excess: (state, maxBytes: number): number | null => compactionTarget(state, maxBytes),
    /** The size of the history, in bytes. */
    historyBytes: ({ historyBytes }): number => historyBytes.value,
    /** The number of keys attached to leases. */
    leased: ({ leased }): number => leased.size,
    get: ({ rows }, key: string): Row | null => rows.get(key) ?? null,
    /** Reads a range, or one page of it. For a page, `count` covers only that page. */
    range: (state, request: RangeRequest | PageRequest): RangeResult => {
      if (!('paged' in request)) return readRange(state, request);
      const page = readPage(state, request);
      return { ...page, count: page.rows.length };
    },
    /** The most recently written row under a prefix, among the rows older than `revision`. */
    previous: ({ rows }, prefix: string, revision: number): KeyRow | null => lastBefore(rows, prefix, revision),
    changesAfter: (state, revision: number, range?: KeyRange): Change[] | null => changesAfter(state, revision, range),
    /** The rows that a range of revisions replaced. Only a member runs this query, on its own copy. */
    rowsBefore: (state, after: number, last: number): (Row | null)[] | null => rowsBefore(state, after, last),
    /** The TTL of each lease, or 0 if it does not exist. */
    ttls: (state, ids: readonly string[]): number[] => ids.map((id) => ttlOf(state, id)),
    /** The next batch of leases after a sequence number, as `[sequence, id, ttlMs]`. */
    leasesAfter: ({ leases }, leaseNumber: number): [number, string, number][] => {
      const found: [number, string, number][] = [];
      for (const [sequence, [id, ttlMs]] of leases.entries({ from: leaseNumber + 1 })) {
        if (found.push([sequence, id, ttlMs]) === LEASE_BATCH_SIZE) break;
      }
      return found;
    },
    leaseKeys: ({ leased }, id: string): string[] => {
      return Array.from(leased.keys(rangeOf(`${id} `)), (key) => key.slice(id.length + 1));
    },
  },
);

/**
 * The maximum number of leases. It is ten times as many as one leader can renew in time, so the practical limit is
 * renewal throughput.
 */
const MAX_LEASES = 1_000_000;
const LEASE_BATCH_SIZE = 1000;

function requireConditions({ rows }: WritableStore, key: string, { ifRevision, guard }: Conditions): void {
  const revisionOf = (rowKey: string): number => rows.get(rowKey)?.[2] ?? 0;
  if (guard !== undefined && revisionOf(guard[0]) !== guard[1]) throw refusal('not-held', 'the lock is not held');
  if (ifRevision !== undefined && revisionOf(key) !== ifRevision)
    throw refusal('conflict', 'the revision is another one');
}

/** Revokes leases in a single revision. Returns how many of them existed. */
function revoke(state: WritableStore, ids: readonly string[]): number {
  const writer = new RevisionWriter(state);
  let count = 0;
  for (const id of ids) if (writer.revoke(id)) count++;
  writer.commit();
  return count;
}

function ttlOf({ leaseNumbers, leases }: ReadableStore, id: string): number {
  const leaseNumber = leaseNumbers.get(id);
  return leaseNumber === undefined ? 0 : leases.get(leaseNumber)![1];
}

function lastBefore(rows: ReadableStore['rows'], prefix: string, revision: number): KeyRow | null {
  let last: KeyRow | null = null;
  for (const [key, row] of rows.entries(rangeOf(prefix))) {
    if (row[2] < revision && (last === null || row[2] > last[1][2])) last = [key, row];
  }
  return last;
}
