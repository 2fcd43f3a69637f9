/* eslint-disable no-restricted-syntax -- the store's bytes are binary strings, which `btoa` and `atob` convert directly */
import { QuorateError } from '../../../core/errors.ts';
import { malformed } from './errors.ts';
import { Fields } from './fields.ts';
import { sizeOf } from './responses.ts';

/** The fields of a JSON request. Protobuf's JSON mapping allows both snake_case and camelCase names. */
export class JsonFields extends Fields {
  readonly #fields: Readonly<Record<string, unknown>>;

  /** Wraps a parsed JSON object. @throws QuorateError with code `malformed` if the value is not an object */
  constructor(value: unknown) {
    super();
    if (typeof value !== 'object' || value === null || Array.isArray(value)) throw malformed('an object is expected');
    this.#fields = value as Readonly<Record<string, unknown>>;
  }

  protected get(name: string): unknown {
    const camel = name.replace(/_(\w)/g, (_, letter: string) => letter.toUpperCase());
    return this.#fields[name] ?? this.#fields[camel] ?? undefined;
  }

  bytes(name: string): string {
    const value = this.get(name) ?? '';
    if (typeof value !== 'string') throw malformed(`${name} must be base64`);
    try {
      return atob(value.replace(/-/g, '+').replace(/_/g, '/'));
    } catch {
      throw malformed(`${name} is not base64`);
    }
  }

  integer(name: string): bigint {
    const value = this.get(name) ?? 0;
    const isInteger = typeof value === 'string' ? /^-?\d{1,19}$/.test(value) : Number.isSafeInteger(value);
    const integer = isInteger ? BigInt(value as string | number) : null;
    if (integer !== null && BigInt.asIntN(64, integer) === integer) return integer;
    throw malformed(`${name} must be a whole number of 64 bits`);
  }

  protected nested(value: unknown): Fields {
    return new JsonFields(value);
  }
}

/** Matches JSON strings, numbers and braces. */
const TOKENS = /"[^"\\]*(?:\\.[^"\\]*)*(?:"|\\?$)|-?\d[\d.eE+-]*|[{}]/gs;

/**
 * Parses a body of concatenated JSON objects. Long integers become strings, since `JSON.parse` would round them.
 *
 * @throws QuorateError with code `malformed`
 */
export function parseObjects(body: string): Fields[] {
  const quotedBody = body.replace(TOKENS, (token) => (/^-?\d{16,}$/.test(token) ? `"${token}"` : token));
  const documents: string[] = [];
  let [begin, depth] = [0, 0];
  for (const { 0: token, index } of quotedBody.matchAll(TOKENS)) {
    if (token === '{') depth++;
    else if (token === '}' && --depth === 0) documents.push(quotedBody.slice(begin, (begin = index + 1)));
  }
  if (quotedBody.slice(begin).trim() !== '') documents.push(quotedBody.slice(begin));
  return documents.map((text) => new JsonFields(parseJson(text)));
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (cause) {
    throw new QuorateError('malformed', 'the request is not JSON', { cause });
  }
}

/** The response fields that hold bytes. */
const BYTE_FIELDS = new Set(['key', 'value', 'keys']);

/**
 * Converts a response to etcd's JSON form: bytes as base64 and numbers as strings. Omits 0, `false` and empty values.
 */
export function toJson(response: object): Record<string, unknown> {
  const fields = Object.entries(response).map(([name, value]) => [name, jsonOf(name, value)] as const);
  return Object.fromEntries(fields.filter(([, value]) => !isEmpty(value)));
}

/** The chunk size for large values. It is a multiple of 3, so that the base64 of the chunks can be concatenated. */
const PART_BYTES = 48 * 1024;

/** Yields the serialized output of {@link toJson} in small chunks. */
export function* jsonParts(name: string, value: unknown): Generator<string> {
  if (fitsOneChunk(value)) yield JSON.stringify(jsonOf(name, value));
  else if (typeof value === 'string') yield* BYTE_FIELDS.has(name) ? base64Parts(value) : [JSON.stringify(value)];
  else if (Array.isArray(value)) {
    for (const [index, item] of value.entries()) {
      yield index === 0 ? '[' : ',';
      yield* jsonParts(name, item);
    }
    yield ']';
  } else {
    const fields = Object.entries(value as object).filter(
      ([key, part]) => !fitsOneChunk(part) || !isEmpty(jsonOf(key, part)),
    );
    for (const [index, [key, part]] of fields.entries()) {
      yield `${index === 0 ? '{' : ','}"${key}":`;
      yield* jsonParts(key, part);
    }
    yield '}';
  }
}

function fitsOneChunk(value: unknown): boolean {
  return sizeOf(value, PART_BYTES) <= PART_BYTES;
}

function* base64Parts(bytes: string): Generator<string> {
  yield '"';
  for (let index = 0; index < bytes.length; index += PART_BYTES) yield btoa(bytes.slice(index, index + PART_BYTES));
  yield '"';
}

function jsonOf(name: string, value: unknown): unknown {
  if (Array.isArray(value)) return value.map((item) => jsonOf(name, item));
  if (typeof value === 'object' && value !== null) return toJson(value);
  if (typeof value === 'string') return BYTE_FIELDS.has(name) ? btoa(value) : value;
  if (typeof value !== 'number' && typeof value !== 'bigint') return value;
  return name === 'type' ? 'DELETE' : String(value); // only delete events have a `type` field, since PUT is the default
}

function isEmpty(value: unknown): boolean {
  if (Array.isArray(value)) return value.length === 0;
  return value === undefined || value === '' || value === '0' || value === false;
}
