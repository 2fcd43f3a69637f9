/** Encodes the results of sagas and steps, and the values of events, as JSON for the store. */
import { mapInstances } from '../../../core/codec/value-types.ts';
import { QuorateError, type Outcome } from '../../../core/errors.ts';
import { isError } from '../../../core/reason.ts';
import { encodeValue, type StoredValue } from '../stored-value.ts';
import type { StoredError } from './errors.ts';

export { valueOf } from '../stored-value.ts';

/**
 * The stored result of a step or transaction. It is wrapped in an object because JSON has no `undefined`; read it with
 * `valueOf`.
 */
export interface StoredResult extends StoredValue {
  readonly error?: StoredError;
  /** Whether an aborted transaction has a step without a compensation that may have taken effect. */
  readonly isUnknown?: boolean;
  /** Whether such a step has succeeded, or was refused after it may have done other work. */
  readonly leavesEffects?: boolean;
}

/**
 * The maximum result size, in characters of JSON. If a store rejected a larger result, the step would be retried
 * forever.
 */
const MAX_RESULT_LENGTH = 1_000_000;

/**
 * Encodes the result of a step or a transaction. An instance of a class is stored as its JSON.
 *
 * @param outcome - the `outcome` of any error thrown here
 * @throws QuorateError with code `not-encodable` if JSON would lose data, or `too-large`
 */
export function encodeResult(source: string, value: unknown, outcome: Outcome = 'unknown'): string {
  const [stored] = mapInstances([value], withErrorFields) ?? [value];
  return encode(`the result of ${source}`, stored, outcome, { isTyped: false });
}

/** Keeps the name and message of an error, such as a reason from `Promise.allSettled`, which JSON would leave out. */
function withErrorFields(part: object): unknown {
  return isError(part) && !('toJSON' in part) ? { ...(part as object), name: part.name, message: part.message } : part;
}

/** Encodes the input of a saga, or the value of an event, which must come back with its type. @throws as {@link encodeResult} */
export function encodeInput(value: unknown, what = 'the input'): string {
  return encode(what, value, 'failed', { isTyped: true });
}

function encode(what: string, value: unknown, outcome: Outcome, { isTyped }: { readonly isTyped: boolean }): string {
  const json = encodeValue(what, value, { isTyped, outcome });
  if (json.length <= MAX_RESULT_LENGTH) return json;
  const problem = `${what} has ${json.length} characters of JSON, and at most ${MAX_RESULT_LENGTH} are allowed`;
  throw new QuorateError('too-large', `${problem}; keep the data elsewhere, and use a reference to it`, { outcome });
}
