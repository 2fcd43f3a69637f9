import { EventEmitter } from 'node:events';
import { expect, it, vi } from 'vitest';
import { encodeDatagram } from '../../src/transport/udp/datagram.ts';
import { checkUdpOptions } from '../../src/transport/udp/options.ts';
import { UdpNode } from '../../src/transport/udp/transport.ts';

/** Creates node `a` on a mock socket. `receiveFrom` delivers a datagram from `b`. */
function setUp() {
  const socket = Object.assign(new EventEmitter(), { close: (done: () => void) => done() });
  const onError = vi.fn();
  const options = checkUdpOptions({ id: 'a', cluster: 'test', listen: { host: '127.0.0.1', port: 0 }, onError });
  const node = new UdpNode(options, { socket } as never);
  const channel = node.channel('c');
  const message = vi.fn();
  channel.listen({ message });
  const bytes = encodeDatagram({ cluster: 'test', from: 'b', to: 'a', channel: 'c', tagged: false }, Uint8Array.of(7));
  const receiveFrom = (port: number) => socket.emit('message', bytes, { address: '127.0.0.1', port });
  return { socket, node, channel, message, onError, receiveFrom };
}

it('a datagram node rejects a datagram whose source port is 0', () => {
  const { node, receiveFrom } = setUp();
  receiveFrom(0);
  expect(node.status()).toMatchObject({ peers: [], refused: { source: 1 } });
});

it('a datagram node counts and reports a socket error', () => {
  const { socket, node, onError } = setUp();
  socket.emit('error', new Error('no buffer'));
  expect(node.status().refused).toEqual({ 'receive-failed': 1 });
  expect(onError).toHaveBeenCalledOnce();
});

it('a closed datagram node neither delivers nor sends messages', async () => {
  const { node, channel, message, receiveFrom } = setUp();
  receiveFrom(1);
  await node.close();
  receiveFrom(1);
  expect(message.mock.calls).toEqual([['b', 7]]);
  expect([channel.maxBytesTo!('b'), channel.trySend!('unknown', 1)]).toEqual([undefined, 'closed']);
});
