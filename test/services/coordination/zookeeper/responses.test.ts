import { once } from 'node:events';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { expect, it } from 'vitest';
import { connectZooKeeper, type ZooKeeperOptions } from '../../../../src/entries/coordination/zookeeper.ts';

/**
 * Returns the error from `connectZooKeeper` when the server replies to each packet with `answer`. If that returns
 * `undefined`, the server closes the connection.
 */
async function connectError(answer: (count: number) => Buffer | undefined): Promise<unknown> {
  const sockets = new Set<Socket>();
  const server = createServer((socket) => {
    let count = 0;
    sockets.add(socket);
    socket
      .on('error', () => {})
      .on('data', () => {
        const packet = answer(count++);
        if (packet === undefined) socket.end();
        else socket.write(packet);
      });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const error = await connectZooKeeper({ servers: `127.0.0.1:${port}` }).catch((e: unknown) => e);
  for (const socket of sockets) socket.destroy();
  server.close();
  return error;
}

it('connecting to a non-ZooKeeper server fails with `wrong-server`', async () => {
  const error = await connectError(() => Buffer.from('HTTP/1.1 400 Bad Request\r\n\r\n'));
  expect(error).toMatchObject({ code: 'wrong-server', outcome: 'failed' });
});

it.each([
  [-102, 'unauthorized', 'failed', 'NoAuth'],
  [-118, 'unavailable', 'failed', 'SessionMoved'],
  [-124, 'unauthorized', 'failed', 'RequireAuth'],
  [-125, 'store-full', 'failed', 'QuotaExceeded'],
  [-127, 'unavailable', 'failed', 'Throttled'],
  [-999, 'unavailable', 'unknown', '-999'],
])('ZooKeeper error %i maps to %s with outcome %s', async (number, code, outcome, words) => {
  const welcome = Buffer.alloc(40);
  welcome.writeInt32BE(36, 0);
  welcome.writeInt32BE(10_000, 8); // session timeout
  welcome.writeInt32BE(16, 20); // session password length
  const reply = Buffer.alloc(20);
  reply.writeInt32BE(16, 0);
  reply.writeInt32BE(number, 16);
  const error = await connectError((count) => [welcome, reply][count]);
  expect(error).toMatchObject({ code, outcome, message: expect.stringContaining(words) as string });
});

it.each([
  ['servers', { servers: 'http://a:2181' }],
  ['servers', { servers: '' }],
  ['root', { root: 'quorate' }],
  ['root', { root: '/a/../b' }],
  ['username', { password: 'secret' }],
  ['callTimeoutMs', { callTimeoutMs: 0 }],
])('`connectZooKeeper` rejects an invalid %s option', async (option, options) => {
  const connected = connectZooKeeper(options as ZooKeeperOptions);
  await expect(connected).rejects.toMatchObject({ code: 'invalid-option', option });
});
