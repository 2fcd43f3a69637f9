/**
 * Calls of `quorate/rpc` over HTTP, so that any client can make them, `curl` among them.
 *
 * @module rpc/http
 */
export { ClosedError, isQuorateError, QuorateError, TimeoutError } from '../core/index.js';
export { RequestError } from '../host/index.js';
export { httpClient } from './http/client.js';
export type { HttpClient, HttpClientOptions } from './http/client.js';
export { groupByContent } from './http/group-by-content.js';
export type { ContentRule } from './http/group-by-content.js';
export { httpHandler } from './http/handler.js';
export type { HttpHandlerOptions } from './http/handler.js';
