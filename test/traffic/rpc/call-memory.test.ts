import v8 from 'node:v8';
import * as fc from 'fast-check';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { z } from 'zod';
import { defineService, implement, method, RequestError, rpcServer, type } from '../../../src/entries/rpc.ts';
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

describe('a server with a small heap', () => {
  const files = defineService('files', {
    save: method({ input: type<Uint8Array>() }),
    upload: method({ input: z.unknown(), output: type<number>(), stream: 'client' }),
  });

  async function setUp(save: () => Promise<void>) {
    const scene = new Scene({ maxQueuedMessages: 10_000 });
    const upload = async (items: AsyncIterable<unknown>) => (await Array.fromAsync(items, () => 0)).length;
    shrinkHeap();
    const server = await scene.server('a', implement(files, { save, upload }), { log() {} });
    vi.restoreAllMocks(); // so that the transport decodes each message
    return { scene, server, ...(await scene.client(['a'], { maxAttempts: 1 })).service(files) };
  }

  it.each(['succeeded', 'failed'])('holds exactly as many calls again after the first ones have %s', async (end) => {
    let gate = Promise.withResolvers<void>();
    const { scene, server, save } = await setUp(() => gate.promise);
    async function fill(): Promise<number> {
      gate = Promise.withResolvers<void>();
      const calls = Array.from({ length: 1000 }, () => save(new Uint8Array(12_000)).catch(() => {}));
      await scene.clock.run(10);
      const { running } = server.status();
      if (end === 'failed') gate.reject(new RequestError('sold-out', 'none is left'));
      else gate.resolve();
      await scene.settled(Promise.all(calls));
      return running;
    }
    const held = await fill();
    expect(held).toBeGreaterThan(500);
    expect(held).toBeLessThan(1000);
    expect(await fill()).toBe(held);
  });

  it('refuses calls below `maxCalls` once they fill its memory, even if their inputs are small', async () => {
    const { scene, server, save } = await setUp(() => new Promise(() => {}));
    for (let index = 0; index < 3500; index++) save(new Uint8Array()).catch(() => {});
    await scene.clock.run(10);
    expect(server.status().running).toBeLessThan(3500);
    expect(await scene.rejection(save(new Uint8Array()))).toMatchObject({ code: 'overloaded', outcome: 'failed' });
  });

  it('reads a stream whose items together exceed its memory', async () => {
    const { scene, upload } = await setUp(async () => {});
    expect(await scene.settled(upload(Array.from({ length: 30 }, () => new Uint8Array(MIB / 2))))).toBe(30);
  });

  it('ends a stream with the outcome `unknown` if a later item does not fit', async () => {
    const { scene, upload } = await setUp(async () => {});
    expect(await scene.rejection(upload([1, objects(20_000)]))).toMatchObject({
      code: 'too-large',
      outcome: 'unknown',
    });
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
