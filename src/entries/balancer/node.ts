/**
 * A TCP proxy, and a signer for session cookies. They need Node.js; the rest of the balancer runs anywhere.
 *
 * @module balancer/node
 */
export { hmacSigner, type HmacSignerOptions } from '../../balancer/node.ts';
export type { TcpProxyOptions, TcpServer } from '../../traffic/tcp/node/options.ts';
export { tcpProxy, type TcpDrainOptions, type TcpProxy } from '../../traffic/tcp/node/tcp-proxy.ts';
export type { FixedServers, HttpChecks, HttpServer, ServersOptions } from '../../traffic/http/server-options.ts';
export type { ServerStatus } from '../../traffic/http/server.ts';
