import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { connect, createServer as createHttp2Server } from 'node:http2';
import { createServer as createSecureServer, get } from 'node:https';
import { text } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { fetchListener, type FetchHandler } from '../../../src/entries/http/node.ts';
import { Upload } from '../../../src/traffic/http/node/upload.ts';
import { Authority } from '../../transport/certificates.ts';
import { serve } from './fetch-listener-fixtures.ts';
import { answerTo, listen, send, serveListener } from './serve-listener.ts';

const echoUrl: FetchHandler = ({ url }) => new Response(url);

it('`fetchListener` passes the method, path, headers and body to the handler, and sends its response', async () => {
  const url = await serve(async (request) => {
    const seen = [request.method, new URL(request.url).pathname, request.headers.get('x-key'), await request.text()];
    return new Response(seen.join(' '), { status: 201, headers: { 'x-answer': 'yes' } });
  });
  const response = await fetch(`${url}/a/b`, { method: 'POST', headers: { 'x-key': 'k' }, body: 'text' });
  expect([response.status, response.headers.get('x-answer')]).toEqual([201, 'yes']);
  expect(await response.text()).toBe('POST /a/b k text');
});

it('`fetchListener` responds with 500 when the handler throws, without leaking the error message', async () => {
  const url = await serve(() => {
    throw new Error('the password is 1234');
  });
  const response = await fetch(url);
  expect([response.status, await response.text()]).toEqual([500, '']);
});

it("`fetchListener` aborts the request's signal when the client disconnects", async () => {
  let began = (_: Request): void => {};
  const request = new Promise<Request>((resolve) => (began = resolve));
  const url = await serve((given) => {
    began(given);
    return new Promise(() => {});
  });
  const client = new AbortController();
  const answer = fetch(url, { signal: client.signal }).catch(() => {});
  const { signal } = await request;
  client.abort();
  if (!signal.aborted) await once(signal, 'abort');
  expect(signal.aborted).toBe(true);
  await answer;
});

it('`fetchListener` applies backpressure to a response body, and cancels it on disconnect', async () => {
  const chunk = new Uint8Array(2 ** 20);
  let pulls = 0;
  let cancel = (): void => {};
  const cancelled = new Promise<void>((resolve) => (cancel = resolve));
  const pull = (controller: ReadableStreamDefaultController): void =>
    ++pulls < 1000 ? controller.enqueue(chunk) : controller.close();
  const response = await fetch(await serve(() => new Response(new ReadableStream({ pull, cancel }))));
  expect(pulls).toBeLessThan(100);
  await response.body!.cancel();
  await cancelled;
});

it('`fetchListener` cancels a response body that is returned after the client disconnected', async () => {
  const client = new AbortController();
  let cancel = (): void => {};
  const cancelled = new Promise<void>((resolve) => (cancel = resolve));
  const url = await serve(async ({ signal }) => {
    client.abort();
    await once(signal, 'abort');
    return new Response(new ReadableStream({ cancel }));
  });
  await expect(fetch(url, { signal: client.signal })).rejects.toThrow();
  await cancelled;
});

it('`fetchListener` destroys the connection when the response body stream fails', async () => {
  let body!: ReadableStreamDefaultController<Uint8Array>;
  const url = await serve(() => {
    const stream = new ReadableStream<Uint8Array>({ start: (controller) => void (body = controller) });
    body.enqueue(new Uint8Array(1));
    return new Response(stream);
  });
  const response = await fetch(url);
  body.error(new Error('the disk failed'));
  await expect(response.text()).rejects.toThrow();
});

it("`fetchListener` does not abort the request's signal after a completed response", async () => {
  const began = Promise.withResolvers<AbortSignal>();
  const url = await serve(({ signal }) => (began.resolve(signal), new Response()));
  await answerTo(url, 'GET / HTTP/1.0');
  expect((await began.promise).aborted).toBe(false);
});

it('`fetchListener` skips the handler if the client disconnected while middleware was running', async () => {
  const handler = vi.fn(echoUrl);
  const passed = Promise.withResolvers<void>();
  const url = await serveListener((incoming, outgoing) => {
    outgoing.once('close', () => passed.resolve(fetchListener(handler)(incoming, outgoing)));
    client.destroy();
  });
  const client = send(url, 'GET / HTTP/1.0\r\n\r\n');
  await passed.promise;
  expect(handler).not.toHaveBeenCalled();
});

describe('request targets', () => {
  it.each([
    ['//public/admin/wipe', 'http://shop//public/admin/wipe'],
    ['/a%2Fb/.c/...?d=/../\\', 'http://shop/a%2Fb/.c/...?d=/../\\'],
    ['https://other:81//a?b', 'http://other:81//a?b'],
    ['http://other', 'http://other/'],
  ])('preserves the path of %s', async (target, seen) => {
    const answer = await answerTo(await serve(echoUrl), `GET ${target} HTTP/1.1`, 'Host: shop');
    expect(answer.split('\r\n\r\n')[1]).toBe(seen);
  });

  it.each([
    ...['/a/../b', '/a/./b', '/a/%2E%2e/b', '/a/..', '/a/..?b', '/a\\b', '/a#b', '*', 'http://a/b/../c'].map(
      (target) => [`GET ${target}`, 'shop'],
    ),
    ...['a/admin?', 'a\\b', 'user@a', 'a#', 'a b', '[', 'a:99999', ':80', 'a\r\nHost: b'].map((host) => [
      'GET /',
      host,
    ]),
    ['GET http://user@a/', 'a'],
    ['TRACE /', 'shop'],
  ])('rejects %s for the host %j with 400, without calling the handler or onError', async (line, host) => {
    const never = vi.fn();
    const answer = await answerTo(await serve(never, never), `${line} HTTP/1.1`, `Host: ${host}`);
    expect(answer).toMatch(/^HTTP\/1.1 400/);
    expect(never).not.toHaveBeenCalled();
  });

  it('answers `OPTIONS *` without calling the handler', async () => {
    expect(await answerTo(await serve(echoUrl), 'OPTIONS * HTTP/1.1', 'Host: a')).toMatch(/^HTTP\/1.1 204/);
  });

  it.each([[['GET /a HTTP/1.0']], [['GET /a HTTP/1.1', 'Host:']]])(
    'defaults to localhost when the host is missing',
    async (head) => {
      expect(await answerTo(await serve(echoUrl), ...head)).toMatch(/\r\nhttp:\/\/localhost\/a$/);
    },
  );

  it('uses the https scheme over TLS', async () => {
    const { cert, key } = await (await Authority.create('shop')).identity('shop');
    const port = await listen(createSecureServer({ cert, key }, fetchListener(echoUrl)));
    const asked = get({ host: '127.0.0.1', port, rejectUnauthorized: false });
    const [response] = (await once(asked, 'response')) as [IncomingMessage];
    expect(await text(response)).toBe(`https://127.0.0.1:${port}/`);
  });
});

describe("a handler's response", () => {
  it('has its headers sent before its stream produces data', async () => {
    const response = await fetch(await serve(() => new Response(new ReadableStream(), { status: 202 })));
    expect(response.status).toBe(202);
  });

  it('drops Content-Encoding when fetch has already decompressed it', async () => {
    const long = 'long'.repeat(100_000);
    const origin = await serve(() => new Response(gzipSync(long), { headers: { 'content-encoding': 'gzip' } }));
    const response = await fetch(await serve(() => fetch(origin)));
    expect(await response.text()).toBe(long);
  });

  it('gets a Content-Length when the whole body is available', async () => {
    const url = await serve(() => new Response('é', { headers: { 'transfer-encoding': 'chunked' } }));
    const response = await fetch(url);
    expect([response.headers.get('content-length'), await response.text()]).toEqual(['2', 'é']);
  });

  it('appends its cookies and Vary to those set by middleware, and replaces other headers', async () => {
    const fields = { vary: 'Accept', 'x-both': 'handler' };
    const headers = new Headers([['set-cookie', 'b=2'], ['set-cookie', 'c=3'], ...Object.entries(fields)]);
    const listener = fetchListener(() => new Response('', { headers }));
    const url = await serveListener((incoming, outgoing) => {
      outgoing.setHeader('Set-Cookie', 'a=1').setHeader('Vary', 'Origin').setHeader('X-Both', 1).setHeader('X-Own', 1);
      listener(incoming, outgoing);
    });
    const got = (await fetch(url)).headers;
    expect(got.getSetCookie()).toEqual(['a=1', 'b=2', 'c=3']);
    expect(Object.fromEntries(got)).toMatchObject({ vary: 'Origin, Accept', 'x-both': 'handler', 'x-own': '1' });
  });

  it('ends immediately for a HEAD request, and its stream is cancelled', async () => {
    const cancel = vi.fn();
    const url = await serve(() => new Response(new ReadableStream({ cancel }), { headers: { 'content-length': '7' } }));
    expect(await answerTo(url, 'HEAD / HTTP/1.1', 'Host: a')).toMatch(/content-length: 7\r\n.*\r\n\r\n$/s);
    expect(cancel).toHaveBeenCalled();
  });

  it.each([204, 304])('has no Content-Length or chunked encoding with status %i', async (status) => {
    const answer = await answerTo(await serve(() => new Response(null, { status })), 'GET / HTTP/1.1', 'Host: a');
    expect(answer).not.toMatch(/content-length|chunked/i);
  });

  it.each<[string, FetchHandler]>([
    [
      'its stream fails immediately',
      () => new Response(new ReadableStream({ pull: (body) => body.error(new Error()) })),
    ],
    ['Node.js refuses one of its headers', () => new Response('a', { headers: { 'x-bad': '\x01' } })],
    ['it has no status', () => Response.error()],
    ['it is undefined', () => undefined as never],
  ])('becomes a 500 and is reported when %s', async (_, handler) => {
    const onError = vi.fn();
    expect((await fetch(await serve(handler, onError))).status).toBe(500);
    expect(onError).toHaveBeenCalledOnce();
  });
});

describe('over HTTP/2', () => {
  async function post(handler: FetchHandler, options: { signal?: AbortSignal } = {}) {
    const server = createHttp2Server(fetchListener(handler, { onError: () => {} }));
    const session = connect(`http://127.0.0.1:${await listen(server)}`).on('error', () => {});
    onTestFinished(() => session.destroy());
    return session.request({ ':method': 'POST', ':path': '/a?b', ':authority': 'shop' }, options);
  }

  it('a request is served, without the response headers that HTTP/2 forbids', async () => {
    const init = { statusText: 'Fine', headers: { connection: 'keep-alive', 'keep-alive': 'timeout=5' } };
    const stream = await post(async (request) => new Response(`${request.url} ${await request.text()}`, init));
    expect(await text(stream.end('c'))).toBe('http://shop/a?b c');
  });

  it('a response whose body fails resets the stream', async () => {
    let body!: ReadableStreamDefaultController;
    const stream = await post(() => new Response(new ReadableStream({ start: (given) => void (body = given) })));
    await once(stream.end(), 'response');
    body.error(new Error('the disk failed'));
    await expect(text(stream)).rejects.toThrow('NGHTTP2_INTERNAL_ERROR');
  });

  it('a failed response is reset in a later event-loop turn, outside the callbacks of nghttp2', async () => {
    let body!: ReadableStreamDefaultController;
    const server = createHttp2Server(
      fetchListener(() => new Response(new ReadableStream({ start: (given) => void (body = given) })), {
        onError: () => {},
      }),
    );
    const session = connect(`http://127.0.0.1:${await listen(server)}`).on('error', () => {});
    onTestFinished(() => session.destroy());
    const stream = session.request();
    const [[served]] = await Promise.all([once(server, 'stream'), once(stream, 'response')]);
    const wasReset = new Promise((resolve) => setImmediate(() => resolve((served as typeof stream).destroyed)));
    const answer = text(stream).catch(String);
    body.error(new Error('the disk failed'));
    expect(await wasReset).toBe(false);
    expect(await answer).toContain('NGHTTP2_INTERNAL_ERROR');
  });

  it.each(['an error', 'no error', 'its signal', 'its session'])(
    'reading a request body fails when the client aborts the stream with %s',
    async (how) => {
      const [began, caller] = [Promise.withResolvers<Request>(), new AbortController()];
      const stream = await post((request) => (began.resolve(request), new Promise(() => {})), {
        signal: caller.signal,
      });
      stream.on('error', () => {}).write('half');
      const body = (await began.promise).text();
      if (how === 'its signal') caller.abort();
      else if (how === 'its session') stream.session!.destroy();
      else stream.destroy(how === 'an error' ? new Error('given up') : undefined);
      await expect(body).rejects.toThrow('the client left');
    },
  );
});

it('`fetchListener` passes an OPTIONS request for a path to the handler', async () => {
  expect(await answerTo(await serve(echoUrl), 'OPTIONS /x HTTP/1.1', 'Host: a')).toContain('http://a/x');
});

it("`fetchListener` forwards a handler's `Connection: close` header", async () => {
  const url = await serve(() => new Response('', { headers: { connection: 'close' } }));
  expect(String(await once(send(url, 'GET / HTTP/1.1\r\nHost: a\r\n\r\n'), 'data'))).toMatch(/connection: close/i);
});

it("`fetchListener` sends only the handler's cookie when middleware has set no cookie", async () => {
  const url = await serve(() => new Response('', { headers: { 'set-cookie': 'a=1' } }));
  expect((await answerTo(url, 'GET / HTTP/1.0')).match(/set-cookie.*/g)).toEqual(['set-cookie: a=1']);
});

it('`fetchListener` keeps a Content-Encoding that `fetch` has not decoded', async () => {
  const fetched = Object.defineProperty(new Response('x', { headers: { 'content-encoding': 'compress' } }), 'url', {
    value: 'http://a/',
  });
  expect(await answerTo(await serve(() => fetched), 'GET / HTTP/1.0')).toContain('content-encoding: compress');
});

it('`fetchListener` closes the connection when the request body cannot be drained', async () => {
  const drain = vi.spyOn(Upload.prototype, 'drain').mockResolvedValue(false);
  onTestFinished(() => drain.mockRestore());
  const listener = fetchListener(echoUrl);
  let incoming!: IncomingMessage;
  const url = await serveListener((request, response) => listener((incoming = request), response));
  await once(send(url, 'GET / HTTP/1.1\r\nHost: a\r\n\r\n'), 'data');
  expect(incoming.socket.destroyed).toBe(true);
});

it('`fetchListener` aborts and reports a response whose body fails while the client is not reading', async () => {
  const failure = new Error('no room');
  const reported = Promise.withResolvers<unknown>();
  let body!: ReadableStreamDefaultController;
  const stream = new ReadableStream({ start: (controller) => (body = controller).enqueue(new Uint8Array(2 ** 25)) });
  const response = await fetch(await serve(() => new Response(stream), reported.resolve));
  body.error(failure);
  expect(await reported.promise).toBe(failure);
  await expect(response.arrayBuffer()).rejects.toThrow();
});

it('a relayed zstd response loses Content-Encoding, because fetch has decompressed it', async () => {
  const packed = Uint8Array.from(Buffer.from('28b52ffd20021100006869', 'hex')); // 'hi'
  const origin = await serve(() => new Response(packed, { headers: { 'content-encoding': 'zstd' } }));
  const response = await fetch(await serve(() => fetch(origin)));
  expect([response.headers.get('content-encoding'), await response.text()]).toEqual([null, 'hi']);
});
