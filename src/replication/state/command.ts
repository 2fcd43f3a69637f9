import { ByteReader, ByteWriter } from '../../base/codec/bytes.js';
import { copyBytes } from '../../base/core/bytes.js';
import { isQuorateError, QuorateError } from '../../base/core/errors.js';
import { refusalOf, type Refusal } from './call-result.js';
import { readValue, skipValue, writeValue } from './values.js';

/** The call of a function, as it crosses the network and stands in the log. */
export interface StateCall {
  readonly name: string;
  readonly args: readonly unknown[];
}

/** The first byte. Others are refused before they get into the log, so that members of all versions apply the same. */
const FORMAT = 1;
const MOST_ARGUMENTS = 255;

const writer = /* @__PURE__ */ new ByteWriter();

/** @throws NotEncodableError when an argument is not plain data */
export function encodeCall({ name, args }: StateCall): Uint8Array {
  if (args.length > MOST_ARGUMENTS) {
    throw new QuorateError('not-encodable', `${name} got ${args.length} arguments; the limit is ${MOST_ARGUMENTS}`);
  }
  writer.begin();
  writer.byte(FORMAT);
  writer.ascii(name);
  writer.byte(args.length);
  for (const arg of args) writeValue(writer, arg);
  return copyBytes(writer.written());
}

/**
 * The call in bytes from outside, whose arguments alias them.
 *
 * @throws MalformedError
 * @throws QuorateError with code `unknown-format`
 */
export function decodeCall(bytes: Uint8Array): StateCall {
  const reader = new ByteReader(bytes);
  const name = readName(reader);
  const args = new Array<unknown>(reader.byte()); // one that grows would reserve 17 places
  for (let at = 0; at < args.length; at++) args[at] = readValue(reader);
  reader.end();
  return { name, args };
}

/** The name of the function that bytes from outside call, if they have the form of a call. @throws as {@link decodeCall} */
export function nameOfCall(bytes: Uint8Array): string {
  const reader = new ByteReader(bytes);
  const name = readName(reader);
  for (let left = reader.byte(); left > 0; left--) skipValue(reader);
  reader.end();
  return name;
}

/** The next call is probably one of the same function. */
let lastName = '';

function readName(reader: ByteReader): string {
  const format = reader.byte();
  if (format === FORMAT) return (lastName = reader.ascii(lastName));
  const remedy = 'the caller has a newer version of quorate: upgrade the members first';
  throw new QuorateError('unknown-format', `a call has format ${format}, and this version reads ${FORMAT}; ${remedy}`);
}

/** The caller's program has a function that this member lacks, or lacks one that it had. Code `unknown-function`. */
export function unknownFunction(name: string): QuorateError {
  const remedy = 'the caller runs a different program: upgrade the members first';
  return new QuorateError('unknown-function', `this member has no function ${name}; ${remedy}`);
}

/** As {@link decodeCall}, for a call of the log: what cannot be read is refused. A later format is not, which other versions may understand. */
export function readCall(data: Uint8Array): StateCall | { readonly error: Refusal } {
  try {
    return decodeCall(data);
  } catch (error) {
    if (!isQuorateError(error, 'malformed')) throw error;
    return { error: refusalOf(error) };
  }
}
