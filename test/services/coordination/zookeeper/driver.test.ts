import { once } from 'node:events';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { expect, it, onTestFinished, vi } from 'vitest';
import { adaptDriver } from '../../../../src/services/coordination/zookeeper/driver.ts';

/** Creates a mock driver that is connected to a server that never responds. */
async function open(hasSession: boolean) {
  const server = createServer((peer) => peer.on('error', () => {}).resume()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const manager = {
    state: 1,
    socket: undefined as Socket | undefined,
    packetQueue: [1, 2, 3].map(() => ({ callback: vi.fn() })),
    watcherManager: {},
    findNextServer: (found: (address: object) => void) =>
      found({ host: '127.0.0.1', port: (server.address() as AddressInfo).port }),
    connect() {},
    setState() {},
    onSocketConnected() {},
    onSocketClosed() {},
    onPacketQueueReadable: vi.fn(),
  };
  adaptDriver(manager as never, {
    tls: null,
    isConnected: () => hasSession,
    onRefused() {},
    onWrongServer() {},
    report() {},
  });
  manager.connect();
  const socket = manager.socket!.setTimeout(3_600_000);
  onTestFinished(() => void (socket.destroy(), server.close()));
  await once(socket, 'connect');
  return { manager, socket };
}

it('the ZooKeeper driver fails and discards all unsent requests when the connection closes', async () => {
  const { manager, socket } = await open(true);
  const unsent = [...manager.packetQueue];
  await once(socket.destroy(), 'close');
  for (const { callback } of unsent) expect(callback.mock.calls).toMatchObject([[{ code: -4 }]]);
  expect(manager.packetQueue).toEqual([]);
});

it.each([true, false])(
  'the ZooKeeper driver keeps a socket after an idle timeout only if a session exists: %s',
  async (hasSession) => {
    const { socket } = await open(hasSession);
    socket.emit('timeout');
    expect(socket.destroyed).toBe(!hasSession);
  },
);

it('the ZooKeeper driver resumes sending when the socket drains', async () => {
  const { manager, socket } = await open(true);
  socket.emit('drain');
  expect(manager.onPacketQueueReadable).toHaveBeenCalledOnce();
});
