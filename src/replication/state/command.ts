import { copyBytes } from '../../core/bytes.ts';
import { ByteReader, ByteWriter } from '../../core/codec/bytes.ts';
import { isQuorateError, QuorateError } from '../../core/errors.ts';
import { toRefusal, type Refusal } from './call-result.ts';
import { readValue, skipValue, writeValue } from './values.ts';

/** A call of a state function, as it is sent and logged. */
export interface StateCall {
  readonly name: string;
  readonly args: readonly unknown[];
}

/**
 * The format version, in the first byte. Other formats are refused before they enter the log, so that members of all
 * versions apply the same commands.
 */
const FORMAT = 1;
const MAX_ARGUMENTS = 255;

const writer = /* @__PURE__ */ new ByteWriter();

/**
 * Encodes a call as its format byte, function name and arguments.
 *
 * @throws NotEncodableError when an argument is not plain data
 */
export function encodeCall({ name, args }: StateCall): Uint8Array {
  if (args.length > MAX_ARGUMENTS) {
    throw new QuorateError('not-encodable', `${name} got ${args.length} arguments; the limit is ${MAX_ARGUMENTS}`);
  }
  writer.begin();
  writer.byte(FORMAT);
  writer.ascii(name);
  writer.byte(args.length);
  for (const arg of args) writeValue(writer, arg);
  return copyBytes(writer.written());
}

/**
 * Decodes a call from untrusted bytes. Its byte arguments are views of `bytes`.
 *
 * @throws MalformedError
 * @throws QuorateError with code `unknown-format`
 */
export function decodeCall(bytes: Uint8Array): StateCall {
  const reader = new ByteReader(bytes);
  const name = readName(reader);
  const args = new Array<unknown>(reader.byte()); // preallocated: a growing array would reserve 17 slots
  for (let at = 0; at < args.length; at++) args[at] = readValue(reader);
  reader.end();
  return { name, args };
}

/**
 * Validates the structure of an untrusted call, and returns its function name.
 *
 * @throws the same errors as {@link decodeCall}
 */
export function nameOfCall(bytes: Uint8Array): string {
  const reader = new ByteReader(bytes);
  const name = readName(reader);
  for (let left = reader.byte(); left > 0; left--) skipValue(reader);
  reader.end();
  return name;
}

/** The last decoded function name. Consecutive calls usually name the same function, so the string is reused. */
let lastName = '';

function readName(reader: ByteReader): string {
  const format = reader.byte();
  if (format === FORMAT) return (lastName = reader.ascii(lastName));
  const remedy = 'the caller has a newer version of quorate: upgrade the members first';
  throw new QuorateError('unknown-format', `a call has format ${format}, and this version reads ${FORMAT}; ${remedy}`);
}

/** The `unknown-function` error: the caller's program has a function that this member lacks. */
export function unknownFunction(name: string): QuorateError {
  const remedy = 'the caller runs a different program: upgrade the members first';
  return new QuorateError('unknown-function', `this member has no function ${name}; ${remedy}`);
}

/**
 * Like {@link decodeCall}, for a logged call. Returns an error result for malformed bytes. Still throws for a newer
 * format, which other members may understand.
 */
export function readCall(data: Uint8Array): StateCall | { readonly error: Refusal } {
  try {
    return decodeCall(data);
  } catch (error) {
    if (!isQuorateError(error, 'malformed')) throw error;
    return { error: toRefusal(error) };
  }
}
