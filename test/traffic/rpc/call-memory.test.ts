import v8 from 'node:v8';
import * as fc from 'fast-check';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { z } from 'zod';
import { defineService, implement, method, rpcServer, type, type RequestError } from '../../../src/entries/rpc.ts';
import { CallMemory } from '../../../src/traffic/rpc/call-memory.ts';
import { messagePack } from '../../../src/traffic/rpc/codecs.ts';
import { checkValue } from '../../../src/traffic/rpc/contract.ts';
import { scanMessagePack } from '../../../src/traffic/rpc/messagepack-memory.ts';
import { Scene } from './scene.ts';

const MIB = 1 << 20;

/** Makes the heap appear to have an old generation of 24 MiB, half of which is for calls. */
function shrinkHeap(): void {
  vi.spyOn(v8, 'getHeapStatistics').mockReturnValue({ heap_size_limit: 32 * MIB } as never);
  vi.spyOn(v8, 'getHeapSpaceStatistics').mockReturnValue([]);
}

afterEach(() => void vi.restoreAllMocks());

const objects = (length: number) => Array.from({ length }, () => ({}));
const withCode = (code: string) => expect.objectContaining({ code }) as Error;

describe('the memory of open calls', () => {
  it('keeps a quarter free for ordinary calls, and is available again once it is released', () => {
    shrinkHeap();
    const memory = new CallMemory();
    const reserve = (bytes: number, stream: 'none' | 'client' = 'none') =>
      memory.reserveInput(new Uint8Array(bytes), false, stream);
    const held = [reserve(4 * MIB), reserve(4 * MIB), reserve(MIB - 1500)];
    expect(() => reserve(100_000)).toThrow(withCode('overloaded'));
    expect(() => reserve(1000, 'client')).toThrow(withCode('overloaded'));
    expect(reserve(1000)).toBeGreaterThan(1000);
    expect(() => reserve(9 * MIB)).toThrow(withCode('too-large'));
    memory.release(held[0]!);
    expect(reserve(3 * MIB)).toBeGreaterThan(3 * MIB);
  });

  it("leaves space for a schema's issues", () => {
    shrinkHeap();
    const memory = new CallMemory();
    expect(() => memory.reserveInput(objects(20_000), true, 'none')).toThrow(withCode('too-large'));
    expect(memory.reserveInput(objects(20_000), false, 'none')).toBeGreaterThan(MIB);
  });

  it('refuses a circular input', () => {
    const list: unknown[] = [];
    list.push({ list });
    expect(() => new CallMemory().reserveInput(list, false, 'none')).toThrow('nested deeper');
  });
});

it('the scan of a MessagePack value ends where the value does', async () => {
  const leaf = fc.oneof(fc.jsonValue(), fc.uint8Array({ size: 'large' }), fc.string({ size: 'large' }), fc.integer());
  await fc.assert(
    fc.property(fc.array(leaf, { maxLength: 20 }), (values) => {
      fc.pre(!JSON.stringify(values).includes('__proto__'));
      const bytes = messagePack.encode(values);
      expect(scanMessagePack(Buffer.concat([Buffer.of(1), bytes, bytes]), 1).end).toBe(1 + bytes.length);
    }),
  );
});

describe('a transport whose server has too little heap for a message', () => {
  const rows = defineService('rows', { echo: method({ input: type<unknown>(), output: type<unknown>() }) });

  it('refuses only that call, without decoding its input', async () => {
    const scene = new Scene();
    await scene.server('a', implement(rows, { echo: () => 'ok' }), { log() {} });
    const { echo } = (await scene.client(['a'])).service(rows);
    shrinkHeap();
    const message = expect.stringContaining('free heap') as string;
    expect(await scene.rejection(echo(objects(300_000)))).toMatchObject({
      code: 'too-large',
      outcome: 'failed',
      message,
    });
    expect(await scene.settled(echo(new Uint8Array(300_000)))).toBe('ok');
  });

  it('fails its own call with the outcome `unknown` if the message is a response', async () => {
    const scene = new Scene();
    await scene.server('a', implement(rows, { echo: () => objects(300_000) }));
    const transport = scene.transport('b');
    rpcServer({ services: [], clock: scene.clock }).listen(transport);
    const { echo } = (await scene.client(['a'], { transport })).service(rows);
    shrinkHeap();
    expect(await scene.rejection(echo(1))).toMatchObject({ code: 'too-large', outcome: 'unknown' });
  });
});

it('an invalid input lists its first 100 issues, without long keys', () => {
  const schema = z.record(z.string(), z.array(z.string()));
  const input = { ['k'.repeat(10_000)]: objects(101) };
  let error: RequestError | undefined;
  try {
    checkValue(schema, input, 'input');
  } catch (thrown) {
    error = thrown as RequestError;
  }
  const { issues } = error!.details as { issues: { path: unknown[] }[] };
  expect([issues.length, issues[99]!.path]).toEqual([100, ['k'.repeat(64), 99]]);
  expect(error!.message).toMatch(/^.{1,2000}; and 91 more$/);
});
