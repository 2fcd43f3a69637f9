import { expect, test } from 'vitest';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { scene } from './connect/scene.ts';

const LARGEST = Buffer.alloc(8 << 20);

/** Creates a server with `stalled` unfinished uploads of 8 MiB each. */
function setUp(stalled: number) {
  const clock = new VirtualClock();
  const server = scene({ one: (bytes) => bytes }, { maxBodyBytes: 8 << 20 }, { clock, log() {} });
  const results: unknown[] = [];
  const send = (bytes: number, ends: boolean): void => {
    const body = new ReadableStream<Uint8Array>({
      start(controller) {
        controller.enqueue(bytes === LARGEST.length ? LARGEST : Buffer.alloc(bytes, ' ').fill(String(bytes), 0, 5));
        if (ends) controller.close();
      },
    });
    void server.send('echo/one', body, { 'content-type': 'application/json' }).then(async (response) => {
      const value: unknown = await response.json();
      results.push(response.ok ? value : (value as { code: string }).code);
    });
  };
  for (let i = 0; i < stalled; i++) send(LARGEST.length, false);
  const after = async (ms: number) => {
    await new Promise((resolve) => setImmediate(resolve));
    clock.advance(ms);
    await new Promise((resolve) => setImmediate(resolve));
    return results;
  };
  return { send, after };
}

test('with the memory budget exhausted, large uploads wait but small uploads are served', async () => {
  const { send, after } = setUp(32);
  expect(await after(5000)).toEqual([]);
  send(65_537, true);
  send(65_536, true);
  expect(await after(999)).toEqual([65_536]);
  expect(new Set(await after(1))).toEqual(new Set([65_536, 'overloaded', 65_537]));
});

test('a body without Content-Length reserves memory only for the bytes that have arrived', async () => {
  const { send, after } = setUp(0);
  for (let i = 0; i <= 40; i++) send(70_000, i === 40);
  expect(await after(0)).toEqual([70_000]);
});

test('at most 2,048 large bodies may wait for memory', async () => {
  const { send, after } = setUp(32);
  for (let i = 0; i <= 2048; i++) send(70_000, false);
  expect(await after(0)).toEqual(['overloaded']);
});
