/**
 * HTTP to several servers that do the same: a `fetch` that balances, checks, repeats and sticks. Runs anywhere; the reverse proxy for
 * Node.js is in `quorate/http/node`.
 *
 * @module http
 */
export { balancedFetch, BalancedFetch } from '../traffic/http/balanced-fetch.js';
export type { BalancedFetchOptions, Fetch, StickyBy } from '../traffic/http/balanced-fetch.js';
export { NoAnswerError, NoServerError, type FailedAttempt } from '../traffic/http/errors.js';
export type { HttpChecks, HttpServer, ServersOptions } from '../traffic/http/server-options.js';
export type { ServerStatus } from '../traffic/http/server.js';
