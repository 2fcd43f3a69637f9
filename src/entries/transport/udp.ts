/**
 * A UDP transport that sends each message as one datagram. Use it for heartbeats and gossip, where the next message
 * replaces a late one. Not for large messages or bulk data: it has no retransmission, ordering, congestion control or
 * encryption. Needs Node.js.
 *
 * @module transport/udp
 */
export type { HostPort } from '../../core/address.ts';
export type { UdpTransportOptions } from '../../transport/udp/options.ts';
export type { DatagramRefusal, UdpTransport } from '../../transport/udp/transport.ts';
export { openUdpTransport } from '../../transport/udp.ts';
export type { Transport } from '../../core/transport.ts';
