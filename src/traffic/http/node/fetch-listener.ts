import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Http2ServerRequest, Http2ServerResponse } from 'node:http2';
import { checkOptionKeys } from '../../../core/options.ts';
import { reasonOf } from '../../../core/reason.ts';
import { type Report, type ReportOptions, Reporter, type Warner } from '../../../core/report.ts';
import { onAbort } from '../../../core/waiting/index.ts';
import { setNodeRequest } from '../node-requests.ts';
import { toRequest } from './fetch-request.ts';
import { sendResponse } from './fetch-response.ts';
import { abortResponse, hasDisconnected, onResponseClosed } from './outgoing.ts';
import { Upload } from './upload.ts';

/** A handler in the style of `fetch`, as used by Hono, Bun, Deno and workers. */
export type FetchHandler = (request: Request) => Response | Promise<Response>;

/**
 * Turns a `fetch`-style handler into a listener for `node:http`, `node:https` or `node:http2`:
 * `createServer(fetchListener(handler))`. It also works in Express, even after body parsers:
 * `app.use('/rpc', fetchListener(handler))`. Bodies are streamed both ways. The request's signal aborts when the client
 * disconnects.
 *
 * If the handler throws, the client gets status 500 without the error's text. The error goes to `onError` or `log`,
 * unless the client has disconnected. A request whose URL would change when parsed, such as `/a/../b`, gets 400.
 *
 * - Paths: the handler sees the path that was sent, without the prefix at which Express mounts it. The path rules of a
 *   reverse proxy therefore still apply. A path with a backslash, `#`, or a `.` or `..` segment gets 400, as do an
 *   invalid `Host` header and the `TRACE` method. `OPTIONS *` gets 204.
 * - Headers set by middleware are kept. The handler's headers override them, except that `Set-Cookie` and `Vary` are
 *   appended. A response from `fetch` loses `Content-Encoding: gzip`, `deflate`, `br` or `zstd`, since its body is
 *   already decoded.
 * - Streaming: response headers are flushed immediately, even if the body has produced no data yet.
 * - Unread bodies: up to 8 MiB of the request is drained after the response, to keep the connection alive. A client
 *   that sends more has 2 s to read the response, and is then disconnected. Over HTTP/2, only its stream is closed,
 *   once the whole response has been sent.
 *
 * Behind a body parser that keeps no raw bytes, text, JSON and flat forms are serialized again, which loses JSON
 * whitespace and any digits beyond double precision. A number above 2^53 causes a warning. Reading any other kind of
 * body fails, and the error is reported.
 *
 * If a response body fails midway, the connection is destroyed; over HTTP/2, only its stream. The request's signal also
 * aborts when a middleware responds first.
 *
 * @throws InvalidOptionError
 */
export function fetchListener(
  handler: FetchHandler,
  options: ReportOptions = {},
): (incoming: IncomingMessage | Http2ServerRequest, outgoing: ServerResponse | Http2ServerResponse) => void {
  checkOptionKeys('fetchListener', options, 'onError log');
  const reporter = new Reporter(options);
  const report = reporter.failures('the handler of an HTTP request failed');
  return (incoming, outgoing) =>
    void serve(handler, incoming as IncomingMessage, outgoing as ServerResponse, report, reporter);
}

async function serve(
  handler: FetchHandler,
  incoming: IncomingMessage,
  outgoing: ServerResponse,
  report: Report,
  warner: Warner,
): Promise<void> {
  if (hasDisconnected(outgoing)) return;
  const disconnected = new AbortController();
  let lastReported: unknown;
  /**
   * Reports an error unless it was just reported. Reading a body that middleware has consumed is reported at once, in
   * case the handler swallows the error. But the handler may also rethrow it.
   */
  const reportOnce = (error: unknown): void => {
    if (error === undefined || error !== lastReported) report((lastReported = error));
  };
  const upload = new Upload(incoming, reportOnce, warner);
  const exchange = { incoming, outgoing, upload, disconnected: disconnected.signal, isEnded: false };
  const onDisconnect = (): void => void (exchange.isEnded || disconnected.abort());
  incoming.once('aborted', onDisconnect);
  onResponseClosed(outgoing, onDisconnect);
  try {
    await sendResponse(await callHandler(handler, incoming, upload, disconnected.signal), exchange);
  } catch (error) {
    if (!disconnected.signal.aborted) reportOnce(error);
    if (outgoing.headersSent) abortResponse(outgoing);
    else await sendResponse(new Response(null, { status: 500 }), exchange).catch(() => abortResponse(outgoing));
  }
}

function callHandler(
  handler: FetchHandler,
  incoming: IncomingMessage,
  upload: Upload,
  signal: AbortSignal,
): Response | Promise<Response> {
  // `OPTIONS *` refers to the whole server, and has no URL for the handler.
  if (incoming.method === 'OPTIONS' && incoming.url === '*') return new Response(null, { status: 204 });
  let request: Request;
  try {
    request = toRequest(incoming, upload, signal);
  } catch (error) {
    return new Response(`${reasonOf(error)}\n`, { status: 400, headers: { 'x-content-type-options': 'nosniff' } });
  }
  onAbort(signal, () => request); // retain the request: if it is garbage collected, its signal never aborts
  setNodeRequest(request, incoming);
  return handler(request);
}
