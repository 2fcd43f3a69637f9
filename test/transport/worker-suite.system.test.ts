import { describe } from 'vitest';
import { transportCases } from '../../src/entries/testing.ts';
import type { MessagePortLike, PortTransport } from '../../src/entries/transport/worker.ts';
import { runCases } from '../tools/testing/conformance/run-cases.ts';
import { PortNetwork, portSupports } from './port-network.ts';
import { transportSuite } from './transport-suite.ts';

/** Restricts a port to the browser API, without Node.js's EventEmitter methods. */
function toBrowserPort(port: MessagePort): MessagePortLike {
  return {
    postMessage: (message, transfer) => port.postMessage(message, transfer),
    addEventListener: (event, listener) => port.addEventListener(event, listener),
    removeEventListener: (event, listener) => port.removeEventListener(event, listener),
    start: () => port.start(),
    close: () => port.close(),
  };
}

describe.each<[string, (port: MessagePort) => MessagePortLike]>([
  ['with the Node.js API', (port) => port],
  ['with the browser API', toBrowserPort],
])('the transport over message ports %s', (_where, adapt) => {
  runCases(transportCases({ network: () => new PortNetwork(adapt) }, portSupports));
});

let network = new PortNetwork();
let open: PortTransport[] = [];
transportSuite('message ports', {
  async open(id) {
    const transport = network.open(id) as PortTransport;
    open.push(transport);
    return transport;
  },
  async settle() {
    await Promise.all(open.flatMap((a) => open.filter((b) => a !== b).map((b) => a.connected(b.id))));
  },
  async reset() {
    await Promise.all(open.map((transport) => transport.close()));
    network = new PortNetwork();
    open = [];
  },
});
