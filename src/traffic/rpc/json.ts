import { isBytes } from '../../core/bytes.ts';
import type { Codec } from '../../core/codec.ts';
import { NotEncodableError, pathTo } from '../../core/codec/encode-error.ts';
import { MalformedError } from '../../core/errors.ts';
import { findJsonChange, typeOf } from '../../core/json-loss.ts';
import { decoder, encoder } from '../../core/utf8.ts';

/**
 * The JSON codec for calls. It refuses the values that JSON lacks, such as bytes, maps, bigints and `NaN`. Objects go
 * through their `toJSON`, and lose their methods.
 */
export const json: Codec = {
  encode: (value) => encoder.encode(stringify(value)),
  decode(bytes) {
    try {
      return JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(bytes)) as unknown;
    } catch (cause) {
      throw new MalformedError('the value is not JSON', { cause });
    }
  },
};

/**
 * Refuses a value that JSON converts, such as a `Date`. Use it where no schema restores the value, as in a `type<T>()`.
 *
 * @param value - a value that has been encoded, and is therefore not circular
 * @throws NotEncodableError
 */
export function checkUnconverted(value: unknown): void {
  const change = findJsonChange(value, true);
  if (change === undefined) return;
  const remedy = 'send plain data, or restore it with a schema';
  throw new NotEncodableError(change.path.replace(/^\./, ''), `is ${change.problem}; ${remedy}`);
}

/** Matches JSON strings and numbers. Strings are matched so that digits inside them are skipped. */
export const JSON_TOKENS = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

/** Like {@link json}, but rejects a 64-bit integer that `JSON.parse` would round. For callers in other languages. */
export const exactJson: Codec = {
  encode: (value) => json.encode(value),
  decode(bytes) {
    const [value, text] = [json.decode(bytes), decoder.decode(bytes)];
    if (!/\d{16}/.test(text)) return value;
    for (const [token] of text.matchAll(JSON_TOKENS)) {
      const isRounded = /^-?\d{16,20}$/.test(token) && BigInt(Number(token)) !== BigInt(token);
      if (isRounded)
        throw new MalformedError('the JSON has an integer that is too large for a number; send it as a string');
    }
    return value;
  },
};

/** Whether a codec writes JSON without a schema, unlike ProtoJSON. */
export function isPlainJson(codec: Codec): boolean {
  return codec === json || codec === exactJson;
}

/** Converts values to and from JSON-compatible values. */
export interface JsonMapping {
  toJson(value: unknown): unknown;
  /** @throws MalformedError */
  fromJson(value: unknown): unknown;
}

const IDENTITY_MAPPING: JsonMapping = { toJson: (value) => value, fromJson: (value) => value };

/** A JSON codec's value mapping, for embedding values in other JSON. It is the identity except for ProtoJSON. */
export function mappingOf(codec: Codec | undefined): JsonMapping {
  return codec !== undefined && 'toJson' in codec ? (codec as Codec & JsonMapping) : IDENTITY_MAPPING;
}

/** Serialises data for storage, rejecting values that would not survive a round trip. @throws NotEncodableError */
export function toJsonText(value: unknown): string {
  return stringify(value);
}

type Holder = Readonly<Record<string, unknown>>;

/** Like `JSON.stringify`, but throws for values that JSON cannot represent. */
function stringify(root: unknown): string {
  let problem: string | undefined;
  try {
    const text = JSON.stringify(root ?? null, function (this: Holder, key, value: unknown) {
      problem = problemOf(this, key, value);
      if (problem !== undefined) throw new TypeError(problem);
      return value;
    }) as string | undefined;
    return text ?? 'null';
  } catch (cause) {
    throw explain(root, problem, cause);
  }
}

/** Walks the value again to find a problem's path, so that the fast path need not track paths. */
function explain(root: unknown, targetProblem: string | undefined, cause: unknown): NotEncodableError {
  const paths = new Map<unknown, string>();
  let error: NotEncodableError | undefined;
  try {
    JSON.stringify(root, function (this: Holder, key, value: unknown) {
      const path = pathTo(paths.get(this) ?? '', Array.isArray(this) ? Number(key) : key);
      const problem = problemOf(this, key, value);
      if (problem !== undefined && problem === targetProblem) throw (error = new NotEncodableError(path, problem));
      paths.set(value, path);
      return value;
    });
  } catch {
    // Expected: the replacer throws to stop at the problem, or `JSON.stringify` fails again for the original reason.
  }
  return error ?? new NotEncodableError('', 'is circular, is nested too deeply, or has a toJSON that throws', cause);
}

/**
 * Describes why JSON cannot represent a value, or returns `undefined` if it can.
 *
 * @param value - the result of `toJSON`, so an original `Buffer` or `Date` is visible only in `holder`
 */
function problemOf(holder: Holder, key: string, value: unknown): string | undefined {
  switch (typeof value) {
    case 'string':
    case 'boolean':
      return undefined;
    case 'number':
      return Number.isFinite(value) ? undefined : `is ${value}; numbers must be finite`;
    case 'undefined':
      return Array.isArray(holder) ? 'is undefined, which an array cannot hold; use null' : undefined;
    case 'function':
      return Array.isArray(holder) || key === '' ? 'is a function, which JSON cannot hold' : undefined;
    case 'object':
      if (value === null) return typeOf(holder[key]) === 'Date' ? 'is an invalid Date' : undefined;
      return Array.isArray(value) ? undefined : problemOfObject(value, holder[key]);
    default:
      return `is a ${typeof value}, which JSON cannot hold`;
  }
}

function problemOfObject(value: object, original: unknown): string | undefined {
  const isBuffer = (value as { readonly type?: unknown }).type === 'Buffer' && isBytes(original);
  if (!isBuffer && value.constructor === Object) return undefined; // the common case
  if (isBuffer || ArrayBuffer.isView(value) || value instanceof ArrayBuffer) {
    const remedy = "send base64, or use MessagePack (httpClient: type: 'application/msgpack', except in streams)";
    return `is binary, and JSON has no bytes: ${remedy}`;
  }
  if (value instanceof Number) return problemOf({}, '', Number(value));
  const type = typeOf(value);
  const isLossless =
    /^(Object|Boolean|String)$/.test(type) || (!/^(Error|Map|Set)$/.test(type) && Object.keys(value).length > 0);
  return isLossless ? undefined : `is of type ${type}, which JSON cannot hold; send an array or a plain object`;
}
