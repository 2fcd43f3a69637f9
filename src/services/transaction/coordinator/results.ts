import type { Outcome } from '../../../base/core/errors.js';
import { warnOfJsonChange, warnOfJsonLoss } from '../../../base/core/json-loss.js';
import type { LogOptions } from '../../../base/core/report.js';
import { FinalError } from '../../../base/waiting/verdict.js';
import { checkJsonWithBigints } from '../../../traffic/rpc/json.js';
import { encode } from '../../engine-client/texts.js';
import { storedValue, stringifyValue, type StoredValue } from '../stored-value.js';
import type { StoredError } from './errors.js';

export { valueOf } from '../stored-value.js';

/**
 * The stored result of a step or transaction. It is wrapped in an object because JSON has no `undefined`; read it with
 * `valueOf`.
 */
export interface StoredResult extends StoredValue {
  readonly error?: StoredError;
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
export function encodeResult(what: string, value: unknown, options: LogOptions): string {
  const text = checkResult(what, value, 'unknown');
  warnOfJsonLoss(`the result of ${what}`, value, text, options);
  warnOfJsonChange(`the result of ${what}`, value, options);
  return text;
}

/** Encodes an event's value for storage. @throws QuorateError with code `not-encodable` or `too-large` */
export function encodeEvent(name: string, value: unknown, options: LogOptions): string {
  checkJsonWithBigints({ value });
  const text = encode(`the event ${name}`, storedValue(value), MAX_RESULT_LENGTH);
  warnOfJsonChange(`the event ${name}`, value, options);
  return text;
}

/**
 * @param outcome - the `outcome` of any error thrown here
 * @returns the encoded result
 * @throws FinalError if JSON cannot represent the value, or it exceeds a million characters
 */
export function checkResult(what: string, value: unknown, outcome: Outcome): string {
  let text: string;
  try {
    text = stringifyValue(value);
  } catch (cause) {
    const message = `the result of ${what} cannot be stored: ${(cause as Error).message}; return plain data`;
    throw new FinalError(message, { cause, outcome });
  }
  if (text.length <= MAX_RESULT_LENGTH) return text;
  const remedy = 'keep the data elsewhere, and return a reference to it';
  const found = `it has ${text.length} characters of JSON, and at most ${MAX_RESULT_LENGTH} are allowed`;
  throw new FinalError(`the result of ${what} cannot be stored: ${found}; ${remedy}`, { outcome });
}
