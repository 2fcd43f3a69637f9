/**
 * A TCP transport with length-prefixed frames, one connection for each pair of nodes, batched writes and unlimited
 * reconnects. With `tls`, traffic is encrypted and certificates identify the nodes. With `secret`, nodes prove that
 * they belong to the cluster. Without either, anyone who can reach the port is trusted. Needs Node.js.
 *
 * @module transport/tcp
 */
export type { StreamTransport } from '../../transport/stream/node.ts';
export type { StreamTransportOptions } from '../../transport/stream/options.ts';
export type { Secret } from '../../transport/secrets.ts';
export { ConnectionRefusedError, type RefusalReason } from '../../transport/stream/refusal.ts';
export type { HostPort } from '../../core/address.ts';
export type { TcpTransportOptions } from '../../transport/tcp/options.ts';
export type { SecureTransport } from '../../transport/tcp/secure-node.ts';
export type { Pem, TlsOptions } from '../../transport/tcp/tls-options.ts';
export { openTcpTransport, type TcpTransport } from '../../transport/tcp.ts';
export type { Transport } from '../../core/transport.ts';
