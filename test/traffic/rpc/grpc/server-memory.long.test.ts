import { once } from 'node:events';
import { expect, it } from 'vitest';
import { envelope } from '../../../../src/traffic/rpc/envelopes.js';
import { begin, frame } from './scene.js';
import { roundTrip, start } from './server-scene.js';

it('refuses messages while 256 MiB of unfinished ones wait, and takes them again afterwards', async () => {
  const { session, grpc } = await start();
  const almost = envelope(0, new Uint8Array(4 << 20)).subarray(0, 4 << 20);
  const left = new AbortController();
  for (let count = 0; count < 64; count++) {
    await new Promise((resolve) => begin(session, 's/echo', {}, AbortSignal.any([left.signal])).write(almost, resolve));
  }
  await expect.poll(async () => (await roundTrip(session)).error?.code).toBe('overloaded');
  left.abort();
  await expect.poll(() => grpc.status().calls).toBe(0);
  expect((await roundTrip(session)).status).toBe(0);
});

it('refuses messages while 256 MiB of answers wait for a client that does not read', async () => {
  const [text, outputs] = ['x'.repeat(16 << 20), [] as Promise<unknown>[]];
  const { session } = await start({}, () => text);
  for (let count = 0; count < 16; count++) outputs.push(once(begin(session, 's/run').end(frame(1)), 'response'));
  await Promise.all(outputs);
  expect((await roundTrip(session)).error?.code).toBe('overloaded');
});
