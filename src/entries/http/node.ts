/**
 * A reverse proxy for `node:http`, on the same parts as `balancedFetch` of `quorate/http`. Needs Node.js.
 *
 * @module http/node
 */
export { reverseProxy } from '../../traffic/http/node/reverse-proxy.js';
export type { ReverseProxy, ReverseProxyOptions, StickyCookie } from '../../traffic/http/node/reverse-proxy.js';
export type { ErrorPage, ProxyFailure } from '../../traffic/http/node/error-page.js';
export { fetchListener, type FetchHandler } from '../../traffic/http/node/fetch-listener.js';
export { stopOnSignals, type StopOnSignalsOptions } from '../../base/waiting/shutdown.js';
