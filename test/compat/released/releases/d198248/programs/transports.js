// Messages over TCP, TLS, WebSocket, UDP, message ports and memory: who may speak, limits, status.
import assert from 'node:assert/strict';
import { createServer } from 'node:http';
import { messagePackCodec } from 'quorate/codec';
import { MemoryNetwork } from 'quorate/transport/memory';
import { ConnectionRefusedError, openTcpTransport } from 'quorate/transport/tcp';
import { openUdpTransport } from 'quorate/transport/udp';
import { openWebSocketTransport as openAnywhere } from 'quorate/transport/websocket';
import { openWebSocketTransport } from 'quorate/transport/websocket/node';
import { openPortTransport } from 'quorate/transport/worker';
import { WebSocket } from 'ws';
import * as certificates from '../../../program-support/certificates.js';
import { done, fails, hasFields, until } from '../../../program-support/tools.js';

const cluster = 'released';
const listen = { host: '127.0.0.1', port: 0 };
const secret = 'sixteen or more random bytes';
const value = { text: 'hello', number: 1.5, bytes: Uint8Array.of(1, 2), list: [null, true] };

/** Both speak to each other, and each hears of the other. */
async function talk(a, b) {
  const heard = [];
  for (const one of [a, b]) {
    const name = one === a ? 'a' : 'b';
    one.channel('chat').listen({
      message: (from, message) => heard.push([name, from, message]),
      peer: (id, up) => heard.push([name, id, up]),
    });
  }
  await Promise.all([a.connected?.('b'), b.connected?.('a')]);
  assert.equal(b.channel('chat').send('a', value), true);
  await until('the message at a', () =>
    heard.some(([at, from, what]) => at === 'a' && from === 'b' && what.text === 'hello'),
  );
  assert.deepEqual(heard.find(([, , what]) => what.text !== undefined)[2], value);
  a.channel('chat').send('b', 'back');
  await until('the answer at b', () => heard.some(([at, from, what]) => at === 'b' && from === 'a' && what === 'back'));
  assert.equal(a.channel('chat').send('nobody', 1), false);
  assert.throws(() => a.channel('chat').send('b', new Map()), { code: 'not-encodable' });
  hasFields(a.channel('chat').supports, { ordered: 'boolean', maxBytes: 'number' });
  const status = a.status();
  hasFields(status, { address: 'string|null', peers: 'array', refused: 'object' });
  hasFields(status.peers[0], {
    id: 'string',
    connected: 'boolean',
    sent: 'number',
    received: 'number',
    dropped: 'number',
    queuedBytes: 'number',
  });
  await Promise.all([a.close(), b.close()]);
  return heard;
}

const limits = {
  maxFrameBytes: 100_000,
  maxQueuedBytes: 1_000_000,
  maxConnections: 10,
  handshakeTimeoutMs: 2000,
  closeGraceMs: 100,
};
const dialing = {
  reconnectMinMs: 20,
  reconnectMaxMs: 100,
  codec: messagePackCodec(),
  codecs: { other: messagePackCodec() },
};

// TCP: plain, with a secret, with certificates that name the nodes.
for (const security of [{}, { secret }, { secret: ['the next one of 16 bytes', secret] }, { tls: 'certificates' }]) {
  const withTls = (id) => (security.tls ? { tls: certificates[id] } : security);
  const a = await openTcpTransport({
    id: 'a',
    cluster,
    listen,
    ...limits,
    ...dialing,
    keepAliveMs: 1000,
    ...withTls('a'),
  });
  assert.equal(a.address, a.status().address);
  const own = Array.isArray(security.secret) ? { secret } : withTls('b');
  let onRefused;
  const refused = new Promise((resolve) => (onRefused = resolve));
  const b = await openTcpTransport({
    id: 'b',
    cluster,
    listen: null,
    addresses: { a: a.address },
    onRefused,
    ...limits,
    ...dialing,
    ...own,
  });
  if (Array.isArray(security.secret)) {
    // The first secret proves, all are accepted: so the listening side must sign with one that the other has.
    await refused;
    assert.ok(!b.status().peers[0].connected);
    await Promise.all([a.close(), b.close()]);
    continue;
  }
  if (security.tls) a.renewTls(certificates.a);
  const heard = await talk(a, b);
  assert.ok(heard.some(([at, id, up]) => at === 'a' && id === 'b' && up === true));
}

// Who does not belong here is refused, and told why.
const refusals = [];
const gate = await openTcpTransport({ id: 'a', cluster, listen, secret });
const stranger = await openTcpTransport({
  id: 'b',
  cluster: 'another',
  listen: null,
  addresses: { a: gate.address },
  secret,
  onRefused: (error) => refusals.push(error),
});
await until('the refusal', () => refusals.length > 0);
assert.ok(refusals[0] instanceof ConnectionRefusedError && refusals[0].reason === 'refused-by-peer');
assert.ok(gate.status().refused.cluster >= 1);
await Promise.all([gate.close(), stranger.close()]);
await fails(() => openTcpTransport({ id: 'a b', cluster, listen }), 'invalid-option');
await fails(() => openTcpTransport({ id: 'a', cluster, listen, secret: 'short' }), 'invalid-option');

// WebSockets, by a port of their own and by a server that is there.
const ws = await openWebSocketTransport({
  id: 'a',
  cluster,
  listen: { ...listen, path: '/nodes' },
  origins: ['https://example.org'],
  secret,
});
assert.match(ws.address, /^ws:\/\/127\.0\.0\.1:\d+\/nodes$/);
await talk(ws, await openWebSocketTransport({ id: 'b', cluster, listen: null, addresses: { a: ws.address }, secret }));
const server = createServer();
await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
const shared = await openWebSocketTransport({ id: 'a', cluster, listen: { server, path: '/x' } });
const address = `ws://127.0.0.1:${server.address().port}/x`;
await talk(shared, await openAnywhere({ id: 'b', cluster, addresses: { a: address }, WebSocket }));
await new Promise((resolve) => server.close(resolve));

// Datagrams.
const udp = {
  cluster,
  listen,
  secret,
  maxDatagramBytes: 1200,
  heardWithinMs: 1000,
  resolveEveryMs: 1000,
  maxLearnedPeers: 10,
};
const u = await openUdpTransport({ id: 'a', ...udp });
await talk(u, await openUdpTransport({ id: 'b', ...udp, addresses: { a: u.address } }));

// Message ports, between threads or within one.
const { port1, port2 } = new MessageChannel();
const p = openPortTransport({
  id: 'a',
  cluster,
  ports: { b: port1 },
  maxMessageBytes: 100_000,
  maxQueuedBytes: 1_000_000,
});
const q = openPortTransport({ id: 'b', cluster });
q.connect('a', port2);
await talk(p, q);

// Memory, with links that are cut and mended.
const network = new MemoryNetwork({ codec: messagePackCodec(), maxQueuedMessages: 1000 });
await talk(network.transport('a'), network.transport('b'));
const [x, y] = [network.transport('x'), network.transport('y')];
const seen = [];
x.channel('c').listen({ message: (_, message) => seen.push(message), peer: (id, up) => seen.push([id, up]) });
await until('y is there', () => seen.length === 1);
network.disconnect('x', 'y');
await until('y is gone', () => seen.length === 2);
assert.equal(y.channel('c').send('x', 'lost'), false);
network.connect('x', 'y');
await until('y is back', () => seen.length === 3);
assert.equal(y.channel('c').send('x', 'again'), true);
await until('the message', () => seen.length === 4);
assert.deepEqual(seen, [['y', true], ['y', false], ['y', true], 'again']);
await fails(() => network.transport('x'), 'address-in-use');
done();
