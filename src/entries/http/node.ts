/**
 * Tools for `node:http` servers: a reverse proxy built from the same parts as `balancedFetch` from `quorate/http`, an
 * adapter for `fetch`-style handlers, and a graceful shutdown that loses no request. Needs Node.js.
 *
 * @module http/node
 */
export { reverseProxy } from '../../traffic/http/node/reverse-proxy.js';
export type { ReverseProxy, RunningReverseProxy } from '../../traffic/http/node/reverse-proxy.js';
export type { ReverseProxyOptions, StickyCookie } from '../../traffic/http/node/proxy-options.js';
export type { StickyOptions } from '../../traffic/http/sticky.js';
export type { HeaderChanges } from '../../traffic/http/node/fields.js';
export type { ErrorPage, ProxyFailure } from '../../traffic/http/node/error-page.js';
export { fetchListener, type FetchHandler } from '../../traffic/http/node/fetch-listener.js';
export { GracefulServer } from '../../traffic/http/node/graceful-server.js';
export type { GracefulServerOptions, GracefulServerStatus } from '../../traffic/http/node/graceful-server.js';
export { stopOnSignals, type StopOnSignalsOptions } from '../../base/waiting/shutdown.js';
