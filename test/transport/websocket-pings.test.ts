import { afterEach, expect, it, vi } from 'vitest';
import { spinUntil } from '../support/until.ts';
import { frame, framesIn, helloFrame } from './stream-bench.ts';
import { bench } from './websocket-setup.ts';

afterEach(() => (vi.useRealTimers(), bench.reset()));

it('a WebSocket server pings a page', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
  const server = await bench.node('a');
  const page = await bench.dial(server);
  page.write(helloFrame());
  await server.connected('x');
  await vi.advanceTimersByTimeAsync(25_100);
  // The answer to the page's own ping arrives after all that the server has sent.
  page.write(frame(0, Uint8Array.of(0, 0)));
  const keepAlives = (): string[] =>
    framesIn(page.received).flatMap((bytes) => (bytes[1] !== 0 ? [] : bytes.length === 3 ? 'ping' : 'pong'));
  await spinUntil(() => keepAlives().includes('pong'));
  expect(keepAlives()).toEqual(['ping', 'pong']);
});
