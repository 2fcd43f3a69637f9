/** Encodes recorded messages, which may contain byte arrays, as JSON. */
import { isBytes } from '../../../core/bytes.ts';
import { MalformedError } from '../../../core/errors.ts';

/**
 * The JSON field that holds base64-encoded bytes. To avoid ambiguity, a user's object that has a `$bytes` or `$object`
 * field is escaped as `{ $object: ... }`.
 */
const BYTES = '$bytes';
const ESCAPED = '$object';

/**
 * Converts a message to a JSON-compatible value: bytes become `{"$bytes": base64}`. Linear in the size of the value.
 */
export function toJson(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (isBytes(value)) return { [BYTES]: value.toBase64() };
  if (Array.isArray(value)) return value.map(toJson);
  const plain = Object.fromEntries(Object.entries(value).map(([key, part]) => [key, toJson(part)]));
  return BYTES in plain || ESCAPED in plain ? { [ESCAPED]: plain } : plain;
}

/** How deep messages may be nested, as in the codec: a number has depth 1, an array around it 2. */
const MAX_DEPTH = 64;

/**
 * Reverses {@link toJson}.
 *
 * @throws MalformedError if base64 is invalid, a number is not finite, or the nesting is too deep
 */
export function fromJson(value: unknown, depth = 1): unknown {
  if (depth > MAX_DEPTH) throw new MalformedError(`a message is nested deeper than ${MAX_DEPTH}`);
  if (typeof value === 'number' && !Number.isFinite(value))
    throw new MalformedError('a number in a message is not finite');
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map((part) => fromJson(part, depth + 1));
  const fields = value as Readonly<Record<string, unknown>>;
  if (Object.keys(fields).length === 1) {
    if (typeof fields[BYTES] === 'string') return decodeBase64(fields[BYTES]);
    if (typeof fields[ESCAPED] === 'object' && fields[ESCAPED] !== null) return fieldsFromJson(fields[ESCAPED], depth);
  }
  return fieldsFromJson(fields, depth);
}

function fieldsFromJson(fields: object, depth: number): unknown {
  return Object.fromEntries(Object.entries(fields).map(([key, part]) => [key, fromJson(part, depth + 1)]));
}

function decodeBase64(text: string): Uint8Array {
  try {
    return Uint8Array.fromBase64(text);
  } catch (cause) {
    throw new MalformedError(`${BYTES} is not valid base64: ${text.slice(0, 40)}`, { cause });
  }
}
