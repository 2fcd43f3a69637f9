import { checkPortOptions, type PortTransportOptions } from './worker/options.ts';
import { PortNode, type PortTransport } from './worker/transport.ts';

/**
 * Opens a transport that reaches peers through message ports: a `MessagePort`, a `Worker`, `parentPort`, or a worker's
 * global scope. Messages are encoded by the codec and arrive in order. As over TCP, no memory is shared and both sides
 * validate what they receive. Peers are connected after a handshake, and a port that leads to the wrong node is
 * refused.
 *
 * For nodes in one thread, use `MemoryNetwork`, which is several times as fast. To transfer large buffers, use
 * `postMessage` directly: this transport copies them.
 *
 * A message may have 8 MiB, and the queue of a peer 16 MiB.
 *
 * @throws InvalidOptionError
 */
export function openPortTransport(options: PortTransportOptions): PortTransport {
  return new PortNode(checkPortOptions(options));
}
