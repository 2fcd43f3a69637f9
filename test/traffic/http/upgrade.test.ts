import { once } from 'node:events';
import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { connect } from 'node:tls';
import { describe, expect, it, onTestFinished } from 'vitest';
import { VirtualClock } from 'quorate/testing';
import { Authority } from '../../transport/certificates.ts';
import { answerTo, ProxyFixture, serveRaw } from './proxy-fixture.ts';
import { upgrade } from './reverse-proxy-fixtures.ts';

const echo: RequestListener = (request, response) => void request.pipe(response);
const LARGE = 'x'.repeat(1 << 20);

describe.each(['h2c', 'websocket'])('an offer of %s that is not tunnelled', (protocol) => {
  const headers = { connection: 'Upgrade', upgrade: protocol };

  async function startDownload() {
    const upstream = Promise.withResolvers<ServerResponse>();
    const bench = await ProxyFixture.inFrontOf(
      (_, response) => void response.write('a', () => upstream.resolve(response)),
    );
    const [download] = (await once(bench.open({ headers }).end(), 'response')) as [IncomingMessage];
    return { bench, download, response: await upstream.promise };
  }

  it('fails if the response is cut off', async () => {
    const { download, response } = await startDownload();
    response.destroy();
    await expect(text(download)).rejects.toMatchObject({ code: 'ECONNRESET' });
  });

  it('gets a large response and its trailers while the proxy closes', async () => {
    const { bench, download, response } = await startDownload();
    const closed = bench.proxy.close();
    response.addTrailers({ sum: '1' });
    response.end(LARGE);
    expect((await text(download)).length).toBe(LARGE.length + 1);
    await closed;
    expect([download.trailers, bench.errors]).toEqual([{ sum: '1' }, []]);
  });

  it.each(['DELETE', 'HEAD', 'OPTIONS'])('is forwarded with the method %s', async (method) => {
    expect((await (await ProxyFixture.inFrontOf(echo)).ask({ method, headers })).status).toBe(200);
  });

  it('uploads a chunked body after 100 Continue', async () => {
    const bench = await ProxyFixture.inFrontOf(echo);
    const request = bench.open({ method: 'POST', headers: { ...headers, expect: '100-continue' } });
    request.on('continue', () => request.end(LARGE));
    expect((await answerTo(request)).body.length).toBe(LARGE.length);
  });

  it("does not let a POST bypass the application's request listener", async () => {
    const bench = await ProxyFixture.inFrontOf(echo);
    bench.server.removeAllListeners('request').on('request', (_, response) => response.writeHead(401).end());
    expect((await bench.ask({ method: 'POST', headers }, 'body')).status).toBe(401);
  });

  it('gets 400 for a POST if the HTTP server has no request listener', async () => {
    const bench = await ProxyFixture.inFrontOf(echo);
    bench.server.removeAllListeners('request');
    expect((await bench.ask({ method: 'POST', headers }, 'body')).status).toBe(400);
  });
});

it.each([
  ['GET', 200],
  ['POST', 400],
])('a %s with an Upgrade header that is pipelined behind an open request gets %i', async (method, status) => {
  const bench = await ProxyFixture.inFrontOf(({ url }, response) => void (url === '/open' || response.end()));
  const answer = await bench.raw(`GET /open HTTP/1.1\r\nHost: a\r\n\r\n${upgrade.replace('GET', method)}`);
  expect(answer).toContain(`HTTP/1.1 ${status}`);
});

it('a POST with an Upgrade header is forwarded if its body arrives together with its headers', async () => {
  const bench = await ProxyFixture.inFrontOf(echo);
  const head = upgrade.replace('GET', 'POST').replace('Host: a', 'Host: a\r\nContent-Length: 5');
  expect(await bench.raw(`${head}hello`)).toContain('hello');
});

it('a GET with an Upgrade header keeps its chunked body', async () => {
  const bench = await ProxyFixture.inFrontOf(echo);
  const head = upgrade.replace('Host: a', 'Host: a\r\nTransfer-Encoding: chunked');
  expect(await bench.raw(`${head}5\r\nhello\r\n0\r\n\r\n`)).toContain('hello');
});

it('a POST with an Upgrade header keeps the non-ASCII bytes of its headers', async () => {
  const bench = await ProxyFixture.inFrontOf(({ headers }, response) => void response.end(headers.from, 'latin1'));
  expect(await bench.raw(upgrade.replace('GET', 'POST').replace('Host: a', 'Host: a\r\nFrom: Zoë'))).toContain('Zoë');
});

it('a POST with an Upgrade header is forwarded by an HTTPS server', async () => {
  const { proxy } = await ProxyFixture.inFrontOf(echo);
  const { cert, key } = await (await Authority.create('shop')).identity('shop');
  const server = createServer({ cert, key }, proxy).on('upgrade', proxy.upgrade);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const client = connect((server.address() as AddressInfo).port, '127.0.0.1', { rejectUnauthorized: false });
  client.write(upgrade.replace('GET', 'POST'));
  expect(await text(client)).toContain('HTTP/1.1 200');
});

describe('a tunnel', () => {
  async function openTunnel(interim = '') {
    const clock = new VirtualClock();
    const server = await serveRaw(`${interim}HTTP/1.1 101 OK\r\nConnection: Upgrade\r\nUpgrade: chat\r\n\r\n`);
    const bench = await ProxyFixture.start([server], { clock, timeoutMs: 1000 });
    const client = bench.connect();
    onTestFinished(() => void client.destroy());
    client.write(upgrade);
    return { clock, client, proxy: bench.proxy, head: String(await once(client, 'data')) };
  }

  it('starts with the 101 response, even if the server sent early hints', async () => {
    const { head } = await openTunnel('HTTP/1.1 103 Early Hints\r\nLink: </a>; rel=preload\r\n\r\n');
    expect(head).toMatch(/^HTTP\/1.1 101/);
  });

  it('outlasts `timeoutMs`', async () => {
    const { clock, client } = await openTunnel();
    await clock.run(2000);
    client.write('ping');
    expect(await Promise.race([once(client, 'data'), once(client, 'end')])).toHaveLength(1);
  });

  it('does not delay closing the proxy', async () => {
    const { proxy } = await openTunnel();
    await expect(proxy.close()).resolves.toBeUndefined();
  });
});

it('an HTTP/1.0 client that sent an Upgrade header gets a reset if the response is truncated', async () => {
  const upstream = Promise.withResolvers<ServerResponse>();
  const bench = await ProxyFixture.inFrontOf(
    (_, response) => void response.write('a', () => upstream.resolve(response)),
  );
  const client = bench.connect();
  client.write(upgrade.replace('1.1', '1.0'));
  await once(client, 'data');
  (await upstream.promise).destroy();
  await expect(once(client, 'close')).rejects.toMatchObject({ code: 'ECONNRESET' });
});
