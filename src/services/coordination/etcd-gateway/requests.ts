import type { KeyRange, RangeRequest, RangeResult } from '../embedded/read.js';
import {
  MAX_OPERATIONS,
  type Comparison,
  type Operation,
  type OperationResult,
  type Transaction,
  type TransactionResult,
} from '../embedded/transaction.js';
import { compact, Fields, headerOf, keyValue, malformed } from './json.js';

/** An empty key is refused: it is more often a variable that was not set than a wish for all keys. */
function keyOf(fields: Fields): string {
  const key = fields.bytes('key');
  if (key === '') throw malformed('key is not provided');
  return key;
}

/** `range_end`: absent for one key, a NUL for all from there on. */
export function toRange(fields: Fields, from = keyOf(fields)): KeyRange {
  const end = fields.bytes('range_end');
  if (end === '') return { from, to: `${from}\0` };
  return end === '\0' ? { from: from === '\0' ? '' : from } : { from, to: end };
}

const targets = ['KEY', 'VERSION', 'CREATE', 'MOD', 'VALUE'] as const;
const sortedBy = { KEY: 'key', VERSION: 'version', CREATE: 'created', MOD: 'modified', VALUE: 'value' } as const;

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
    sortBy: sortedBy[fields.choice('sort_target', targets)],
    descending: fields.choice('sort_order', ['NONE', 'ASCEND', 'DESCEND']) === 'DESCEND',
    ...(within.length > 0 && { within }),
    keysOnly: fields.flag('keys_only'),
  };
}

export function fromRange({ rows, count, more }: RangeResult): Record<string, unknown> {
  return compact({ kvs: rows.map(keyValue), more: more && rows.length > 0, count: String(count) });
}

export function toPut(fields: Fields): Operation {
  const key = keyOf(fields);
  const [given, leaseId] = [fields.bytes('value'), fields.id('lease')];
  const value = fields.flag('ignore_value') ? null : given;
  const lease = fields.flag('ignore_lease') ? null : leaseId;
  if (value === null && given !== '') throw malformed('value is provided');
  if (lease === null && leaseId !== '') throw malformed('lease is provided');
  return { type: 'put', key, value, lease, withPrevious: fields.flag('prev_kv') };
}

export function toDelete(fields: Fields): Operation {
  return { type: 'delete', range: toRange(fields), withPrevious: fields.flag('prev_kv') };
}

export function toTransaction(fields: Fields, depth = 0): Transaction {
  if (depth > MAX_OPERATIONS) throw malformed('too many operations in txn request');
  return {
    compare: fields.list('compare').map(toComparison),
    success: fields.list('success').map((step) => toOperation(step, depth)),
    failure: fields.list('failure').map((step) => toOperation(step, depth)),
  };
}

function toOperation(value: unknown, depth: number): Operation {
  const fields = new Fields(value);
  if (fields.has('request_range')) return { type: 'range', request: toRangeRequest(fields.object('request_range')) };
  if (fields.has('request_put')) return toPut(fields.object('request_put'));
  if (fields.has('request_delete_range')) return toDelete(fields.object('request_delete_range'));
  if (fields.has('request_txn'))
    return { type: 'transaction', transaction: toTransaction(fields.object('request_txn'), depth + 1) };
  throw malformed('a step of a transaction is none that is known');
}

const signs = { EQUAL: '=', GREATER: '>', LESS: '<', NOT_EQUAL: '!=' } as const;

function toComparison(value: unknown): Comparison {
  const fields = new Fields(value);
  const is = signs[fields.choice('result', ['EQUAL', 'GREATER', 'LESS', 'NOT_EQUAL'])];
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

export function fromTransaction({ succeeded, results, revision }: TransactionResult): Record<string, unknown> {
  return compact({ succeeded, responses: results.map((result) => fromOperation(result, revision)) });
}

function fromOperation(result: OperationResult, revision: number): Record<string, unknown> {
  const header = headerOf(revision);
  switch (result.type) {
    case 'range':
      return { response_range: { header, ...fromRange(result.result) } };
    case 'put':
      return { response_put: { header, ...fromPut(result) } };
    case 'delete':
      return { response_delete_range: { header, ...fromDelete(result) } };
    case 'transaction':
      return { response_txn: { header, ...fromTransaction(result.result) } };
  }
}

export function fromPut({ previous }: Extract<OperationResult, { type: 'put' }>): Record<string, unknown> {
  return previous === null ? {} : { prev_kv: keyValue(previous) };
}

export function fromDelete({ count, previous }: Extract<OperationResult, { type: 'delete' }>): Record<string, unknown> {
  return compact({ deleted: String(count), prev_kvs: previous.map(keyValue) });
}
