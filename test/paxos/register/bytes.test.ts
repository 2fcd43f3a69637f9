import { expect, expectTypeOf, it } from 'vitest';
import { RegisterNode } from '../../../src/entries/paxos.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';

const alone = () => ({
  transport: new MemoryNetwork().transport('a'),
  journal: new MemoryJournal(),
  members: { a: null },
});

it('a register holds a `Buffer` as a plain `Uint8Array`, as its types say', async () => {
  const classes: unknown[] = [];
  const changes = {
    set(value: { hash: Uint8Array } | null, hex: string) {
      classes.push(value?.hash.constructor);
      return { hash: Buffer.from(hex, 'hex') };
    },
  };
  await using node = await RegisterNode.open({ ...alone(), changes });
  await node.change('key', 'set', 'beef');
  const { hash } = await node.change('key', 'set', 'cafe');
  expectTypeOf(hash).toEqualTypeOf<Uint8Array>();
  expect([classes, hash]).toStrictEqual([[undefined, Uint8Array], Uint8Array.of(0xca, 0xfe)]);
});

it('the compiler rejects a change function that expects a `Buffer`, and accepts recursive types', async () => {
  type Json = string | Json[] | { [name: string]: Json };
  const hex = (value: { hash: Buffer } | null) => value?.hash.toString('hex');
  // @ts-expect-error -- the function would get a plain Uint8Array
  await using _rejected = await RegisterNode.open({ ...alone(), changes: { hex } });
  await using node = await RegisterNode.open({ ...alone(), changes: { set: (_: Json | null, next: Json) => next } });
  expectTypeOf(await node.read('key')).toEqualTypeOf<Json | null>();
});
