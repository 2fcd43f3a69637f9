import { createServer as createSecureServer } from 'node:https';
import { afterEach, describe, expect, it } from 'vitest';
import { openWebSocketTransport } from '../../src/entries/transport/websocket/node.ts';
import { fingerprintOf, servedFingerprint } from './renewal-suite.ts';
import { authority, bench, wsOptions } from './websocket-setup.ts';

describe("WebSocket transport on a user's HTTPS server", () => {
  afterEach(bench.reset);

  it('certificates are renewed by the server, not by the transport', async () => {
    const [former, renewed] = [await authority.identity('a'), await authority.issue('a')];
    const server = createSecureServer({ ...former, requestCert: true, rejectUnauthorized: false });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    const listen = { server };
    const a = await openWebSocketTransport({ id: 'a', cluster: 'test', listen, tls: former });
    bench.open.push(a);
    const b = await bench.client('b', [a], wsOptions({ tls: await authority.identity('b') }));
    await b.connected('a');
    a.renewTls(renewed);
    expect(await servedFingerprint(a)).toBe(fingerprintOf(former));
    server.setSecureContext(renewed);
    expect(await servedFingerprint(a)).toBe(fingerprintOf(renewed));
    const c = await bench.client('c', [a], wsOptions({ tls: await authority.identity('c') }));
    await c.connected('a');
    expect(b.status().peers).toMatchObject([{ id: 'a', connected: true }]);
    await bench.reset();
    await new Promise((resolve) => server.close(resolve));
  });
});
