import { once } from 'node:events';
import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http';
import { text } from 'node:stream/consumers';
import { describe, expect, it } from 'vitest';
import { deferred } from '../../../src/base/waiting/index.js';
import { answerTo, ProxyFixture } from './proxy-fixture.js';
import { upgrade } from './reverse-proxy-fixtures.js';

const echo: RequestListener = (request, response) => void request.pipe(response);
const LARGE = 'x'.repeat(1 << 20);

describe.each(['h2c', 'websocket'])('an offer of %s that is not tunnelled', (protocol) => {
  const headers = { connection: 'Upgrade', upgrade: protocol };

  async function startDownload() {
    const upstream = deferred<ServerResponse>();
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

  it("does not take a POST past the application's request listener", async () => {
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
])('a %s with an offer that is pipelined behind an open request gets %i', async (method, status) => {
  const bench = await ProxyFixture.inFrontOf(({ url }, response) => void (url === '/open' || response.end()));
  const answer = await bench.raw(`GET /open HTTP/1.1\r\nHost: a\r\n\r\n${upgrade.replace('GET', method)}`);
  expect(answer).toContain(`HTTP/1.1 ${status}`);
});

it('a POST with an offer is forwarded if its body arrives together with its headers', async () => {
  const bench = await ProxyFixture.inFrontOf(echo);
  const head = upgrade.replace('GET', 'POST').replace('Host: a', 'Host: a\r\nContent-Length: 5');
  expect(await bench.raw(`${head}hello`)).toContain('hello');
});
