/**
 * HTTP to several servers that do the same: a `fetch` that balances, checks, repeats and sticks. Runs anywhere; the reverse proxy for
 * Node.js is in `quorate/http/node`.
 *
 * @module http
 */
export { balancedFetch, BalancedFetch } from './balanced-fetch.js';
export type { BalancedFetchOptions, Fetch, StickyBy } from './balanced-fetch.js';
export { NoAnswerError, NoServerError } from './errors.js';
export type { FailedAttempt } from './errors.js';
export type { HttpChecks, HttpServer, ServersOptions } from './server-options.js';
export type { ServerStatus } from './server.js';
