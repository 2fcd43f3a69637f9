import { isQuorateError } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { Channel, Transport } from '../../core/transport.ts';

/**
 * Sends one datagram to `address` instead of the transport's address for `id`. Does nothing on transports without
 * datagrams, where changing the address would close the connection to `id`.
 */
export function sendAt(transport: Transport, channel: Channel, id: NodeId, address: string, message: unknown): void {
  if (channel.supports.maxDatagramBytes === undefined) return;
  const originalAddress = transport.status().peers.find((peer) => peer.id === id)?.address ?? null;
  try {
    transport.setAddress(id, address);
  } catch (error) {
    if (isQuorateError(error, 'invalid-option')) return; // the address is untrusted
    throw error;
  }
  channel.send(id, message);
  transport.setAddress(id, originalAddress);
}
