import { EventEmitter, once } from 'node:events';
import { MessageChannel } from 'node:worker_threads';
import { expect, onTestFinished, vi } from 'vitest';
import { VirtualClock } from 'quorate/testing';
import { createTransport } from 'quorate/transport/custom';
import { MemoryNetwork } from 'quorate/transport/memory';
import { openPortTransport } from 'quorate/transport/worker';
import { Counters } from '../../../src/transport/counters.ts';
import { encodePacket } from '../../../src/transport/custom/packet.ts';
import { GossipConnections } from '../../../src/transport/gossip/streams.ts';
import { nextTurn } from '../../support/next-turn.ts';
import { startListener } from '../../traffic/tcp/loopback.ts';
import type { Rows } from '../parts.ts';

export default {
  'transport/memory': {
    async 'a closed transport stays closed, and has no effect, after its id is reused'() {
      const network = new MemoryNetwork({ clock: new VirtualClock() });
      const [old, peer] = [network.transport('a'), network.transport('b')];
      const channel = old.channel('c');
      await old.close();
      network.transport('a');
      await old.close();
      await nextTurn();
      expect([old.status().address, channel.send('b', 1)]).toEqual([null, false]);
      expect(peer.status().peers).toMatchObject([{ id: 'a', connected: true }]);
    },
  },

  'transport/worker': {
    async 'a peer stays connected over its new port when its old port closes'() {
      await using a = openPortTransport({ id: 'a', cluster: 'test' });
      await using b = openPortTransport({ id: 'b', cluster: 'test' });
      const [old, current] = [new MessageChannel(), new MessageChannel()];
      const closed = once(old.port1, 'close');
      for (const { port1, port2 } of [old, current]) {
        a.connect('b', port1);
        b.connect('a', port2);
        await Promise.all([a.connected('b'), b.connected('a')]);
      }
      old.port2.close();
      await closed;
      expect(a.status().peers).toMatchObject([{ id: 'b', connected: true }]);
    },
  },

  'transport/custom': {
    async 'a peer that is re-added gets no packet at the address that it had before'() {
      const used = new Set<string>();
      await using node = createTransport({
        id: 'a',
        address: 'here',
        send: (_, to) => void used.add(to.address),
      });
      node.channel('c').listen({ message: (from) => void node.channel('c').send(from, 1) });
      node.setAddress('b', 'old');
      node.setAddress('b', null);
      node.setAddress('b', 'stored');
      node.receive(encodePacket({ from: 'b', to: 'a', replyTo: 'new', channel: 'c', body: Uint8Array.of(1) }));
      await nextTurn();
      expect(used).toEqual(new Set(['stored']));
    },
  },

  'transport/gossip': {
    async 'the connection to the new address of a peer is kept when the connection to its old address closes'() {
      const [old, current] = [await startListener(), await startListener()];
      const limits = { maxConnections: 9, maxFrameBytes: 100, handshakeTimeoutMs: 60_000, idleTimeoutMs: 60_000 };
      const owner = { encodeGreeting: vi.fn(() => Buffer.of(1)), decodePacket: () => null, deliver() {} };
      const server = Object.assign(new EventEmitter(), { close: (done: () => void) => done() });
      const connections = new GossipConnections(server as never, limits as never, new Counters(), owner);
      onTestFinished(() => connections.close());
      const sendTo = ({ port }: { readonly port: number }) =>
        connections.send({ id: 'a', endpoint: () => ({ address: '127.0.0.1', port }) } as never, Buffer.of(2));
      sendTo(old);
      const oldSocket = await old.next();
      sendTo(current);
      await once(oldSocket.resume().end(), 'close');
      const socket = (await current.next()).resume();
      await nextTurn();
      sendTo(current);
      expect(owner.encodeGreeting).toHaveBeenCalledTimes(2); // once for each connection
      socket.end();
    },
  },
} satisfies Rows;
