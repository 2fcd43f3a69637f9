/** Encodes the results of sagas and steps, and the values of events, as JSON for the store. */
import type { Outcome } from '../../../base/core/errors.ts';
import { encodeJson } from '../../../base/core/json-loss.ts';
import type { LogOptions } from '../../../base/core/report.ts';
import { FinalError } from '../../../base/waiting/retry-decision.ts';
import { checkJsonWithBigints } from '../../../traffic/rpc/json.ts';
import { encode } from '../../engine-client/strings.ts';
import { storedValue, stringifyValue, type StoredValue } from '../stored-value.ts';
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
 * Encodes a result for storage.
 *
 * @param options - where to warn of data that JSON drops or changes
 * @throws as {@link checkResult}
 */
export function encodeResult(source: string, value: unknown, options: LogOptions, saga = ''): string {
  const target = { label: `the result of ${source}`, scope: saga, owner: options, isTyped: true, isResult: true };
  return encodeJson(value, target, () => checkResult(source, value, 'unknown'));
}

/** Encodes the input of a new saga. @throws as {@link checkResult}; QuorateError with code `not-encodable` */
export function encodeInput(value: unknown, options: LogOptions, saga: string): string {
  const target = { label: 'the input', scope: saga, owner: options, isTyped: true };
  return encodeJson(value, target, () => checkResult('the input', value, 'unknown'));
}

/** Encodes an event's value for storage. @throws QuorateError with code `not-encodable` or `too-large` */
export function encodeEvent(name: string, value: unknown, options: LogOptions): string {
  checkJsonWithBigints({ value });
  const target = { label: `the event ${name}`, owner: options, isTyped: true };
  return encodeJson(value, target, () => encode(target.label, storedValue(value), MAX_RESULT_LENGTH));
}

/**
 * Encodes a result as JSON, and checks that it can be stored.
 *
 * @param outcome - the `outcome` of any error thrown here
 * @returns the encoded result
 * @throws FinalError if JSON cannot represent the value, or it exceeds a million characters
 */
export function checkResult(source: string, value: unknown, outcome: Outcome): string {
  let json: string;
  try {
    json = stringifyValue(value);
  } catch (cause) {
    const message = `the result of ${source} cannot be stored: ${(cause as Error).message}; return plain data`;
    throw new FinalError(message, { cause, outcome });
  }
  if (json.length <= MAX_RESULT_LENGTH) return json;
  const remedy = 'keep the data elsewhere, and return a reference to it';
  const problem = `it has ${json.length} characters of JSON, and at most ${MAX_RESULT_LENGTH} are allowed`;
  throw new FinalError(`the result of ${source} cannot be stored: ${problem}; ${remedy}`, { outcome });
}
