import { counter } from '../../../replication/state/collections/counter.js';
import { map } from '../../../replication/state/collections/map.js';
import { orderedMap } from '../../../replication/state/collections/ordered-map.js';
import type { CommandState, QueryState } from '../../../replication/state/define.js';
import { history } from './history.js';

/*
 * Keys and values are binary texts: each character is a byte. So their order is that of bytes, as in etcd, and all parts of the state can
 * share a value without a copy.
 */

/** What is stored under a key: value, revision of its creation, revision of the last write, number of writes since its creation, lease. */
export type Row = readonly [value: string, created: number, modified: number, version: number, lease: string];

/** Where a row has its parts. */
export const places = { value: 0, created: 1, modified: 2, version: 3, lease: 4 } as const;

/** What a store counts. */
export interface Head {
  /** Of the last write. */
  readonly revision: number;
  /** Changes up to this revision are forgotten. */
  readonly compacted: number;
  /** The number of the last lease. */
  readonly lastLease: number;
  /** Which run of a leader may end leases: the log index at which it began. */
  readonly keeper: number;
}

/** A lease: its id and its TTL in milliseconds. */
export type Lease = readonly [id: string, ttlMs: number];

/** What a store is made of. */
export const collections = {
  /** How many revisions there were. */
  writes: /* @__PURE__ */ counter(),
  /** How many of them are forgotten. */
  forgotten: /* @__PURE__ */ counter(),
  /** What keys and values take. */
  bytes: /* @__PURE__ */ counter(),
  /** What `history` takes. */
  historyBytes: /* @__PURE__ */ counter(),
  /** How many leases were granted. */
  grants: /* @__PURE__ */ counter(),
  /** See {@link Head.keeper}. */
  keeper: /* @__PURE__ */ counter(),
  rows: /* @__PURE__ */ orderedMap<string, Row>(),
  /** By revision, without gaps: the changes of the last revisions. */
  history: /* @__PURE__ */ history(),
  /** In the order in which they were granted. */
  leases: /* @__PURE__ */ orderedMap<number, Lease>(),
  /** The number of each lease, by its id. */
  leaseNumbers: /* @__PURE__ */ map<string, number>(),
  /** The keys of each lease, as `LEASE KEY`. */
  leased: /* @__PURE__ */ orderedMap<string, true>(),
};

/** The collections as commands see them. */
export type WritableStore = CommandState<typeof collections>;

/** The collections as queries see them. */
export type ReadableStore = QueryState<typeof collections>;

/** Revisions begin behind 1, as in etcd. */
export const FIRST_REVISION = 1;

/** What a store counts by now. */
export function headOf({ writes, forgotten, grants, keeper }: ReadableStore): Head {
  return {
    revision: FIRST_REVISION + writes.value,
    compacted: FIRST_REVISION + forgotten.value,
    lastLease: grants.value,
    keeper: keeper.value,
  };
}

/** The first text behind all that begin with this one; `undefined` when there is none. */
export function afterPrefix(prefix: string): string | undefined {
  let last = prefix.length - 1;
  while (last >= 0 && prefix[last] === '\xFF') last--;
  return last < 0 ? undefined : prefix.slice(0, last) + String.fromCharCode(prefix.charCodeAt(last) + 1);
}

/** The keys that begin with a text, as a range. */
export function rangeOf(prefix: string): { readonly from: string; readonly to?: string } {
  const to = afterPrefix(prefix);
  return to === undefined ? { from: prefix } : { from: prefix, to };
}
