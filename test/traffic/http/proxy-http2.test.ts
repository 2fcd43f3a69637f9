import { once } from 'node:events';
import type { RequestListener } from 'node:http';
import { connect, createServer, type ClientHttp2Stream, type OutgoingHttpHeaders } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { describe, expect, it, onTestFinished } from 'vitest';
import { reverseProxy } from 'quorate/http/node';
import { spinUntil } from '../../support/until.ts';
import { catchWarnings } from '../../support/warnings.ts';
import { SmallServer } from '../health/node/small-server.ts';
import { serveRaw } from './proxy-fixture.ts';

async function start(back: SmallServer | RequestListener) {
  const { node } = back instanceof SmallServer ? back : await SmallServer.http(back);
  const errors: unknown[] = [];
  const proxy = reverseProxy({ servers: [node], onError: (error) => errors.push(error) });
  const server = createServer(proxy).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const session = connect(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  onTestFinished(async () => {
    session.destroy();
    server.close();
    await proxy.close();
  });
  return { proxy, server, errors, open: (headers: OutgoingHttpHeaders = {}) => session.request(headers) };
}

async function read(stream: ClientHttp2Stream): Promise<Record<string, unknown>> {
  const [headers] = (await once(stream, 'response')) as [object];
  return { ...headers, body: (await stream.toArray()).join('') };
}

const mirror: RequestListener = (request, response) => void request.pipe(response);

describe('an HTTP/2 client', () => {
  it('gets the answer with its hints, cookies and trailers', async () => {
    const warnings = catchWarnings();
    const { open } = await start(({ url, headers }, response) => {
      response.writeEarlyHints({ link: '</a.css>; rel=preload' });
      response.writeHead(201, 'Made', { 'set-cookie': ['a=1', 'b=2'], trailer: 'x-sum' });
      response.addTrailers({ 'x-sum': '1' });
      response.end([url, headers.host, headers.cookie, headers.via, headers['transfer-encoding']].join('|'));
    });
    const stream = open({ ':path': '/a?b', ':authority': 'shop', cookie: ['c=1', 'd=2'] });
    const [[hints], answer, [trailers]] = await Promise.all([
      once(stream, 'headers'),
      read(stream),
      once(stream, 'trailers'),
    ]);
    expect(hints).toMatchObject({ ':status': 103, link: '</a.css>; rel=preload' });
    expect(answer).toMatchObject({
      ':status': 201,
      'set-cookie': ['a=1', 'b=2'],
      body: '/a?b|shop|c=1; d=2|2.0 quorate|',
    });
    expect([trailers, warnings]).toMatchObject([{ 'x-sum': '1' }, []]);
  });

  it.each([{}, { 'content-length': 300_000 }, { expect: '100-continue' }])(
    'can upload a large body with the headers %j',
    async (headers) => {
      const { open, server, proxy } = await start(mirror);
      server.on('checkContinue', proxy);
      const stream = open({ ':method': 'POST', ...headers });
      const answer = read(stream);
      if ('expect' in headers) await once(stream, 'continue');
      stream.end('a'.repeat(300_000));
      expect((await answer)['body']).toHaveLength(300_000);
    },
  );

  it.each([
    ['HEAD', 200],
    ['GET', 204],
    ['GET', 304],
  ])('gets an empty body for a %s request answered with status %i', async (method, status) => {
    const { open, errors } = await start((_, response) => response.writeHead(status).end());
    expect([await read(open({ ':method': method })), errors]).toMatchObject([{ ':status': status, body: '' }, []]);
  });

  it('gets 502 for a response that is invalid in HTTP/2', async () => {
    const { open, errors } = await start(
      await serveRaw('HTTP/1.1 200 OK\r\nETag: a\r\nETag: b\r\nContent-Length: 0\r\n\r\n'),
    );
    expect([await read(open()), errors.length]).toMatchObject([{ ':status': 502 }, 1]);
  });

  it('gets a stream error when the response is truncated', async () => {
    const { open } = await start((_, response) => void response.write('half', () => response.destroy()));
    await expect(read(open())).rejects.toMatchObject({ code: 'ERR_HTTP2_STREAM_ERROR' });
  });

  it('leaves the server with an incomplete request when it disconnects mid-body', async () => {
    let [hasBegun, isWhole]: [boolean, boolean?] = [false];
    const { open, proxy } = await start((request) => {
      request.on('data', () => (hasBegun = true)).on('close', () => (isWhole = request.complete));
    });
    const stream = open({ ':method': 'POST' }).on('error', () => {});
    stream.write('half');
    await spinUntil(() => hasBegun);
    stream.destroy();
    await spinUntil(() => isWhole !== undefined);
    expect([isWhole, proxy.status()]).toMatchObject([false, [{ inFlight: 0, failures: 0 }]]);
  });
});
