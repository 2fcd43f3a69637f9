/**
 * Executes etcd-style transactions (compare, then run one of two branches) inside the store's state machine. Each key
 * holds a row, the tuple `[value, created, modified, version, lease]`.
 */
import { boundsOf, readRange, type KeyRange, type KeyRow, type RangeRequest, type RangeResult } from './read.ts';
import { ROW_FIELDS, type Row, type WritableStore } from './rows.ts';
import { refusal, RevisionWriter } from './write.ts';

/** A condition on all rows of a range. */
export interface Comparison extends KeyRange {
  /** The field to compare. A missing key has 0 in all numeric fields and no lease, and fails every value comparison. */
  readonly what: 'value' | 'created' | 'modified' | 'version' | 'lease';
  /** The comparison operator. */
  readonly is: '=' | '!=' | '<' | '>';
  /** The value that the field is compared with. */
  readonly than: string | number;
}

/** A step of a transaction. */
export type Operation =
  | { readonly type: 'range'; readonly request: RangeRequest }
  | {
      readonly type: 'put';
      readonly key: string;
      /** `null` keeps the current value. */
      readonly value: string | null;
      /** `null` keeps the current lease. */
      readonly lease: string | null;
      /** Whether the result includes the previous row. */
      readonly withPrevious: boolean;
    }
  | { readonly type: 'delete'; readonly range: KeyRange; readonly withPrevious: boolean }
  | { readonly type: 'transaction'; readonly transaction: Transaction };

/** Runs `success` if all comparisons hold and `failure` otherwise, in a single revision. */
export interface Transaction {
  readonly compare: readonly Comparison[];
  readonly success: readonly Operation[];
  readonly failure: readonly Operation[];
}

/** The result of an {@link Operation}. */
export type OperationResult =
  | { readonly type: 'range'; readonly result: RangeResult }
  | { readonly type: 'put'; readonly previous: KeyRow | null }
  | { readonly type: 'delete'; readonly count: number; readonly previous: readonly KeyRow[] }
  | { readonly type: 'transaction'; readonly result: TransactionResult };

/** The result of a {@link Transaction}. */
export interface TransactionResult {
  readonly succeeded: boolean;
  readonly results: readonly OperationResult[];
  /** The last revision of the store. */
  readonly revision: number;
}

/** The maximum number of steps in a transaction, as in etcd. */
export const MAX_OPERATIONS = 128;

const NO_ROW: Row = ['', 0, 0, 0, ''];

/**
 * Runs a transaction. Reads and comparisons see the writes of earlier steps. Transactions are replayed from the log, so
 * these semantics must not change.
 */
export function transact(state: WritableStore, transaction: Transaction): TransactionResult {
  const writer = new RevisionWriter(state);
  const result = runBranch(state, transaction, writer, new Set());
  return { ...result, revision: writer.commit() };
}

type BranchResult = Omit<TransactionResult, 'revision'>;

function runBranch(
  state: WritableStore,
  transaction: Transaction,
  writer: RevisionWriter,
  writtenKeys: Set<string>,
): BranchResult {
  const { compare, success, failure } = transaction;
  if (Math.max(compare.length, success.length, failure.length) > MAX_OPERATIONS) {
    throw refusal('too-large', `a transaction has at most ${MAX_OPERATIONS} steps; split it`);
  }
  const succeeded = compare.every((comparison) => comparisonHolds(state, comparison));
  const operations = succeeded ? success : failure;
  return { succeeded, results: operations.map((operation) => runOperation(state, operation, writer, writtenKeys)) };
}

function runOperation(
  state: WritableStore,
  operation: Operation,
  writer: RevisionWriter,
  writtenKeys: Set<string>,
): OperationResult {
  switch (operation.type) {
    case 'range':
      return { type: 'range', result: readRange(state, operation.request) };
    case 'put':
      return put(state, operation, writer, writtenKeys);
    case 'delete': {
      const rows = [...state.rows.entries(boundsOf(operation.range))];
      for (const [key] of rows) writer.delete(key);
      return { type: 'delete', count: rows.length, previous: operation.withPrevious ? rows : [] };
    }
    case 'transaction': {
      const result = runBranch(state, operation.transaction, writer, writtenKeys);
      return { type: 'transaction', result: { ...result, revision: writer.revision } };
    }
  }
}

function put(
  state: WritableStore,
  { key, value, lease, withPrevious }: Extract<Operation, { type: 'put' }>,
  writer: RevisionWriter,
  writtenKeys: Set<string>,
): OperationResult {
  if (writtenKeys.has(key)) throw refusal('duplicate-key', 'a transaction writes each key once');
  writtenKeys.add(key);
  const before = state.rows.get(key);
  if (before === undefined && (value === null || lease === null)) {
    throw refusal('no-such-key', 'a key that is not there has no value or lease to keep');
  }
  writer.put(key, value ?? before![ROW_FIELDS.value], lease ?? before![ROW_FIELDS.lease]);
  return { type: 'put', previous: withPrevious && before !== undefined ? [key, before] : null };
}

function comparisonHolds(state: WritableStore, comparison: Comparison): boolean {
  const { from, to } = comparison;
  const isOneKey = to === `${from}\0`;
  const rows = isOneKey
    ? [state.rows.get(from)].filter((row) => row !== undefined)
    : [...state.rows.values(boundsOf(comparison))];
  return rows.length === 0 ? satisfies(undefined, comparison) : rows.every((row) => satisfies(row, comparison));
}

/** Whether a row (`undefined` for a missing key) satisfies a comparison. */
export function satisfies(row: Row | undefined, { what: field, is: operator, than: operand }: Comparison): boolean {
  if (row === undefined && field === 'value') return false;
  const value = (row ?? NO_ROW)[ROW_FIELDS[field]];
  if (operator === '=') return value === operand;
  if (operator === '!=') return value !== operand;
  return operator === '<' ? value < operand : value > operand;
}
