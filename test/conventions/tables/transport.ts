import { MessageChannel } from 'node:worker_threads';
import { WebSocket } from 'ws';
import { createTransport } from '../../../src/entries/transport/custom.ts';
import { openGossipTransport } from '../../../src/entries/transport/gossip.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { openTcpTransport, type StreamTransport } from '../../../src/entries/transport/tcp.ts';
import { openUdpTransport } from '../../../src/entries/transport/udp.ts';
import { openWebSocketTransport as openBrowserTransport } from '../../../src/entries/transport/websocket.ts';
import { openWebSocketTransport } from '../../../src/entries/transport/websocket/node.ts';
import { openPortTransport } from '../../../src/entries/transport/worker.ts';
import type { Row, RowFixture, Tables } from '../table.ts';

type Open<Made> = (more: object) => Made | Promise<Made>;
type Connecting = Pick<StreamTransport, 'connected' | 'close'>;

const client = { id: 'a', cluster: 'test' };
const server = { ...client, listen: { host: '127.0.0.1', port: 0 } };
const tcp = (more: object) => openTcpTransport({ ...server, ...more });
const ws = (more: object) => openWebSocketTransport({ ...server, ...more });
const browser = (more: object) => openBrowserTransport({ ...client, WebSocket, ...more });
const udp = (more: object) => openUdpTransport({ ...server, ...more });
const gossip = (more: object) => openGossipTransport({ ...server, ...more });
const ports = (more: object) => openPortTransport({ ...client, ...more });
const custom = (more: object) => createTransport({ id: 'a', send: () => Promise.reject(new Error('broken')), ...more });

const connectedWaits = (open: Open<Connecting>): NonNullable<Row['waits']> => ({
  connected: {
    async prepare({ keep }) {
      const transport = keep(await open({}));
      return { call: (options) => transport.connected('nobody', options) };
    },
  },
});

/** A row for a stream transport. Dialing a node of another cluster triggers the background failure. */
const streamRow = (open: Open<StreamTransport>, openPeer: Open<StreamTransport>, ...protects: string[]): Row => ({
  make: open,
  protects,
  waits: connectedWaits(open),
  async fails(options, { keep }) {
    const peer = keep(await openPeer({ id: 'b', cluster: 'another' }));
    keep(await open({ addresses: { b: peer.address }, ...options }));
  },
});

/** A row for a datagram transport. An address that the socket cannot reach triggers the background failure. */
const datagramRow = (open: typeof udp): Row => ({
  make: open,
  protects: ['secret'],
  fails: async (options, { keep }) => keep(await open({ addresses: { b: '[::1]:1' }, ...options })),
});

async function unanswered({ keep }: RowFixture) {
  const [transport, other] = [keep(await gossip({})), keep(await gossip({ id: 'b', cluster: 'another' }))];
  return { call: (options: object) => transport.identify(other.address, options) };
}

export default {
  'quorate/transport/memory': {
    plain: ``,
    rows: { MemoryNetwork: { make: (more) => new MemoryNetwork(more).transport('a') } },
  },
  'quorate/transport/tcp': {
    plain: `ConnectionRefusedError`,
    rows: { openTcpTransport: streamRow(tcp, tcp, 'secret', 'tls') },
  },
  'quorate/transport/websocket': {
    plain: ``,
    rows: { openWebSocketTransport: streamRow(browser, ws, 'secret') },
  },
  'quorate/transport/websocket/node': {
    plain: ``,
    rows: { openWebSocketTransport: streamRow(ws, ws, 'secret', 'tls') },
  },
  'quorate/transport/udp': {
    plain: ``,
    rows: { openUdpTransport: datagramRow(udp) },
  },
  'quorate/transport/gossip': {
    plain: ``,
    rows: { openGossipTransport: { ...datagramRow(gossip), waits: { identify: { prepare: unanswered } } } },
  },
  'quorate/transport/custom': {
    plain: ``,
    rows: {
      createTransport: { make: custom, fails: (options, { keep }) => keep(custom(options)).channel('c').send('b', 1) },
    },
  },
  'quorate/transport/worker': {
    plain: ``,
    rows: {
      openPortTransport: {
        make: ports,
        waits: connectedWaits(ports),
        fails(options, { keep }) {
          const { port1, port2 } = new MessageChannel();
          keep(ports({ id: 'b', cluster: 'another', ports: { a: port2 }, onConnectionProblem() {} }));
          keep(ports({ ports: { b: port1 }, ...options }));
        },
      },
    },
  },
} satisfies Tables;
