import type { HeaderCodec } from '../../../src/host/log/snapshot-header.ts';
import { concatenate } from './mutate.ts';
import { assertRefusal, tryDecode, ensure, ensureSame, type Verdict } from './target.ts';

const CHUNK_BYTES = 16;

/** Checks that decoding a snapshot in chunks and all at once gives the same result, or that both reject it. */
export async function checkSnapshot<Header>(
  input: Uint8Array,
  codec: HeaderCodec<Header>,
  ensureHeader: (header: Header) => void,
): Promise<Verdict> {
  const whole = tryDecode(() => codec.decode(input));
  try {
    const { header, rest } = await codec.open(chunksOf(input));
    ensureSame('in chunks and at once', whole?.value, header);
    ensureHeader(header);
    const parts: Uint8Array[] = [];
    for await (const part of rest) parts.push(part);
    const length = new DataView(input.buffer, input.byteOffset).getUint32(0);
    ensureSame('what follows the header', input.slice(4 + length), concatenate(parts));
    return 'accepted';
  } catch (error) {
    assertRefusal(error, ['malformed']);
    ensure(whole?.value === undefined, 'a header that is refused in chunks was taken at once');
    return 'rejected';
  }
}

async function* chunksOf(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += CHUNK_BYTES) yield bytes.subarray(at, at + CHUNK_BYTES);
}
