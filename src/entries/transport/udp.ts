/**
 * A transport over UDP for Node: each message is one datagram. For heartbeats and gossip, where a late message is worth
 * less than the next one. Not for large messages or bulk: nothing is repeated, ordered or slowed down to what the
 * network carries. Nothing is encrypted.
 *
 * @module transport/udp
 */
export type { HostPort } from '../../base/core/address.js';
export type { UdpTransportOptions } from '../../io/transport/udp/options.js';
export type { DatagramRefusal, UdpTransport } from '../../io/transport/udp/transport.js';
export { openUdpTransport } from '../../io/transport/udp.js';
