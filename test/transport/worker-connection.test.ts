import { EventEmitter } from 'node:events';
import { expect, it, onTestFinished, vi } from 'vitest';
import { openPortTransport } from '../../src/entries/transport/worker.ts';
import { encodeHello } from '../../src/transport/worker/hello.ts';
import {
  acknowledgement,
  packedBytes,
  PacketKind,
  createPacket,
  PacketWriter,
} from '../../src/transport/worker/packet.ts';

const mockPort = () => Object.assign(new EventEmitter(), { postMessage: vi.fn() });

/** Creates node `a` with three peers on mock ports. The test acts as peer `b`. */
function setUp() {
  const port = mockPort();
  const ports = { b: port, c: mockPort(), d: mockPort() };
  const node = openPortTransport({ id: 'a', cluster: 'test', ports, onConnectionProblem() {} });
  onTestFinished(() => node.close());
  const hello = { version: 1, cluster: 'test', id: 'b', to: 'a', maxMessageBytes: 100, answer: true, features: [] };
  const greet = () => port.emit('message', createPacket(PacketKind.hello, encodeHello(hello)));
  return { node, port, greet, channel: node.channel('c') };
}

it("a worker connection drops outgoing messages until the peer's hello arrives", () => {
  const { node, channel } = setUp();
  expect([channel.trySend!('b', 1), channel.maxBytesTo!('b')]).toEqual(['unreachable', undefined]);
  expect(node.status().peers).toMatchObject([{ id: 'b', connected: false, dropped: 1 }, { id: 'c' }, { id: 'd' }]);
});

it("a worker connection reads the size limit from the peer's hello reply, and sends no response", () => {
  const { port, channel, greet } = setUp();
  greet();
  expect(channel.maxBytesTo!('b')).toBe(100);
  expect(port.postMessage).toHaveBeenCalledOnce();
});

it('a worker connection frees queue capacity for all packets in a cumulative acknowledgement', async () => {
  const { node, port, channel, greet } = setUp();
  greet();
  for (const message of ['first', 'second', 3]) {
    channel.send('b', message);
    await Promise.resolve();
  }
  port.emit('message', acknowledgement(2));
  expect(node.status().peers[0]!.queuedBytes).toBe(packedBytes('c', Uint8Array.of(3)));
});

it('a worker connection reads the rest of a packet after a message for an unknown channel', () => {
  const { port, channel, greet } = setUp();
  const message = vi.fn();
  channel.listen({ message });
  greet();
  const writer = new PacketWriter();
  for (const name of ['unknown', 'c']) writer.append(name, Uint8Array.of(7));
  port.emit('message', writer.take(0));
  expect(message.mock.calls).toEqual([['b', 7]]);
});

it('a worker connection is dropped when a message cannot be deserialized', () => {
  const { node, port } = setUp();
  port.emit('messageerror');
  expect(node.status()).toMatchObject({ peers: [{ id: 'c' }, { id: 'd' }], refused: { malformed: 1 } });
});

it('`trySend` on a closed worker connection returns `closed`', async () => {
  const { node, channel } = setUp();
  await node.close();
  expect(channel.trySend!('b', 1)).toBe('closed');
});
