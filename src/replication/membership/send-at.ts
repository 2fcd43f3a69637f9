import { isQuorateError } from '../../base/core/errors.js';
import type { NodeId } from '../../base/core/node-id.js';
import type { Channel, Transport } from '../../base/core/transport.js';

/**
 * Sends one datagram to a process that is not where the transport has its id. Does nothing on transports without datagrams: another
 * address would end their connection with that id.
 */
export function sendAt(transport: Transport, channel: Channel, id: NodeId, address: string, message: unknown): void {
  if (channel.supports.maxDatagramBytes === undefined) return;
  const usual = transport.status().peers.find((peer) => peer.id === id)?.address ?? null;
  try {
    transport.setAddress(id, address);
  } catch (error) {
    if (isQuorateError(error, 'invalid-option')) return; // the address comes from outside
    throw error;
  }
  channel.send(id, message);
  transport.setAddress(id, usual);
}
