/**
 * A transport over TCP for Node: length-prefixed frames, one connection for each pair of nodes, many messages a write,
 * and reconnecting for ever. With `tls` what is said is encrypted, and certificates name the nodes; with `secret` nodes
 * prove that they belong to the cluster. Without either anybody who reaches the port is believed.
 *
 * @module transport/tcp
 */
export type { StreamTransport } from '../../io/transport/stream/node.js';
export type { StreamTransportOptions } from '../../io/transport/stream/options.js';
export type { Secret } from '../../io/transport/stream/prover.js';
export { ConnectionRefusedError, type RefusalReason } from '../../io/transport/stream/refusal.js';
export type { HostPort } from '../../base/core/address.js';
export type { TcpTransportOptions } from '../../io/transport/tcp/options.js';
export type { SecureTransport } from '../../io/transport/tcp/secure-node.js';
export type { Pem, TlsOptions } from '../../io/transport/tcp/tls-options.js';
export { openTcpTransport, type TcpTransport } from '../../io/transport/tcp.js';
