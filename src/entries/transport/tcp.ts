/**
 * A TCP transport with length-prefixed frames, one connection for each pair of nodes, batched writes and unlimited
 * reconnects. With `tls`, traffic is encrypted and certificates identify the nodes. With `secret`, nodes prove that
 * they belong to the cluster. Without either, anyone who can reach the port is trusted. Needs Node.js.
 *
 * @module transport/tcp
 */
export type { StreamTransport } from '../../io/transport/stream/node.ts';
export type { StreamTransportOptions } from '../../io/transport/stream/options.ts';
export type { Secret } from '../../io/transport/secrets.ts';
export { ConnectionRefusedError, type RefusalReason } from '../../io/transport/stream/refusal.ts';
export type { HostPort } from '../../base/core/address.ts';
export type { TcpTransportOptions } from '../../io/transport/tcp/options.ts';
export type { SecureTransport } from '../../io/transport/tcp/secure-node.ts';
export type { Pem, TlsOptions } from '../../io/transport/tcp/tls-options.ts';
export { openTcpTransport, type TcpTransport } from '../../io/transport/tcp.ts';
export type { Transport } from '../../base/core/transport.ts';
