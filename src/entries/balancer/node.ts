/**
 * A TCP proxy, and a signer for session cookies. They need Node.js; the rest of the balancer runs anywhere.
 *
 * @module balancer/node
 */
export { hmacSigner, type HmacSignerOptions } from '../../traffic/balancer/node.js';
export type { TcpProxyOptions, TcpServer } from '../../traffic/tcp/node/options.js';
export { tcpProxy, type TcpDrainOptions, type TcpProxy } from '../../traffic/tcp/node/tcp-proxy.js';
export type { FixedServers, HttpChecks, HttpServer, ServersOptions } from '../../traffic/http/server-options.js';
export type { ServerStatus } from '../../traffic/http/server.js';
