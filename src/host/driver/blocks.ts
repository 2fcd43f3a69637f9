import { joinBytes } from '../../core/bytes.ts';
import { MalformedError } from '../../core/errors.ts';

const LENGTH_BYTES = 4;

/** Prefixes a block with its length in four bytes, so that a snapshot or checkpoint can be split into blocks again. */
export function encodeBlock(block: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(LENGTH_BYTES + block.length);
  new DataView(bytes.buffer).setUint32(0, block.length);
  bytes.set(block, LENGTH_BYTES);
  return bytes;
}

/**
 * Yields the blocks in a stream of chunks, whose boundaries may fall anywhere. Buffers at most one block and one chunk,
 * and joins the parts of a block only once.
 *
 * @param label - names the data in the error message
 * @throws MalformedError if the last block is truncated
 */
export async function* decodeBlocks(chunks: AsyncIterable<Uint8Array>, label: string): AsyncGenerator<Uint8Array> {
  let parts: Uint8Array[] = [];
  let [bufferedBytes, neededBytes] = [0, LENGTH_BYTES];
  for await (const chunk of chunks) {
    parts.push(chunk);
    bufferedBytes += chunk.length;
    if (bufferedBytes < neededBytes) continue;
    let bytes = parts.length === 1 ? chunk : joinBytes(parts);
    for (neededBytes = endOfBlock(bytes); neededBytes <= bytes.length; neededBytes = endOfBlock(bytes)) {
      yield bytes.subarray(LENGTH_BYTES, neededBytes);
      bytes = bytes.subarray(neededBytes);
    }
    parts = [bytes];
    bufferedBytes = bytes.length;
  }
  if (bufferedBytes > 0) throw new MalformedError(`${label} is cut off`);
}

/** The end offset of the first block, or of its length prefix if that prefix is still incomplete. */
function endOfBlock(bytes: Uint8Array): number {
  if (bytes.length < LENGTH_BYTES) return LENGTH_BYTES;
  return LENGTH_BYTES + new DataView(bytes.buffer, bytes.byteOffset).getUint32(0);
}
