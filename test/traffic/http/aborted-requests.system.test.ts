import { once } from 'node:events';
import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http';
import { connect, constants, createServer } from 'node:http2';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { fetchListener, reverseProxy } from '../../../src/entries/http/node.ts';
import { hasDisconnected } from '../../../src/traffic/http/node/outgoing.ts';
import { spinUntil } from '../../support/until.ts';
import { listen, send, serveListener } from './serve-listener.ts';

const POST = 'POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\n\r\nx';

/** A listener, and a write function for each of its open responses. A response stays open until it is aborted. */
interface ListenerFixture {
  readonly listener: ReturnType<typeof fetchListener>;
  readonly open: Set<(chunk: Uint8Array) => void>;
}

async function startProxy(): Promise<ListenerFixture> {
  const open: ListenerFixture['open'] = new Set();
  const server = await serveListener((request, response) => {
    const write = (chunk: Uint8Array): void => void response.write(chunk);
    open.add(write);
    response.on('close', () => open.delete(write));
    if (request.method !== 'HEAD') response.flushHeaders();
  });
  const proxy = reverseProxy({ servers: [server] });
  onTestFinished(() => void proxy.close());
  return { listener: proxy, open };
}

function startHandler(): ListenerFixture {
  const open: ListenerFixture['open'] = new Set();
  const listener = fetchListener(async (request) => {
    await request.text();
    const { readable, writable } = new TransformStream<Uint8Array>();
    const writer = writable.getWriter();
    const write = (chunk: Uint8Array): void => void writer.write(chunk).catch(() => {});
    open.add(write);
    if (request.method === 'HEAD') await once(request.signal, 'abort');
    writer.closed.catch(() => open.delete(write));
    return new Response(readable);
  });
  return { listener, open };
}

describe.each([
  ['reverseProxy', startProxy],
  ['fetchListener', startHandler],
])('%s', (_, start) => {
  it('aborts all pipelined requests when the client disconnects, without a listener per request', async () => {
    const { listener, open } = await start();
    let socket!: IncomingMessage['socket'];
    const url = await serveListener((request, response) => ((socket = request.socket), listener(request, response)));
    const client = send(url, POST.repeat(20));
    await spinUntil(() => open.size === 20);
    expect(socket.listenerCount('close')).toBeLessThan(10);
    client.destroy();
    await expect.poll(() => open.size, { timeout: 4000 }).toBe(0);
  });

  it.each([
    ['HEAD', constants.NGHTTP2_CANCEL],
    ['GET', constants.NGHTTP2_NO_ERROR],
  ])('aborts an HTTP/2 %s that is reset with code %i', async (method, code) => {
    const { listener, open } = await start();
    const session = connect(`http://127.0.0.1:${await listen(createServer(listener))}`).on('error', () => {});
    const stream = session.request({ ':method': method }).on('error', () => {});
    await spinUntil(() => open.size === 1);
    stream.close(code);
    await expect.poll(() => open.size, { timeout: 4000 }).toBe(0);
  });

  it.each(['', 'GET /slow HTTP/1.1\r\nHost: a\r\n\r\n'])(
    'aborts a request when middleware ends its response (pipelined after %j)',
    async (before) => {
      const { listener, open } = await start();
      let ours: ServerResponse | undefined;
      const serve: RequestListener = (request, response) => request.url === '/' && listener(request, (ours = response));
      send(await serveListener(serve), before + POST);
      await spinUntil(() => ours?.headersSent === true);
      ours!.end();
      for (const write of open) write(new Uint8Array(1));
      await expect.poll(() => open.size, { timeout: 4000 }).toBe(0);
    },
  );

  it('flushes each chunk through compression middleware, and adds only one `drain` listener', async () => {
    const { listener, open } = await start();
    const [flush, drained] = [vi.fn(), [] as (() => void)[]];
    const url = await serveListener((request, response) => {
      const [write, on] = [response.write.bind(response), response.on.bind(response)];
      listener(
        request,
        Object.assign(response, {
          flush,
          write: (chunk: Uint8Array) => (write(chunk), setImmediate(() => drained.forEach((call) => call())), false),
          on: (event: string, call: () => void) => (event === 'drain' ? drained.push(call) : on(event, call), response),
        }),
      );
    });
    const reader = (await fetch(url)).body!.getReader();
    for (let i = 0; i < 3; i++) {
      flush.mockClear();
      for (const write of open) write(new Uint8Array(1));
      await reader.read();
      expect(flush).toHaveBeenCalled();
    }
    expect(drained).toHaveLength(1);
    await reader.cancel();
  });
});

it("`fetchListener` aborts the request's signal when middleware responds before the handler", async () => {
  let signal!: AbortSignal;
  const listener = fetchListener((request) => (({ signal } = request), new Promise(() => {})));
  await fetch(await serveListener((request, response) => (listener(request, response), response.end())));
  await expect.poll(() => signal.aborted).toBe(true);
});

it.each([
  { req: { httpVersionMajor: 2 }, stream: { closed: true } },
  { req: { httpVersionMajor: 2 }, stream: { destroyed: true } },
  { req: { httpVersionMajor: 1, socket: { destroyed: true } } },
])('`hasDisconnected` detects a disconnect before the `close` event for the response %j', (response) => {
  expect(hasDisconnected(response as never)).toBe(true);
});
