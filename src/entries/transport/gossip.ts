/**
 * A transport for large groups, for Node: small messages travel as datagrams, large ones over connections that are made when they are
 * needed, all at one port. Thousands of addresses cost no connections. With a `secret` everything is encrypted, and keys change
 * while the nodes run.
 *
 * @module transport/gossip
 */
export type { HostPort } from '../../base/core/address.js';
export type { Keyring, KeyStatus } from '../../io/transport/gossip/keyring.js';
export type { GossipTransportOptions } from '../../io/transport/gossip/options.js';
export type { GossipTransport } from '../../io/transport/gossip/transport.js';
export type { Secret } from '../../io/transport/stream/prover.js';
export { openGossipTransport } from '../../io/transport/gossip.js';
