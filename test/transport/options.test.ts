import { createServer } from 'node:http';
import { expect, it, vi } from 'vitest';
import { createTransport } from '../../src/entries/transport/custom.ts';
import { openGossipTransport } from '../../src/entries/transport/gossip.ts';
import { MemoryNetwork } from '../../src/entries/transport/memory.ts';
import { openTcpTransport } from '../../src/entries/transport/tcp.ts';
import { openUdpTransport } from '../../src/entries/transport/udp.ts';
import { openWebSocketTransport } from '../../src/entries/transport/websocket/node.ts';
import { checkGossipOptions } from '../../src/transport/gossip/options.ts';
import { trimSecret } from '../../src/transport/secrets.ts';
import { checkStreamOptions } from '../../src/transport/stream/options.ts';
import { checkTcpOptions } from '../../src/transport/tcp/options.ts';
import { checkUdpOptions } from '../../src/transport/udp/options.ts';
import { checkUrl } from '../../src/transport/websocket/address.ts';
import { checkWebSocketOptions } from '../../src/transport/websocket/node/options.ts';
import { checkPortOptions } from '../../src/transport/worker/options.ts';

const listen = { host: '127.0.0.1', port: 0 };
const options = { id: 'a', cluster: 'test', listen };
const secret = 'a secret of twenty-seven bytes';
const all = [openTcpTransport, openWebSocketTransport, openUdpTransport, openGossipTransport];

it.each(all)('%o refuses a misspelled `secret` option', async (open) => {
  for (const name of ['secrets', 'Secret', 'secert', 'sharedSecret'])
    await expect(open({ ...options, [name]: secret })).rejects.toThrow('did you mean secret?');
});

it.each([openTcpTransport, openWebSocketTransport])('%o refuses a misspelled `tls` option', async (open) => {
  for (const name of ['ssl', 'TLS', 'tlsOptions'])
    await expect(open({ ...options, [name]: {} })).rejects.toThrow('did you mean tls?');
});

it('a transport refuses misspelled keys in its `listen`, `tls` and channel options', async () => {
  for (const open of all)
    await expect(open({ ...options, listen: { ...listen, ...{ hots: 'a' } } })).rejects.toThrow('did you mean host?');
  const tls = { ca: [], clientCertificate: false };
  await expect(openTcpTransport({ ...options, tls })).rejects.toThrow('did you mean clientCertificates?');
  expect(() => new MemoryNetwork().transport('a', { maxMessageByte: 1 } as object)).toThrow('did you mean');
  expect(() => new MemoryNetwork().transport('a').channel('c', { streams: true } as object)).toThrow('mean stream?');
});

it.each(['', 'ä', 'a\nb', 'x'.repeat(256)])(
  'a custom transport refuses an address that a packet cannot hold: %#',
  (address) => {
    const custom = { id: 'a', send() {} };
    expect(() => createTransport({ ...custom, address })).toThrow(/^address is/);
    expect(() => createTransport(custom).setAddress('b', address)).toThrow(/^address is/);
  },
);

it('default queue and reconnect limits grow to fit a larger message size or `reconnectMinMs`', () => {
  const names = { id: 'a', cluster: 'test' };
  const stream = checkStreamOptions({ ...names, maxFrameBytes: 20e6, reconnectMinMs: 3000 }, checkUrl);
  expect(stream).toMatchObject({ maxQueuedBytes: 40e6, reconnectMaxMs: 3000 });
  expect(checkPortOptions({ ...names, maxMessageBytes: 20e6 }).maxQueuedBytes).toBe(40e6);
});

it('UDP accepts custom `resolveEveryMs` and `heardWithinMs`', () => {
  const times = { resolveEveryMs: 7, heardWithinMs: 9 };
  expect(checkUdpOptions({ ...options, ...times })).toMatchObject(times);
});

it('UDP rejects a cluster name that contains a lone surrogate', () => {
  expect(() => checkUdpOptions({ ...options, cluster: 'a\ud800' })).toThrow(/^cluster is/);
});

it.each<[string, object]>([
  ['cluster', { cluster: 'x'.repeat(257) }],
  ['cluster', { cluster: ['test'] }],
  ['listen.host', { listen: { port: 0 } }],
  ['addresses.b', { addresses: { b: 'nowhere' } }],
  ['addresses.b', { addresses: { b: 'ws://b/#part' } }],
  ['origins', { origins: ['https://a.example', 'https://b.example/'] }],
])('a WebSocket transport rejects an invalid %s (%#)', (option, wrong) => {
  expect(() => checkWebSocketOptions({ ...options, ...wrong })).toThrow(expect.objectContaining({ option }));
});

it("a secret's trailing newline is trimmed only if at least 16 bytes remain", () => {
  expect([15, 16].map((length) => trimSecret(Buffer.from(`${'x'.repeat(length)}\r\n`)).length)).toEqual([17, 16]);
});

it('the default `reconnectMinMs` is capped at `reconnectMaxMs`, but does not grow with it', () => {
  const minimumFor = (reconnectMaxMs: number) =>
    checkStreamOptions({ id: 'a', cluster: 'test', reconnectMaxMs }, checkUrl).reconnectMinMs;
  expect([10, 5000].map(minimumFor)).toEqual([10, 50]);
});

it.each([
  ['binds to all interfaces', { address: '::', family: '', port: 1 }, false],
  ['binds to loopback', { address: '127.0.0.1', family: '', port: 1 }, true],
  ['binds to a Unix socket', '/run/app.sock', true],
])('`secret: undefined` on a server that %s (%j) is accepted: %s', (_name, bound, isAccepted) => {
  const server = createServer();
  vi.spyOn(server, 'address').mockReturnValue(bound);
  const check = expect(() => checkWebSocketOptions({ ...options, listen: { server }, secret: undefined }));
  (isAccepted ? check.not : check).toThrow('secret is not set');
});

it('`secret: undefined` is refused when a server begins to listen beyond loopback', () => {
  const server = createServer();
  checkWebSocketOptions({ ...options, listen: { server }, secret: undefined });
  vi.spyOn(server, 'address').mockReturnValue({ address: '::', family: '', port: 1 });
  expect(() => server.emit('listening')).toThrow('secret is not set');
});

it.each([checkTcpOptions, checkUdpOptions, checkGossipOptions, checkWebSocketOptions])(
  '$name refuses an unset secret beyond loopback, but not `null` or a missing option',
  (check) => {
    const exposed = { ...options, listen: { host: '0.0.0.0', port: 0 } };
    expect(() => check({ ...exposed, secret: undefined })).toThrow('secret is not set');
    expect(() => [check({ ...exposed, secret: null }), check(exposed)]).not.toThrow();
  },
);
