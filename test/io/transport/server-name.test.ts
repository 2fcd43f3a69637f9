import { once } from 'node:events';
import { connect, createServer, type AddressInfo } from 'node:net';
import { pipeline } from 'node:stream';
import { expect, it, onTestFinished } from 'vitest';
import { openTcpTransport } from '../../../src/entries/transport/tcp.js';
import { LOOPBACK } from './stream-bench.js';
import { authority } from './tls-setup.js';

it.each([
  ['localhost', 'requires', [true]],
  ['localhost', 'refuses', [true, false]],
  ['127.0.0.1', 'refuses', [false]],
])('TCP with TLS connects to %s through a router that %s SNI', async (host, policy, expected) => {
  await using a = await openTcpTransport({
    id: 'a',
    cluster: 'test',
    listen: LOOPBACK,
    tls: await authority.identity('a'),
  });
  const hadName: boolean[] = [];
  const router = createServer((socket) => {
    socket.once('data', (hello: Buffer) => {
      hadName.push(hello.includes(host));
      if (hello.includes(host) !== (policy === 'requires')) return void socket.destroy();
      const upstream = connect(Number(a.address!.split(':')[1]), LOOPBACK.host);
      upstream.write(hello);
      pipeline(socket, upstream, socket, () => {});
    });
  });
  onTestFinished(() => void router.close());
  await once(router.listen(LOOPBACK), 'listening');
  const addresses = { a: `${host}:${(router.address() as AddressInfo).port}` };
  const tls = await authority.identity('b');
  await using b = await openTcpTransport({ id: 'b', cluster: 'test', listen: null, addresses, tls, reconnectMinMs: 1 });
  await b.connected('a');
  expect(hadName).toEqual(expected);
});
