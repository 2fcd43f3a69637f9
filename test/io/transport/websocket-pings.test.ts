import { afterEach, expect, it, vi } from 'vitest';
import { spinUntil } from '../../support/until.ts';
import { frame, framesIn, helloFrame } from './stream-bench.ts';
import { bench, wsOptions } from './websocket-setup.ts';

afterEach(() => (vi.useRealTimers(), bench.reset()));

it.each([
  ['pings a page with `pingIncoming`', { pingIncoming: true }, ['ping', 'pong']],
  ['does not ping a page by default', {}, ['pong']],
])('a WebSocket server %s', async (_name, options, expected) => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
  const server = await bench.node('a', wsOptions(options));
  const page = await bench.dial(server);
  page.write(helloFrame({ features: ['ping'] }));
  await server.connected('x');
  await vi.advanceTimersByTimeAsync(25_100);
  // The answer to the page's own ping arrives after all that the server has sent.
  page.write(frame(0, Uint8Array.of(0, 0)));
  const keepAlives = (): string[] =>
    framesIn(page.received).flatMap((bytes) => (bytes[1] !== 0 ? [] : bytes.length === 3 ? 'ping' : 'pong'));
  await spinUntil(() => keepAlives().includes('pong'));
  expect(keepAlives()).toEqual(expected);
});
