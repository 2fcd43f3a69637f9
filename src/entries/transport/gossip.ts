/**
 * A transport for large groups. Small messages travel as datagrams, and large ones over connections opened on demand,
 * all on one port. Knowing thousands of addresses needs no connections. With a `secret`, all traffic is encrypted, and
 * keys can change while the nodes run. Needs Node.js.
 *
 * @module transport/gossip
 */
export type { HostPort } from '../../core/address.ts';
export type { Keyring, KeyStatus } from '../../transport/gossip/keyring.ts';
export type { GossipTransportOptions } from '../../transport/gossip/options.ts';
export type { GossipTransport } from '../../transport/gossip/transport.ts';
export type { Secret } from '../../transport/secrets.ts';
export { openGossipTransport } from '../../transport/gossip.ts';
export type { Transport } from '../../core/transport.ts';
