import { counter } from '../../../replication/state/collections/counter.ts';
import { map } from '../../../replication/state/collections/map.ts';
import { orderedMap } from '../../../replication/state/collections/ordered-map.ts';
import type { CommandState, QueryState } from '../../../replication/state/define.ts';
import { history } from './history.ts';

/*
 * The data model of the embedded store. Keys and values are binary strings, with one byte per character. They therefore
 * sort bytewise, as in etcd, and all parts of the state can share a value without a copy.
 */

/**
 * The record under a key: its value, creation revision, modification revision, number of writes since creation, and
 * lease id.
 */
export type Row = readonly [value: string, created: number, modified: number, version: number, lease: string];

/** The index of each field in a {@link Row}. */
export const ROW_FIELDS = { value: 0, created: 1, modified: 2, version: 3, lease: 4 } as const;

/** The store's current counters. */
export interface Head {
  /** The revision of the last write. */
  readonly revision: number;
  /** Changes up to this revision have been compacted. */
  readonly compacted: number;
  /** The sequence number of the newest lease. */
  readonly lastLease: number;
  /**
   * The lease epoch, which identifies the leader that may expire leases. It is the log index of the `keep` command that
   * the leader proposed on taking over.
   */
  readonly keeper: number;
}

/** A lease: its id and its TTL in milliseconds. */
export type Lease = readonly [id: string, ttlMs: number];

/** The collections that make up a store's replicated state. */
export const collections = {
  /** The number of revisions written. */
  writes: /* @__PURE__ */ counter(),
  /** The number of revisions compacted. */
  forgotten: /* @__PURE__ */ counter(),
  /** The total size of keys and values. */
  bytes: /* @__PURE__ */ counter(),
  /** The size of `history`. */
  historyBytes: /* @__PURE__ */ counter(),
  /** How many leases were granted. */
  grants: /* @__PURE__ */ counter(),
  /** The lease epoch, which identifies the leader that may expire leases. See {@link Head.keeper}. */
  keeper: /* @__PURE__ */ counter(),
  rows: /* @__PURE__ */ orderedMap<string, Row>(),
  /** The changes of recent revisions, indexed by revision, without gaps. */
  history: /* @__PURE__ */ history(),
  /** Leases by sequence number, which is the order in which they were granted. */
  leases: /* @__PURE__ */ orderedMap<number, Lease>(),
  /** Maps lease ids to sequence numbers. */
  leaseNumbers: /* @__PURE__ */ map<string, number>(),
  /** An index of the keys attached to each lease. Each entry is a lease id, a space and a key. */
  leased: /* @__PURE__ */ orderedMap<string, true>(),
};

/** The collections as commands see them. */
export type WritableStore = CommandState<typeof collections>;

/** The collections as queries see them. */
export type ReadableStore = QueryState<typeof collections>;

/** The revision of an empty store, as in etcd. */
export const FIRST_REVISION = 1;

export function headOf({ writes, forgotten, grants, keeper }: ReadableStore): Head {
  return {
    revision: FIRST_REVISION + writes.value,
    compacted: FIRST_REVISION + forgotten.value,
    lastLease: grants.value,
    keeper: keeper.value,
  };
}

/** Returns the smallest string above all strings with this prefix, or `undefined` if there is none. */
export function afterPrefix(prefix: string): string | undefined {
  let last = prefix.length - 1;
  while (last >= 0 && prefix[last] === '\xFF') last--;
  return last < 0 ? undefined : prefix.slice(0, last) + String.fromCharCode(prefix.charCodeAt(last) + 1);
}

/** Returns the range of all keys with a prefix. */
export function rangeOf(prefix: string): { readonly from: string; readonly to?: string } {
  const to = afterPrefix(prefix);
  return to === undefined ? { from: prefix } : { from: prefix, to };
}
