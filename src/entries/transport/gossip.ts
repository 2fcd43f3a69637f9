/**
 * A transport for large groups. Small messages travel as datagrams, and large ones over connections opened on demand,
 * all on one port. Knowing thousands of addresses needs no connections. With a `secret`, all traffic is encrypted, and
 * keys can change while the nodes run. Needs Node.js.
 *
 * @module transport/gossip
 */
export type { HostPort } from '../../base/core/address.js';
export type { Keyring, KeyStatus } from '../../io/transport/gossip/keyring.js';
export type { GossipTransportOptions } from '../../io/transport/gossip/options.js';
export type { GossipTransport } from '../../io/transport/gossip/transport.js';
export type { Secret } from '../../io/transport/stream/prover.js';
export { openGossipTransport } from '../../io/transport/gossip.js';
export type { Transport } from '../../base/core/transport.js';
