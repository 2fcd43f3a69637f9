/**
 * A reverse proxy for `node:http`, on the same parts as `balancedFetch` of `quorate/http`. Needs Node.js.
 *
 * @module http/node
 */
export { reverseProxy } from './node/reverse-proxy.js';
export type { ReverseProxy, ReverseProxyOptions, StickyCookie } from './node/reverse-proxy.js';
export type { ErrorPage, ProxyFailure } from './node/error-page.js';
export { fetchListener } from './node/fetch-listener.js';
export type { FetchHandler } from './node/fetch-listener.js';
export { stopOnSignals } from '../waiting/shutdown.js';
export type { StopOnSignalsOptions } from '../waiting/shutdown.js';
