import dns from 'node:dns';
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { pipeline } from 'node:stream';
import { expect, it, onTestFinished, vi } from 'vitest';
import { openTcpTransport } from '../../src/entries/transport/tcp.ts';
import { LOOPBACK } from './stream-bench.ts';
import { authority } from './tls-setup.ts';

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

it('TCP with TLS alternates SNI only until the peer responds, and omits a trailing dot', async () => {
  const resolve = (_host: string, _options: unknown, answer: (...result: unknown[]) => void) =>
    setImmediate(answer, null, [{ address: LOOPBACK.host, family: 4 }]);
  const lookup = vi.spyOn(dns, 'lookup');
  const router = createServer();
  onTestFinished(() => (lookup.mockRestore(), void router.close()));
  await once(router.listen(LOOPBACK), 'listening');
  const options = async (id: string) => ({ id, cluster: 'test', reconnectMaxMs: 1, tls: await authority.identity(id) });
  await using a = await openTcpTransport({ ...(await options('a')), listen: LOOPBACK });
  await using b = await openTcpTransport({ ...(await options('b')), listen: null });
  lookup.mockImplementation(resolve as never);
  b.setAddress('a', `localhost.:${(router.address() as AddressInfo).port}`);
  const names: unknown[] = [];
  for (const isRouted of [false, false, true, false]) {
    const [socket] = (await once(router, 'connection')) as [Socket];
    const [hello] = (await once(socket, 'data')) as [Buffer];
    names.push(/localhost\.?/.exec(hello.toString('latin1'))?.[0]);
    if (isRouted) {
      const upstream = connect(Number(a.address!.split(':')[1]), LOOPBACK.host);
      upstream.write(hello);
      pipeline(socket, upstream, socket, () => {});
      await b.connected('a');
    }
    socket.destroy();
  }
  expect(names).toEqual(['localhost', undefined, 'localhost', 'localhost']);
});
