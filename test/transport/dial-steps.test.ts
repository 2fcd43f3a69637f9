import dns from 'node:dns';
import { once } from 'node:events';
import net, { createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { createServer as createSecureServer } from 'node:tls';
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { openTcpTransport } from '../../src/entries/transport/tcp.ts';
import { openWebSocketTransport } from '../../src/entries/transport/websocket/node.ts';
import type { ByteStream } from '../../src/transport/stream/byte-stream.ts';
import { problemOfDial } from '../../src/transport/stream/problem.ts';
import { TcpConnector } from '../../src/transport/tcp/connector.ts';
import { checkTcpOptions } from '../../src/transport/tcp/options.ts';
import { PendingStream } from '../../src/transport/tcp/pending-stream.ts';
import { LOOPBACK } from './stream-bench.ts';
import { authority } from './tls-setup.ts';

afterEach(() => void vi.restoreAllMocks());

/** Starts a server that accepts connections and sends nothing more. Returns its `host:port`. */
async function listenSilently(server: Server): Promise<string> {
  server.on('connection', (socket: Socket) => socket.on('error', () => {}));
  await once(server.listen(0, LOOPBACK.host), 'listening');
  onTestFinished(() => void server.close());
  return `${LOOPBACK.host}:${(server.address() as AddressInfo).port}`;
}

const plain = () => listenSilently(createServer());
const secure = async () => listenSilently(createSecureServer(await authority.identity('a')));

it.each([
  ['TCP', plain, 'no hello'],
  ['TLS', plain, 'no answer to the TLS handshake'],
  ['TLS', secure, 'no hello'],
  ['ws', plain, 'no answer to the WebSocket upgrade'],
  ['wss', plain, 'no answer to the TLS handshake'],
  ['wss', secure, 'no answer to the WebSocket upgrade'],
])('a %s dial that times out names the step, and blames no firewall (%#)', async (kind, listen, step) => {
  const isWebSocket = kind.startsWith('ws');
  await using b = await (isWebSocket ? openWebSocketTransport : openTcpTransport)({
    id: 'b',
    cluster: 'test',
    listen: null,
    addresses: { a: `${isWebSocket ? `${kind}://` : ''}${await listen()}` },
    handshakeTimeoutMs: 100,
    ...(['TLS', 'wss'].includes(kind) && { tls: await authority.identity('b') }),
  });
  await expect
    .poll(() => b.status().peers[0]!.problem, { interval: 5, timeout: 10_000 })
    .toEqual({ reason: 'no-answer', message: `${step} within 100 ms`, remedy: expect.stringContaining('its load') });
});

it('a dial that times out during its lookup says so', async () => {
  const answers: ((error: Error) => void)[] = [];
  vi.spyOn(dns, 'lookup').mockImplementation(
    ((_host: string, _options: unknown, done: (error: Error) => void) => void answers.push(done)) as never,
  );
  onTestFinished(() => answers.forEach((answer) => answer(new Error('not found'))));
  const addresses = { a: 'slow.test:1' };
  await using b = await openTcpTransport({ id: 'b', cluster: 'test', listen: null, addresses, handshakeTimeoutMs: 20 });
  await expect
    .poll(() => b.status().peers[0]!.problem, { interval: 5, timeout: 10_000 })
    .toMatchObject({ message: 'no answer to the DNS lookup within 20 ms', remedy: expect.stringContaining('DNS') });
});

it.each([
  ['a quarter of its timeout', 12_000, 3000],
  ['at least the default time of Node.js', 1000, net.getDefaultAutoSelectFamilyAttemptTimeout()],
])("a dial gives each of a host's addresses %s", async (_, timeoutMs, attemptMs) => {
  const connect = vi.spyOn(net.Socket.prototype, 'connect').mockReturnThis();
  const connector = new TcpConnector(checkTcpOptions({ id: 'b', cluster: 'test', listen: null }));
  connector.dial('a.test:1', 'a', timeoutMs).destroy();
  expect(connect.mock.lastCall!.flat()[0]).toMatchObject({ autoSelectFamilyAttemptTimeout: attemptMs });
  await connector.close();
});

it("an accepted socket's TLS handshake or upgrade counts as progress", () => {
  const stream = new PendingStream(new net.Socket());
  const progressed = vi.fn();
  stream.begin({ connected() {}, data() {}, closed() {}, progressed });
  stream.upgrade({ begin() {} } as unknown as ByteStream);
  expect(progressed).toHaveBeenCalledOnce();
});

it.each([
  ['TCP', openTcpTransport],
  ['WebSocket', openWebSocketTransport],
])('the backlog of a %s server holds `maxConnections` clients that dial at once', async (_name, open) => {
  const listen = vi.spyOn(net.Server.prototype, 'listen');
  await (await open({ id: 'a', cluster: 'test', listen: LOOPBACK, maxConnections: 3000 })).close();
  expect(listen.mock.lastCall![0]).toMatchObject({ backlog: 3000 });
});

it('a host with an unreachable address and a closed port has the problem `not-listening`', () => {
  const errors = ['ENETUNREACH', 'ECONNREFUSED'].map((code) => Object.assign(new Error(code), { code }));
  const error = Object.assign(new AggregateError(errors), { code: 'ENETUNREACH' });
  expect(problemOfDial(error, 'a.test:1').reason).toBe('not-listening');
});
