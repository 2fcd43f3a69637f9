import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { VirtualClock } from 'quorate/testing';
import { isInstalled } from '../../support/servers/installed.ts';
import { startNginx, type NginxServer } from '../../support/servers/nginx.ts';
import { answerTo, ProxyFixture } from './proxy-fixture.ts';

describe.runIf(isInstalled('nginx'))('the proxy in front of nginx', () => {
  const file = randomBytes(4 << 20).toString('hex');
  let folder: string;
  let nginx: NginxServer;

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'quorate-site-'));
    writeFileSync(join(folder, 'file.txt'), file);
    nginx = await startNginx(`
      root ${folder}; keepalive_requests 7; client_max_body_size 1m; gzip on; gzip_types text/plain;
      location = /seen { return 200 "$request_method $http_via $http_x_forwarded_for"; }`);
  });

  afterAll(async () => {
    await nginx.stop();
    rmSync(folder, { recursive: true });
  });

  it('forwards a large file, a range request, a HEAD and a 304', async () => {
    const bench = await ProxyFixture.start([nginx.url]);
    const path = '/file.txt';
    const { body, headers } = await bench.ask({ path });
    expect(body === file).toBe(true);
    const range = await bench.ask({ path, headers: { range: 'bytes=5-9' } });
    expect(range).toMatchObject({ status: 206, body: file.slice(5, 10) });
    expect((await bench.ask({ path, method: 'HEAD' })).headers['content-length']).toBe(String(file.length));
    expect((await bench.ask({ path, headers: { 'if-none-match': headers.etag! } })).status).toBe(304);
  });

  it('gets compressed answers when Via is removed', async () => {
    const bench = await ProxyFixture.start([nginx.url], { requestHeaders: { via: null } });
    const answer = await fetch(`http://127.0.0.1:${bench.port}/file.txt`);
    expect([answer.headers.get('content-encoding'), (await answer.text()) === file]).toEqual(['gzip', true]);
  });

  it('loses no POST on connections that close after seven requests', async () => {
    const bench = await ProxyFixture.start([nginx.url]);
    for (let i = 0; i < 50; i++)
      expect((await bench.ask({ method: 'POST', path: '/seen' }, 'body')).body).toBe('POST 1.1 quorate 127.0.0.1');
    expect(bench.proxy.status()).toMatchObject([{ requests: 50, failures: 0 }]);
  });

  it('forwards a 413 that arrives while the body is still uploading', async () => {
    const bench = await ProxyFixture.start([nginx.url]);
    const request = bench.open({ method: 'POST', headers: { connection: 'keep-alive' } }).on('error', () => {});
    expect((await answerTo(request.end(file))).status).toBe(413);
    request.destroy(); // Node.js has no listener for a write that fails after the whole answer
  });

  it('lets nginx refuse a body before the client sends it', async () => {
    const bench = await ProxyFixture.start([nginx.url], { clock: new VirtualClock() });
    bench.server.on('checkContinue', bench.proxy);
    const head = `POST / HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: ${file.length}\r\n\r\n`;
    expect(await bench.raw(head)).toMatch(/^HTTP\/1.1 413 /);
  });
});
