/**
 * Applies etcd's limits to the transactions that the gateway receives, so that it rejects the same requests as etcd.
 */
import { QuorateError } from '../../../core/errors.ts';
import { isInRange, type KeyRange } from '../embedded/read.ts';
import { MAX_OPERATIONS, type Operation, type Transaction } from '../embedded/transaction.ts';
import { malformed } from './errors.ts';

/** The maximum total size of a request's keys and values, in bytes, as in etcd. */
export const MAX_REQUEST_BYTES = 1.5 * 1024 * 1024;

/** Validates a transaction up front as etcd does, including the branches that will not run. */
export function checkTransaction(transaction: Transaction): void {
  checkLength(transaction, MAX_OPERATIONS);
  collectWrites(transaction.success);
  collectWrites(transaction.failure);
  checkBytes(bytesOf(transaction));
}

/** Rejects a request whose keys and values are too large. */
export function checkBytes(bytes: number): void {
  if (bytes > MAX_REQUEST_BYTES) throw new QuorateError('too-large', 'send less at once');
}

/** Checks the number of steps. The steps of enclosing transactions count against the limit of a nested transaction. */
function checkLength({ compare, success, failure }: Transaction, allowed: number): void {
  const length = Math.max(compare.length, success.length, failure.length);
  if (length > allowed) throw malformed('too many operations in txn request');
  for (const step of [...success, ...failure]) {
    if (step.type === 'transaction') checkLength(step.transaction, allowed - length);
  }
}

/** The keys that steps may put, and the ranges that they may delete. */
interface Writes {
  readonly puts: ReadonlySet<string>;
  readonly deletes: readonly KeyRange[];
}

/**
 * Collects the writes, and throws if they overlap. As in etcd, a range without an end collides with nothing, and nested
 * deletions do not collide with earlier nested puts.
 */
function collectWrites(steps: readonly Operation[]): Writes {
  const puts = new Set<string>();
  const deletes = steps.flatMap((step) => (step.type === 'delete' && step.range.to !== undefined ? [step.range] : []));
  const add = (key: string): void => {
    if (puts.has(key) || deletes.some((range) => isInRange(range, key)))
      throw new QuorateError('duplicate-key', 'write a key once');
    puts.add(key);
  };
  for (const step of steps) {
    if (step.type !== 'transaction') continue;
    const [then, otherwise] = [collectWrites(step.transaction.success), collectWrites(step.transaction.failure)];
    for (const key of new Set([...then.puts, ...otherwise.puts])) add(key);
    deletes.push(...then.deletes, ...otherwise.deletes);
  }
  for (const step of steps) if (step.type === 'put') add(step.key);
  return { puts, deletes };
}

/** Returns the total size of a transaction's keys, values and comparison operands (`than`). */
function bytesOf({ compare, success, failure }: Transaction): number {
  let bytes = 0;
  for (const comparison of compare) bytes += rangeBytes(comparison) + `${comparison.than}`.length;
  for (const step of [...success, ...failure]) {
    if (step.type === 'transaction') bytes += bytesOf(step.transaction);
    else if (step.type === 'put') bytes += step.key.length + (step.value?.length ?? 0);
    else bytes += rangeBytes(step.type === 'range' ? step.request : step.range);
  }
  return bytes;
}

function rangeBytes({ from, to = '' }: KeyRange): number {
  return from.length + (to === `${from}\0` ? 0 : to.length);
}
