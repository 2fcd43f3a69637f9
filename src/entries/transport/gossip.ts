/**
 * A transport for large groups. Small messages travel as datagrams, and large ones over connections opened on demand,
 * all on one port. Knowing thousands of addresses needs no connections. With a `secret`, all traffic is encrypted, and
 * keys can change while the nodes run. Needs Node.js.
 *
 * @module transport/gossip
 */
export type { HostPort } from '../../base/core/address.ts';
export type { Keyring, KeyStatus } from '../../io/transport/gossip/keyring.ts';
export type { GossipTransportOptions } from '../../io/transport/gossip/options.ts';
export type { GossipTransport } from '../../io/transport/gossip/transport.ts';
export type { Secret } from '../../io/transport/secrets.ts';
export { openGossipTransport } from '../../io/transport/gossip.ts';
export type { Transport } from '../../base/core/transport.ts';
