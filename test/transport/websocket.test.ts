import { createServer, request } from 'node:http';
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import { createServer as createSecureServer, Server as SecureServer } from 'node:https';
import { connect } from 'node:net';
import type { AddressInfo } from 'node:net';
import { afterEach, describe, expect, it } from 'vitest';
import { WebSocketServer } from 'ws';
import type { QuorateError } from '../../src/entries/core.ts';
import { openWebSocketTransport as openClient } from '../../src/entries/transport/websocket.ts';
import { openWebSocketTransport } from '../../src/entries/transport/websocket/node.ts';
import { checkWebSocketOptions } from '../../src/transport/websocket/node/options.ts';
import { spinUntil } from '../support/until.ts';
import { Authority } from './certificates.ts';
import { wrapRawSocket, dialSecurely, frame, helloFrame, LOOPBACK, untilRefused } from './stream-bench.ts';
import { watch } from './transport-suite.ts';
import { dialWebSocket, platformWebSockets } from './websocket-kinds.ts';
import { authority, bench, wsOptions } from './websocket-setup.ts';

/** Opens a raw TCP connection to a transport. */
function dialTcp(address: string): ReturnType<typeof wrapRawSocket> {
  const { hostname, port } = new URL(address);
  return wrapRawSocket(connect(Number(port), hostname), 'connect');
}

function portOf(server: Server): number {
  return (server.address() as AddressInfo).port;
}

describe('portable WebSocket client', () => {
  afterEach(bench.reset);

  it.each(platformWebSockets)('connects with a secret using the WebSocket %s', async (_name, WebSocket) => {
    const secret = 'a secret of twenty-seven bytes';
    const a = await bench.node('a', { secret });
    const atA = watch(a.channel('c'), (from, message) => a.channel('c').send(from, message));
    const addresses = { a: a.address! };
    const client = await openClient({ id: 'page', cluster: 'test', addresses, secret, WebSocket });
    bench.open.push(client);
    const atClient = watch(client.channel('c'));
    await client.connected('a');
    client.channel('c').send('a', new Uint8Array(3_000_000).fill(7));
    await atClient.count(1);
    expect(atA.messages).toHaveLength(1);
    expect((atClient.messages[0]!.message as Uint8Array).every((byte) => byte === 7)).toBe(true);
    await client.close();
    await atA.untilPeerEvent('page down');
  });

  it('rejects a text message from the server', async () => {
    const server = new WebSocketServer({ host: '127.0.0.1', port: 0 });
    server.on('connection', (socket) => socket.send('hello'));
    await new Promise((resolve) => server.once('listening', resolve));
    const addresses = { a: `ws://127.0.0.1:${(server.address() as AddressInfo).port}` };
    for (const [, WebSocket] of platformWebSockets) {
      const client = await openClient({ id: 'page', cluster: 'test', addresses, WebSocket });
      await untilRefused(client, 'malformed');
      await client.close();
    }
    for (const socket of server.clients) socket.terminate();
    await new Promise((resolve) => server.close(resolve));
  });

  it('reports an error thrown by the WebSocket constructor, and dials again', async () => {
    const a = await bench.node('a');
    const errors: QuorateError[] = [];
    let refusals = 2;
    class FlakyWebSocket extends platformWebSockets[0]![1] {
      constructor(url: string) {
        if (refusals-- > 0) throw new TypeError('blocked by the platform');
        super(url);
      }
    }
    const client = await openClient({
      ...{ id: 'page', cluster: 'test', addresses: { a: a.address! }, WebSocket: FlakyWebSocket, reconnectMinMs: 5 },
      onConnectionProblem: (error) => errors.push(error),
    });
    bench.open.push(client);
    await client.connected('a');
    expect(errors).toMatchObject([
      {
        code: 'dial-failed',
        message: expect.stringContaining('blocked by the platform'),
        cause: expect.any(TypeError),
      },
    ]);
  });

  it('rejects a `WebSocket` option that is not a constructor', async () => {
    const options = { id: 'page', cluster: 'test', WebSocket: 17 as never };
    await expect(openClient(options)).rejects.toThrow('it must be a WebSocket class');
  });
});

/** An HTTP upgrade request, without its terminating blank line. */
const UPGRADE = [
  'GET / HTTP/1.1',
  'Host: a',
  'Connection: Upgrade',
  'Upgrade: websocket',
  'Sec-WebSocket-Version: 13',
  'Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==',
].join('\r\n');

describe('invalid WebSocket traffic', () => {
  afterEach(bench.reset);

  it('rejects a text message', async () => {
    const a = await bench.node('a');
    const bare = await bench.dial(a);
    bare.write('text' as never);
    await bare.closed;
    expect(a.status().refused).toEqual({ malformed: 1 });
  });

  it('rejects a message over 64 KiB, before and after the hello', async () => {
    const a = await bench.node('a');
    const hasty = await bench.dial(a);
    hasty.write(new Uint8Array(64 * 1024 + 1));
    await hasty.closed;
    const bare = await bench.dial(a);
    bare.write(helloFrame());
    await a.connected('x');
    bare.write(frame(1, new Uint8Array(70_000)));
    await bare.closed;
    await untilRefused(a, 'bad-frame-length', 2);
  });

  it('rejects an upgrade on the wrong path', async () => {
    const a = await bench.node('a', wsOptions({ listen: { ...LOOPBACK, path: '/cluster' } }));
    expect(a.address).toMatch(/^ws:\/\/127\.0\.0\.1:\d+\/cluster$/);
    const lost = await dialWebSocket(a.address!.replace('/cluster', '/elsewhere'));
    await lost.closed;
    await untilRefused(a, 'malformed');
    await (await bench.client('b', [a])).connected('a');
  });

  it('answers a plain HTTP request with 426', async () => {
    const a = await bench.node('a');
    const status = await new Promise((resolve, reject) => {
      const asked = request(a.address!.replace('ws:', 'http:'), (response) => resolve(response.resume().statusCode));
      asked.on('error', reject).end();
    });
    expect(status).toBe(426);
    expect(a.status().refused).toEqual({ malformed: 1 });
  });

  const bytes: readonly [string, string | Uint8Array, string][] = [
    ['an upgrade with a body', `${UPGRADE}\r\nContent-Length: 5\r\n\r\nhello`, 'malformed'],
    ['an upgrade whose body does not come', `${UPGRADE}\r\nContent-Length: 5\r\n\r\n`, 'malformed'],
    ['an upgrade with a body in chunks', `${UPGRADE}\r\nTransfer-Encoding: chunked\r\n\r\n`, 'malformed'],
    ['garbage', new Uint8Array(100), 'malformed'],
    ['a handshake of TLS', Uint8Array.of(0x16, 3, 1, 0, 5, 1, 0, 0, 1, 0), 'tls'],
    [
      'an upgrade without a key',
      'GET / HTTP/1.1\r\nHost: a\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n',
      'malformed',
    ],
  ];
  it.each(bytes)('rejects %s', async (_name, text, reason) => {
    const a = await bench.node('a');
    const bare = await dialTcp(a.address!);
    bare.write(Buffer.from(text));
    await bare.closed;
    expect(a.status().refused).toEqual({ [reason]: 1 });
  });

  it.each(['', 'GET / HTTP/1.1\r\nHost: a\r\n'])(
    'applies the handshake timeout to a client that stalls after %j',
    async (text) => {
      const a = await bench.node('a', { handshakeTimeoutMs: 200 });
      const bare = await dialTcp(a.address!);
      bare.write(Buffer.from(text));
      await bare.closed;
      expect(a.status().refused).toEqual({ 'handshake-timeout': 1 });
    },
  );
});

describe('origin checks', () => {
  afterEach(bench.reset);

  it('accepts listed origins, and rejects others with a single report', async () => {
    const errors: QuorateError[] = [];
    const onConnectionProblem = (error: QuorateError): void => void errors.push(error);
    const a = await bench.node('a', wsOptions({ origins: ['https://app.example'], onConnectionProblem }));
    for (let round = 0; round < 2; round++) {
      const evil = await dialWebSocket(a.address!, { origin: 'https://evil.example' });
      await evil.closed;
    }
    expect(a.status().refused).toEqual({ origin: 2 });
    expect(errors).toMatchObject([{ reason: 'origin', message: expect.stringContaining('"https://evil.example"') }]);
    const good = await dialWebSocket(a.address!, { origin: 'https://app.example' });
    good.write(helloFrame());
    await a.connected('x');
    good.reset();
  });

  it.each([
    'https://app.example:8443',
    'chrome-extension://abcdefghijklmnop',
    'moz-extension://1b2c-3d',
    'capacitor://localhost',
    'tauri://localhost',
    'file://',
    'null',
  ])('accepts the origin %s when it is listed', async (origin) => {
    const a = await bench.node('a', wsOptions({ origins: [origin] }));
    const page = await dialWebSocket(a.address!, { origin });
    page.write(helloFrame());
    await a.connected('x');
    page.reset();
  });

  it('accepts any origin when `origins` contains "*"', async () => {
    const a = await bench.node('a', wsOptions({ origins: ['*'] }));
    const page = await dialWebSocket(a.address!, { origin: 'https://any.example' });
    page.write(helloFrame());
    await a.connected('x');
    page.reset();
  });
});

describe('WebSocket with TLS', () => {
  afterEach(bench.reset);

  async function tlsOptionsFor(id: string): Promise<object> {
    return wsOptions({ tls: await authority.identity(id) });
  }

  it('rejects a client certificate from an untrusted CA, and counts it on both sides', async () => {
    const a = await bench.node('a', await tlsOptionsFor('a'));
    const foreign = await Authority.create('another authority');
    const tls = { ...(await foreign.identity('b')), ca: authority.pem };
    const b = await bench.client('b', [a], wsOptions({ tls }));
    await untilRefused(a, 'certificate', 2);
    await untilRefused(b, 'refused-by-peer', 2);
    expect(a.status().peers).toEqual([]);
  });

  it('rejects a server whose certificate is untrusted, expired or for another node', async () => {
    const foreign = await Authority.create('another authority');
    const identities = [foreign.identity('a'), authority.issue('a', { expired: true }), authority.identity('c')];
    for (const identity of identities) {
      const server = createSecureServer({ ...(await identity) });
      await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
      const addresses = { a: `wss://127.0.0.1:${portOf(server)}/` };
      const upgrades = new WebSocketServer({ server });
      const b = await bench.node('b', { listen: null, addresses, ...(await tlsOptionsFor('b')) });
      await untilRefused(b, 'certificate');
      await b.close();
      for (const client of upgrades.clients) client.terminate();
      await new Promise((resolve) => server.close(resolve));
    }
  });

  it('rejects a ws:// address when `tls` is set', async () => {
    const a = await bench.node('a', await tlsOptionsFor('a'));
    expect(() => a.setAddress('b', 'ws://127.0.0.1:1/')).toThrow('a URL wss://..., because the option tls is set');
  });

  it('a plain node and one with TLS refuse each other', async () => {
    const a = await bench.node('a', await tlsOptionsFor('a'));
    const plain = await dialWebSocket(a.address!.replace('wss:', 'ws:'));
    await plain.closed;
    await untilRefused(a, 'tls');
    const b = await bench.node('b');
    const addresses = { b: b.address!.replace('ws:', 'wss:') };
    await bench.node('c', { listen: null, addresses, ...(await tlsOptionsFor('c')) });
    await untilRefused(b, 'tls');
  });
});

describe("WebSocket transport on a user's server", () => {
  afterEach(bench.reset);

  it('shares the port with other handlers, and leaves the server open on close()', async () => {
    const server = createServer((_, response) => response.end('a page'));
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    const a = await bench.node('a', wsOptions({ listen: { server, path: '/a' } }));
    const other = await bench.node('other', wsOptions({ listen: { server, path: '/other' }, cluster: 'other' }));
    expect(a.address).toBe(`ws://127.0.0.1:${portOf(server)}/a`);
    await (await bench.client('b', [a])).connected('a');
    await (await bench.client('b', [other], { cluster: 'other' })).connected('other');
    await bench.reset();
    const page = await fetch(`http://127.0.0.1:${portOf(server)}/`, { headers: { connection: 'close' } });
    expect(await page.text()).toBe('a page');
    expect(server.listenerCount('upgrade')).toBe(0);
    await new Promise((resolve) => server.close(resolve));
  });

  it('answers 404 for an unknown path, and rejects a second transport on the same path', async () => {
    const server = createServer();
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    await bench.node('a', wsOptions({ listen: { server, path: '/a' } }));
    await bench.node('b', wsOptions({ listen: { server, path: '/b' } }));
    const bare = await dialTcp(`ws://127.0.0.1:${portOf(server)}`);
    bare.write(Buffer.from(`${UPGRADE.replace('/', '/elsewhere')}\r\n\r\n`));
    await bare.closed;
    expect(Buffer.concat(bare.received).toString()).toMatch(/^HTTP\/1.1 404 Not Found/);
    await expect(bench.node('c', wsOptions({ listen: { server, path: '/a' } }))).rejects.toMatchObject({
      code: 'address-in-use',
      message:
        'a transport listens on /a of this server already; close that transport first, or choose another listen.path',
    });
    await bench.reset();
    await new Promise((resolve) => server.close(resolve));
  });

  it("leaves unrelated upgrades to the server's other listeners", async () => {
    const server = createServer();
    server.on('upgrade', ({ url }, stream) => {
      if (url !== '/a') stream.end('HTTP/1.1 299 Mine\r\n\r\n');
    });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    const a = await bench.node('a', wsOptions({ listen: { server, path: '/a' } }));
    for (const asked of [UPGRADE.replace('/', '/elsewhere'), UPGRADE.replace('websocket', 'h2c')]) {
      const bare = await dialTcp(`ws://127.0.0.1:${portOf(server)}`);
      bare.write(Buffer.from(`${asked}\r\n\r\n`));
      await bare.closed;
      expect(Buffer.concat(bare.received).toString()).toContain('299 Mine');
    }
    await (await bench.client('b', [a])).connected('a');
    await bench.reset();
    await new Promise((resolve) => server.close(resolve));
  });

  it('serves consecutive h2c upgrade requests as plain HTTP, including their bodies', async () => {
    const tls = await authority.identity('a');
    const answer = (request: IncomingMessage, response: ServerResponse): void => {
      const parts: Buffer[] = [];
      request.on('data', (part: Buffer) => parts.push(part));
      request.on('end', () => response.end(`${request.method} ${request.url} ${Buffer.concat(parts).toString()}`));
    };
    for (const server of [createServer(answer), createSecureServer({ ...tls }, answer)]) {
      await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
      await bench.node('a', wsOptions({ listen: { server, path: '/a' } }));
      const address = `127.0.0.1:${portOf(server)}`;
      const bare = server instanceof SecureServer ? await dialSecurely(address, {}) : await dialTcp(`ws://${address}`);
      const h2cHeaders =
        'Host: a\r\nConnection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AAMAAABk\r\n';
      const responseText = (): string => Buffer.concat(bare.received).toString();
      bare.write(Buffer.from(`GET /one HTTP/1.1\r\n${h2cHeaders}\r\n`));
      await spinUntil(() => responseText().includes('GET /one '), responseText);
      bare.write(Buffer.from(`POST /a HTTP/1.1\r\n${h2cHeaders}Content-Length: 5\r\n\r\nhel`));
      await new Promise((resolve) => setImmediate(resolve));
      bare.write(Buffer.from('lo'));
      await spinUntil(() => responseText().includes('POST /a hello'), responseText);
      bare.reset();
      await bench.reset();
      await new Promise((resolve) => server.close(resolve));
    }
  });

  it('rejects an upgrade request whose declared body never arrives', async () => {
    const server = createServer();
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    const a = await bench.node('a', wsOptions({ listen: { server } }));
    const bare = await dialTcp(a.address!);
    bare.write(Buffer.from(`${UPGRADE}\r\nContent-Length: 5\r\n\r\n`));
    await bare.closed;
    expect(a.status().refused).toEqual({ malformed: 1 });
    await bench.reset();
    await new Promise((resolve) => server.close(resolve));
  });

  it('applies `maxConnections` to upgrades, and counts unknown paths as malformed', async () => {
    const server = createServer();
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    const a = await bench.node('a', wsOptions({ listen: { server, path: '/a' }, maxConnections: 1 }));
    const lost = await dialWebSocket(`ws://127.0.0.1:${portOf(server)}/b`);
    await lost.closed;
    await untilRefused(a, 'malformed');
    await (await bench.client('b', [a])).connected('a');
    const third = await bench.dial(a);
    third.write(helloFrame());
    await third.closed;
    expect(a.status().refused).toEqual({ malformed: 1, 'too-many-connections': 1 });
    await bench.reset();
    await new Promise((resolve) => server.close(resolve));
  });

  it('requires client certificates when `tls` is set, even if the server does not request them', async () => {
    const tls = await authority.identity('a');
    for (const server of [createServer(), createSecureServer({ ...tls })]) {
      await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
      const a = await bench.node('a', wsOptions({ listen: { server }, tls }));
      const bare = await dialWebSocket(a.address!, await authority.identity('x'));
      bare.write(helloFrame());
      await untilRefused(a, 'certificate');
      await bench.reset();
      await new Promise((resolve) => server.close(resolve));
    }
  });
});

describe('openWebSocketTransport', () => {
  it('pings idle connections more often than a typical 30 s proxy timeout by default', () => {
    const { stream } = checkWebSocketOptions({ id: 'a', cluster: 'test', listen: null });
    expect(stream.pingIntervalMs).toBeGreaterThan(0);
    expect(stream.pingIntervalMs).toBeLessThan(30_000);
  });

  afterEach(bench.reset);

  it('checks its options', async () => {
    const a = await bench.node('a');
    const port = Number(new URL(a.address!).port);
    const wrong: readonly [object, string][] = [
      [{ listen: undefined }, 'listen is undefined'],
      [{ listen: { host: '', port: 0 } }, 'listen.host is ""'],
      [{ listen: { ...LOOPBACK, path: 'x' } }, 'listen.path is "x"'],
      [{ listen: { server: {} } }, 'listen.server is an object; it must be a server of node:http or node:https'],
      [{ addresses: { b: 'localhost:1' } }, 'addresses.b is "localhost:1"; it must be a URL of the form ws://'],
      [{ addresses: { b: 'http://localhost:1' } }, 'addresses.b is "http://localhost:1"'],
      [{ addresses: { b: 'ws://user:word@localhost' } }, 'addresses.b is'],
      [{ origins: ['app.example'] }, 'origins is "app.example"'],
      [{ origins: ['https://app.example/'] }, 'origins is "https://app.example/"'],
      [{ origins: ['https://APP.example'] }, 'origins is "https://APP.example"'],
      [{ origins: ['chrome-extension://id/page'] }, 'origins is "chrome-extension://id/page"'],
      [{ origins: 'https://app.example' }, 'origins is "https://app.example"; it must be a list of origins'],
      [{ tls: {} }, 'tls.ca is undefined'],
      [
        { tls: { ca: authority.pem }, WebSocket: Object },
        'WebSocket is a function; it must be left out when the option',
      ],
      [{ keepAliveMs: -1 }, 'keepAliveMs is -1'],
      [{ listen: { host: '127.0.0.1', port } }, 'is in use; stop the program'],
    ];
    for (const [options, message] of wrong) {
      const opening = openWebSocketTransport({ id: 'a', cluster: 'test', listen: LOOPBACK, ...options });
      await expect(opening, message).rejects.toThrow(message);
    }
  });
});
