/**
 * A TCP transport with length-prefixed frames, one connection for each pair of nodes, batched writes and unlimited
 * reconnects. With `tls`, traffic is encrypted and certificates identify the nodes. With `secret`, nodes prove that
 * they belong to the cluster. Without either, anyone who can reach the port is trusted. Needs Node.js.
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
export type { Transport } from '../../base/core/transport.js';
