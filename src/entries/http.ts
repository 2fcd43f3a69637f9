/**
 * A `fetch` for several equivalent servers, with load balancing, health checks, retries and sticky sessions. Runs
 * anywhere. The reverse proxy for Node.js is in `quorate/http/node`.
 *
 * @module http
 */
export { balancedFetch, BalancedFetch } from '../traffic/http/balanced-fetch.ts';
export type { BalancedFetchOptions, Fetch } from '../traffic/http/balanced-fetch.ts';
export type { StickyBy, StickyOptions } from '../traffic/http/sticky.ts';
export { NoAnswerError, NoServerError, type FailedAttempt } from '../traffic/http/errors.ts';
export type { FixedServers, HttpChecks, HttpServer, ServersOptions } from '../traffic/http/server-options.ts';
export type { ServerStatus } from '../traffic/http/server.ts';
