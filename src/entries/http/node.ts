/**
 * Tools for `node:http` servers: a reverse proxy built from the same parts as `balancedFetch` from `quorate/http`, an
 * adapter for `fetch`-style handlers, and a graceful shutdown that loses no request. Needs Node.js.
 *
 * @module http/node
 */
export { reverseProxy } from '../../traffic/http/node/reverse-proxy.ts';
export type { ReverseProxy } from '../../traffic/http/node/reverse-proxy.ts';
export type { ReverseProxyOptions, StickyCookie } from '../../traffic/http/node/proxy-options.ts';
export type { StickyOptions } from '../../traffic/http/sticky.ts';
export type { HeaderChanges } from '../../traffic/http/node/fields.ts';
export type { ErrorPage, ProxyFailure } from '../../traffic/http/node/error-page.ts';
export { fetchListener, type FetchHandler } from '../../traffic/http/node/fetch-listener.ts';
export { GracefulServer } from '../../traffic/http/node/graceful-server.ts';
export type { GracefulServerOptions, GracefulServerStatus } from '../../traffic/http/node/graceful-server.ts';
export { stopOnSignals, type StopOnSignalsOptions } from '../../core/waiting/shutdown.ts';
