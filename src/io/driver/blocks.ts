import { joinBytes } from '../../base/core/bytes.js';
import { MalformedError } from '../../base/core/errors.js';

const LENGTH_BYTES = 4;

/** Bytes behind their length, which takes four: a part of a snapshot or checkpoint that can be told from the next one. */
export function encodeBlock(block: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(LENGTH_BYTES + block.length);
  new DataView(bytes.buffer).setUint32(0, block.length);
  bytes.set(block, LENGTH_BYTES);
  return bytes;
}

/**
 * The blocks in chunks that may be cut anywhere. Holds no more than one of them and a chunk, and joins the pieces of a block once.
 *
 * @param what - whose they are, for the error
 * @throws MalformedError when the last one is cut off
 */
export async function* blocksIn(chunks: AsyncIterable<Uint8Array>, what: string): AsyncGenerator<Uint8Array> {
  let pieces: Uint8Array[] = [];
  let [held, needed] = [0, LENGTH_BYTES];
  for await (const chunk of chunks) {
    pieces.push(chunk);
    held += chunk.length;
    if (held < needed) continue;
    let bytes = pieces.length === 1 ? chunk : joinBytes(pieces);
    for (needed = endOfBlock(bytes); needed <= bytes.length; needed = endOfBlock(bytes)) {
      yield bytes.subarray(LENGTH_BYTES, needed);
      bytes = bytes.subarray(needed);
    }
    pieces = [bytes];
    held = bytes.length;
  }
  if (held > 0) throw new MalformedError(`${what} is cut off`);
}

/** Where the first block ends, as far as that is known. */
function endOfBlock(bytes: Uint8Array): number {
  if (bytes.length < LENGTH_BYTES) return LENGTH_BYTES;
  return LENGTH_BYTES + new DataView(bytes.buffer, bytes.byteOffset).getUint32(0);
}
