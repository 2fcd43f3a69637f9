import v8 from 'node:v8';
import protobuf from 'protobufjs';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { messagePackCodec } from '../../../src/entries/codec.ts';
import { protobufCodec } from '../../../src/entries/rpc.ts';
import { json } from '../../../src/traffic/rpc/json.ts';
import { decodeInput } from '../../../src/traffic/rpc/input-decoding.ts';
import { messagePack } from '../../../src/traffic/rpc/codecs.ts';
import { scene } from './connect/scene.ts';
import { protocols } from './protocols.ts';

/** Makes the heap appear to have an old generation of 24 MiB. */
function shrinkHeap(usedMiB = 0): void {
  vi.spyOn(v8, 'getHeapStatistics').mockReturnValue({ heap_size_limit: 32 << 20 } as never);
  vi.spyOn(v8, 'getHeapSpaceStatistics').mockReturnValue([
    { space_name: 'old_space', space_used_size: usedMiB << 20 },
  ] as never);
}

afterEach(() => void vi.restoreAllMocks());

const objects = (length: number) => Array.from({ length }, () => ({}));

describe.each(['grpc', 'http', 'connect'] as const)('%s', (name) => {
  it('refuses JSON whose values would not fit into the heap, but not a string of the same size', async () => {
    const { client } = await protocols[name](scene({ one: () => 'ok' }).server, {});
    expect(await client.one(objects(300_000))).toBe('ok');
    shrinkHeap();
    await expect(client.one(objects(300_000))).rejects.toMatchObject({ code: 'too-large', outcome: 'failed' });
    expect(await client.one('"{},'.repeat(300_000))).toBe('ok');
    if (name !== 'connect') await expect(client.up([objects(300_000)])).rejects.toMatchObject({ code: 'too-large' });
  });
});

it('counts distinct and numeric property names, which cost more than repeated ones', () => {
  shrinkHeap();
  const rows = (nameOf: (index: number) => string) => json.encode(objects(100_000).map((_, i) => ({ [nameOf(i)]: 0 })));
  expect(
    decodeInput(
      json,
      rows(() => 'name'),
    ),
  ).toHaveLength(100_000);
  expect(() =>
    decodeInput(
      json,
      rows((index) => `n${index}`),
    ),
  ).toThrow('free heap');
  expect(() =>
    decodeInput(
      json,
      rows(() => '30'),
    ),
  ).toThrow('free heap');
});

it('answers `overloaded` if the values would fit into an emptier heap', () => {
  shrinkHeap(20);
  expect(() => decodeInput(json, json.encode(objects(105_000)))).toThrow(
    expect.objectContaining({ code: 'overloaded' }),
  );
});

it('refuses MessagePack with too many values for the heap, but not bytes of the same size', () => {
  shrinkHeap();
  const codec = messagePackCodec();
  expect(() => decodeInput(messagePack, codec.encode(objects(500_000)))).toThrow();
  expect(decodeInput(messagePack, codec.encode(new Uint8Array(500_000)))).toHaveLength(500_000);
});

it('refuses a Protobuf message with too many values for the heap', () => {
  const { root } = protobuf.parse(`
    syntax = "proto3";
    message Tree { repeated Tree children = 1; }
    service Trees { rpc Put(Tree) returns (Tree); }`);
  const { input } = protobufCodec(root).of('Trees', 'put')!;
  const bytes = Buffer.alloc(400_000, Uint8Array.of(10, 0)); // empty children
  expect((input.decode(bytes) as { children: unknown[] }).children.length).toBe(200_000);
  shrinkHeap();
  expect(() => decodeInput(input, bytes)).toThrow(expect.objectContaining({ code: 'too-large' }));
});
