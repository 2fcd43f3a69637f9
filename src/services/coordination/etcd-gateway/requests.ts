/** Converts the fields of etcd requests to the embedded store's range reads, transactions and watches. */
import type { KeyRange, RangeRequest } from '../embedded/read.ts';
import { MAX_OPERATIONS, type Comparison, type Operation, type Transaction } from '../embedded/transaction.ts';
import { malformed } from './errors.ts';
import { parseEnum, type Fields } from './fields.ts';

/**
 * Reads the `key` field. An empty key is rejected, because it usually comes from an unset variable and is not meant to
 * select all keys.
 */
function keyOf(fields: Fields): string {
  const key = fields.bytes('key');
  if (key === '') throw malformed('key is not provided');
  return key;
}

/** Parses a key range. An absent `range_end` means a single key, and NUL means all keys from `key` on. */
function toRange(fields: Fields, from = keyOf(fields)): KeyRange {
  const end = fields.bytes('range_end');
  if (end === '') return { from, to: `${from}\0` };
  return end === '\0' ? { from: from === '\0' ? '' : from } : { from, to: end };
}

const SORT_TARGETS = ['KEY', 'VERSION', 'CREATE', 'MOD', 'VALUE'] as const;
const SORT_FIELDS = { KEY: 'key', VERSION: 'version', CREATE: 'created', MOD: 'modified', VALUE: 'value' } as const;

/** Parses a range request. Its bounds on the creation and modification revisions become the `within` filters. */
export function toRangeRequest(fields: Fields): RangeRequest {
  const [revision, limit] = [fields.number('revision'), fields.number('limit')];
  const within = (['created', 'modified'] as const).flatMap((number) => {
    const name = number === 'created' ? 'create' : 'mod';
    const [min, max] = [fields.number(`min_${name}_revision`), fields.number(`max_${name}_revision`)];
    return min > 0 || max > 0 ? [{ number, min, max: max > 0 ? max : Number.MAX_SAFE_INTEGER }] : [];
  });
  return {
    ...toRange(fields),
    ...(revision > 0 && { revision }),
    ...(fields.flag('count_only') ? { limit: 0 } : limit > 0 && { limit }),
    sortBy: SORT_FIELDS[fields.choice('sort_target', SORT_TARGETS)],
    descending: fields.choice('sort_order', ['NONE', 'ASCEND', 'DESCEND']) === 'DESCEND',
    ...(within.length > 0 && { within }),
    keysOnly: fields.flag('keys_only'),
  };
}

export function toPut(fields: Fields): Extract<Operation, { type: 'put' }> {
  const key = keyOf(fields);
  const [rawValue, leaseId] = [fields.bytes('value'), fields.id('lease')];
  const value = fields.flag('ignore_value') ? null : rawValue;
  const lease = fields.flag('ignore_lease') ? null : leaseId;
  if (value === null && rawValue !== '') throw malformed('value is provided');
  if (lease === null && leaseId !== '') throw malformed('lease is provided');
  return { type: 'put', key, value, lease, withPrevious: fields.flag('prev_kv') };
}

export function toDelete(fields: Fields): Operation {
  return { type: 'delete', range: toRange(fields), withPrevious: fields.flag('prev_kv') };
}

export function toTransaction(fields: Fields, depth = 0): Transaction {
  if (depth > MAX_OPERATIONS) throw malformed('too many operations in txn request');
  return {
    compare: fields.objects('compare').map(toComparison),
    success: fields.objects('success').map((step) => toOperation(step, depth)),
    failure: fields.objects('failure').map((step) => toOperation(step, depth)),
  };
}

function toOperation(fields: Fields, depth: number): Operation {
  if (fields.has('request_range')) return { type: 'range', request: toRangeRequest(fields.object('request_range')) };
  if (fields.has('request_put')) return toPut(fields.object('request_put'));
  if (fields.has('request_delete_range')) return toDelete(fields.object('request_delete_range'));
  if (fields.has('request_txn'))
    return { type: 'transaction', transaction: toTransaction(fields.object('request_txn'), depth + 1) };
  throw malformed('a transaction has a step of an unknown kind');
}

const operators = { EQUAL: '=', GREATER: '>', LESS: '<', NOT_EQUAL: '!=' } as const;

/** Parses a comparison: `what` is the field, `is` the operator, and `than` the operand. */
function toComparison(fields: Fields): Comparison {
  const is = operators[fields.choice('result', ['EQUAL', 'GREATER', 'LESS', 'NOT_EQUAL'])];
  const range = toRange(fields);
  switch (fields.choice('target', ['VERSION', 'CREATE', 'MOD', 'VALUE', 'LEASE'])) {
    case 'VERSION':
      return { ...range, is, what: 'version', than: fields.number('version') };
    case 'CREATE':
      return { ...range, is, what: 'created', than: fields.number('create_revision') };
    case 'MOD':
      return { ...range, is, what: 'modified', than: fields.number('mod_revision') };
    case 'VALUE':
      return { ...range, is, what: 'value', than: fields.bytes('value') };
    case 'LEASE':
      return { ...range, is, what: 'lease', than: fields.id('lease') };
  }
}

/** The parsed `create_request` of a watch. */
export interface WatchSpec {
  /** With `0n`, the server assigns an id. */
  readonly id: bigint;
  readonly range: KeyRange;
  /** The start revision, which may be in the future. 0 means the next revision. */
  readonly start: number;
  readonly withPrevious: boolean;
  readonly filters: ReadonlySet<'NOPUT' | 'NODELETE'>;
  readonly progressNotify: boolean;
  /** Whether a large revision may be split across several responses. */
  readonly allowsFragments: boolean;
}

/** A client's message on a watch stream. */
export type WatchStreamRequest = { readonly create: WatchSpec } | { readonly cancel: bigint } | 'progress';

/** Parses a watch message. Returns `undefined` for an unknown kind, which etcd ignores. */
export function toWatchRequest(fields: Fields, supportsFragments: boolean): WatchStreamRequest | undefined {
  if (fields.has('create_request')) return { create: toWatch(fields.object('create_request'), supportsFragments) };
  if (fields.has('cancel_request')) return { cancel: fields.object('cancel_request').integer('watch_id') };
  return fields.has('progress_request') ? 'progress' : undefined;
}

function toWatch(fields: Fields, supportsFragments: boolean): WatchSpec {
  return {
    id: fields.integer('watch_id'),
    range: toRange(fields, fields.bytes('key') || '\0'),
    start: fields.number('start_revision'),
    withPrevious: fields.flag('prev_kv'),
    filters: new Set(fields.list('filters').map((filter) => parseEnum('filter', filter, FILTERS))),
    progressNotify: fields.flag('progress_notify'),
    allowsFragments: supportsFragments && fields.flag('fragment'),
  };
}

const FILTERS = ['NOPUT', 'NODELETE'] as const;
