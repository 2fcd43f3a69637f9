/**
 * `quorate/rpc` over HTTP, so that any HTTP client, such as `curl`, can make calls.
 *
 * @module rpc/http
 */
export { ClosedError, isQuorateError, QuorateError, TimeoutError } from '../../core/errors.ts';
export { RequestError } from '../../host/requests/request.ts';
export { httpClient, type HttpClient, type HttpClientOptions } from '../../traffic/rpc/http/client.ts';
export { groupByContent, type ContentRule } from '../../traffic/rpc/http/group-by-content.ts';
export { httpHandler, type HttpHandlerOptions } from '../../traffic/rpc/http/handler.ts';
export { openApiOf, type OpenApiDocument, type OpenApiOptions } from '../../traffic/rpc/http/open-api/document.ts';
