import { ByteReader, ByteWriter } from '../../base/codec/bytes.js';
import { copyBytes } from '../../base/core/bytes.js';
import { QuorateError } from '../../base/core/errors.js';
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
    throw new QuorateError('not-encodable', `${name} got ${args.length} arguments; a call takes ${MOST_ARGUMENTS}`);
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
