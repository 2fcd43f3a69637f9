/**
 * The public API for multi-key transactions and historical reads, which only embedded stores support. Historical
 * listings are fetched in pages that fit the client's payload limit (`roomBytes`).
 */
import { toBinary } from '../../../core/binary-text.ts';
import { InvalidOptionError } from '../../../core/errors.ts';
import { checkOptionKeys } from '../../../core/options.ts';
import type { CallOptions } from '../../../host/requests/call-options.ts';
import { warnerFor } from '../background.ts';
import { checkKey, checkPrefix, checkRevision, checkSession, checkValue } from '../checks.ts';
import type { Entry } from '../entry.ts';
import type { Session } from '../session.ts';
import type { CoordinationStore, Listing } from '../store.ts';
import { signalOf } from '../waits.ts';
import { accessOf } from './access.ts';
import { awaitCall, toEntry } from './engine.ts';
import { readRowsPaged } from './pages.ts';
import { rangeOf } from './rows.ts';
import type { Comparison, Operation } from './transaction.ts';

/**
 * A condition of a {@link StoreTransaction}: the key has this revision or this value. Revision `0n` means that the key
 * does not exist.
 */
export type StoreCondition =
  | { readonly key: string; readonly revision: bigint }
  | { readonly key: string; readonly value: string | Uint8Array };

/** A step of a {@link StoreTransaction}. */
export type StoreStep =
  | { readonly put: string; readonly value: string | Uint8Array; readonly session?: Session }
  | { readonly delete: string }
  | { readonly get: string };

/** An atomic transaction: runs the steps of `then` if all conditions hold, and those of `else` otherwise. */
export interface StoreTransaction {
  /** The conditions, all of which must hold. @defaultValue none */
  readonly if?: readonly StoreCondition[];
  /** The steps to run if all conditions hold. Each key may be written only once. */
  readonly then: readonly StoreStep[];
  /** The steps to run if a condition fails. @defaultValue no steps */
  readonly else?: readonly StoreStep[];
}

/** The result of a {@link StoreTransaction}. */
export interface TransactionOutcome {
  /** Whether the conditions held. */
  readonly succeeded: boolean;
  /** The store's latest revision. If the steps wrote something, this is the revision of their writes. */
  readonly revision: bigint;
  /**
   * One entry per step: the current entry for `get`, the previous entry for `put` and `delete`, or `null` if the key
   * did not exist.
   */
  readonly entries: readonly (Entry | null)[];
}

/**
 * Runs an atomic transaction on several keys of an embedded store. All its writes get the same revision.
 *
 * @throws QuorateError with code `not-supported` if the store is not an embedded store, `duplicate-key` if a key is
 * written twice, or `too-large` if there are more than 128 steps; also the errors of `put`
 * @throws QuorateError with code `result-not-kept` if it took effect, but a response of more than 16 KiB was lost
 */
export async function transact(
  store: CoordinationStore,
  transaction: StoreTransaction,
  options: CallOptions = {},
): Promise<TransactionOutcome> {
  const access = accessOf(store);
  const { if: conditions = [], then, else: otherwise = [] } = transaction;
  checkOptionKeys('a transaction', transaction, 'if then else', warnerFor(store));
  const answer = access.with({ signal: signalOf('transact', options, warnerFor(store)) }).transact({
    compare: Array.from(conditions, (condition) => toComparison(store, condition)),
    success: Array.from(then, (step) => toOperation(store, step)),
    failure: Array.from(otherwise, (step) => toOperation(store, step)),
  });
  const { succeeded, revision, results } = await awaitCall('transact', 'writes', answer);
  const entries = results.map((result) => {
    const row = result.type === 'range' ? result.result.rows[0] : result.type === 'put' ? result.previous : undefined;
    const found = result.type === 'delete' ? result.previous[0] : row;
    return found === undefined || found === null ? null : toEntry(found);
  });
  return { succeeded, revision: BigInt(revision), entries };
}

/** Converts a condition to the state machine's format: a field (`what`), an operator (`is`) and an operand (`than`). */
function toComparison(store: CoordinationStore, condition: StoreCondition): Comparison {
  const key = toBinary(checkKey(store, condition.key));
  const range = { from: key, to: `${key}\0`, is: '=' } as const;
  if ('value' in condition) return { ...range, what: 'value', than: toBinary(checkValue(store, condition.value)) };
  return { ...range, what: 'modified', than: Number(checkRevision('revision', condition.revision)) };
}

function toOperation(store: CoordinationStore, step: StoreStep): Operation {
  if ('put' in step) {
    checkSession(step.session);
    const [key, value] = [toBinary(checkKey(store, step.put)), toBinary(checkValue(store, step.value))];
    return { type: 'put', key, value, lease: step.session?.id ?? '', withPrevious: true };
  }
  const name = 'delete' in step ? step.delete : 'get' in step ? step.get : undefined;
  if (name === undefined) throw new InvalidOptionError('a step', step, 'one of { put, value }, { delete } and { get }');
  const key = toBinary(checkKey(store, name));
  const range = { from: key, to: `${key}\0` };
  return 'delete' in step ? { type: 'delete', range, withPrevious: true } : { type: 'range', request: range };
}

/**
 * Lists the entries that an embedded store had under a prefix at an earlier revision.
 *
 * @throws QuorateError with code `not-supported` if the store is not an embedded store, `compacted` if the revision is
 * no longer kept, or `future-revision` if the store has not reached it yet
 */
export async function listAt(
  store: CoordinationStore,
  prefix: string,
  revision: bigint,
  options: CallOptions = {},
): Promise<Listing> {
  const range = rangeOf(toBinary(checkPrefix(store, prefix)));
  const at = Number(checkRevision('revision', revision));
  const calls = accessOf(store).with({ signal: signalOf('listAt', options, warnerFor(store)) });
  const listing = readRowsPaged({ ...range, revision: at, roomBytes: accessOf(store).roomBytes }, (page) =>
    calls.range(page),
  );
  const { rows } = await awaitCall('listAt', 'reads', listing);
  return { entries: rows.map(toEntry), revision };
}
