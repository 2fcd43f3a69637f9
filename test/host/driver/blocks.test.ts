import { expect, it } from 'vitest';
import { decodeBlocks, encodeBlock } from '../../../src/host/driver/blocks.ts';

const blocks = ['abc', '', 'defghijkl', 'm', ''];
const bytes = Buffer.concat(blocks.map((block) => encodeBlock(Buffer.from(block))));

async function read(all: Uint8Array, chunkBytes: number): Promise<string[]> {
  async function* chunks(): AsyncGenerator<Uint8Array> {
    for (let at = 0; at < all.length; at += chunkBytes) yield all.subarray(at, at + chunkBytes);
  }
  const found: string[] = [];
  for await (const block of decodeBlocks(chunks(), 'the checkpoint')) found.push(Buffer.from(block).toString());
  return found;
}

it('a stream of blocks, including empty blocks, is decoded from chunks of any size', async () => {
  for (let size = 1; size <= bytes.length; size++) expect(await read(bytes, size), `chunks of ${size}`).toEqual(blocks);
});

it('decoding a stream of blocks fails if the input ends in the middle of a block', async () => {
  const accepted: number[] = [];
  for (let end = 1; end <= bytes.length; end++) {
    await read(bytes.subarray(0, end), 5).then(
      () => accepted.push(end),
      (error: unknown) => expect(error).toMatchObject({ code: 'malformed' }),
    );
  }
  expect(accepted).toEqual([7, 11, 24, 29, 33]);
});
