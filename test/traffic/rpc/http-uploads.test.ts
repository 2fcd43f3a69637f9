import { expect, test } from 'vitest';
import { VirtualClock } from '../../../src/entries/testing.js';
import { scene } from './connect/scene.js';

function setUp(stalled: number) {
  const clock = new VirtualClock();
  const server = scene({ one: (bytes) => bytes }, {}, { clock, log() {} });
  const results: unknown[] = [];
  const send = (bytes: number, ends: boolean, headers = {}): void => {
    const body = new ReadableStream<Uint8Array>({
      start(controller) {
        controller.enqueue(Buffer.alloc(bytes, ' ').fill(String(bytes), 0, 5));
        if (ends) controller.close();
      },
    });
    void server.send('echo/one', body, { 'content-type': 'application/json', ...headers }).then(async (response) => {
      const value: unknown = await response.json();
      results.push(response.ok ? value : (value as { code: string }).code);
    });
  };
  for (let i = 0; i < stalled; i++) send(70_000, false);
  const after = async (ms: number) => {
    await new Promise((resolve) => setImmediate(resolve));
    clock.advance(ms);
    await new Promise((resolve) => setImmediate(resolve));
    return results;
  };
  return { send, after };
}

test('a small body passes a full server, and a large one waits until stalled ones are ended', async () => {
  const { send, after } = setUp(32);
  expect(await after(5000)).toEqual([]);
  send(65_537, true);
  send(65_536, true);
  expect(await after(999)).toEqual([65_536]);
  expect(new Set(await after(1))).toEqual(new Set([65_536, 'overloaded', 65_537]));
});

test('a body with a length reserves only that', async () => {
  const { send, after } = setUp(31);
  for (const ends of [false, false, true]) send(70_000, ends, { 'content-length': '70000' });
  expect(await after(0)).toEqual([70_000]);
});

test('2,048 large bodies may wait, and not one more', async () => {
  expect(await setUp(32 + 2048 + 1).after(0)).toEqual(['overloaded']);
});
