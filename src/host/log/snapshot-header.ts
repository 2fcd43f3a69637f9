import { joinBytes, MalformedError } from '../../core/index.js';
import { encodeBlock } from '../driver/blocks.js';

/** The largest header of a snapshot that is believed, in bytes. */
const MAX_HEADER_BYTES = 1024 * 1024;

const LENGTH_BYTES = 4;

/** What a stored snapshot begins with: the length of the header in four bytes, and the header. */
export function encodeHeader(header: Uint8Array): Uint8Array {
  return encodeBlock(header);
}

/**
 * The header at the beginning of a snapshot; `undefined` while it is incomplete.
 *
 * @throws MalformedError when it claims to be larger than any is
 */
export function headerOf(bytes: Uint8Array): Uint8Array | undefined {
  if (bytes.length < LENGTH_BYTES) return undefined;
  const length = new DataView(bytes.buffer, bytes.byteOffset, bytes.length).getUint32(0);
  if (length > MAX_HEADER_BYTES) throw new MalformedError(`the snapshot's header claims ${length} bytes`);
  return bytes.length < LENGTH_BYTES + length ? undefined : bytes.subarray(LENGTH_BYTES, LENGTH_BYTES + length);
}

/**
 * Takes a snapshot apart: its header, and the bytes of the state machine behind it.
 *
 * @throws MalformedError when it does not begin with a header
 */
export async function openSnapshot(
  chunks: AsyncIterable<Uint8Array>,
): Promise<{ readonly header: Uint8Array; readonly rest: AsyncIterable<Uint8Array> }> {
  const iterator = chunks[Symbol.asyncIterator]();
  let bytes: Uint8Array = new Uint8Array(0);
  let header: Uint8Array | undefined;
  while (header === undefined) {
    const next = await iterator.next();
    if (next.done === true) throw new MalformedError('the snapshot ends before its header does');
    bytes = bytes.length === 0 ? next.value : joinBytes([bytes, next.value]);
    header = headerOf(bytes);
  }
  return { header, rest: prepend(bytes.subarray(LENGTH_BYTES + header.length), iterator) };
}

async function* prepend(first: Uint8Array, rest: AsyncIterator<Uint8Array>): AsyncGenerator<Uint8Array> {
  if (first.length > 0) yield first;
  for (let next = await rest.next(); next.done !== true; next = await rest.next()) yield next.value;
}
