import { once } from 'node:events';
import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http';
import { Readable } from 'node:stream';
import { checkFunction, checkOptionKeys, checkOptions } from '../../../base/core/options.js';
import { reporter, type Report, type ReportOptions } from '../../../base/core/report.js';

/** What a handler written for `fetch` looks like: so do those of Hono, Bun, Deno and workers. */
export type FetchHandler = (request: Request) => Response | Promise<Response>;

/**
 * Serves a handler written for `fetch` by a server of `node:http`: `createServer(fetchListener(handler))`. Bodies are streamed both ways; the
 * signal of the request aborts when the client goes away. A handler that throws answers with 500, and nothing of the
 * error's text; the error goes to `onError` or `log`, unless the client has left.
 *
 * @throws InvalidOptionError
 */
export function fetchListener(handler: FetchHandler, options: ReportOptions = {}): RequestListener {
  checkFunction('handler', handler);
  checkOptionKeys('fetchListener', checkOptions('options', options), 'onError log');
  const report = reporter(options, 'the handler of an HTTP request failed');
  return (incoming, outgoing) => void answer(handler, incoming, outgoing, report);
}

async function answer(
  handler: FetchHandler,
  incoming: IncomingMessage,
  outgoing: ServerResponse,
  report: Report,
): Promise<void> {
  const gone = new AbortController();
  outgoing.on('close', () => gone.abort());
  let request: Request | undefined;
  try {
    request = toRequest(incoming, gone.signal); // any stranger can make this throw
    const response = await handler(request);
    outgoing.writeHead(response.status, response.statusText, [...response.headers].flat());
    if (response.body !== null) await write(response.body, outgoing, gone.signal);
    outgoing.end();
  } catch (error) {
    if (request !== undefined && !gone.signal.aborted && incoming.errored === null) report(error);
    if (outgoing.headersSent) outgoing.destroy();
    else outgoing.writeHead(500).end();
  }
}

/** As fast as the client reads. `pipeline` would do the same, but takes longer to set up than a small answer takes to send. */
async function write(body: ReadableStream<Uint8Array>, outgoing: ServerResponse, gone: AbortSignal): Promise<void> {
  const reader = body.getReader();
  const cancel = (): void => void reader.cancel().catch(() => {});
  if (gone.aborted) cancel();
  outgoing.once('close', cancel);
  for (let next = await reader.read(); !next.done; next = await reader.read()) {
    if (!outgoing.write(next.value)) await once(outgoing, 'drain', { signal: gone });
  }
}

function toRequest(incoming: IncomingMessage, signal: AbortSignal): Request {
  const { method = 'GET', headers, url = '/' } = incoming;
  const hasBody = method !== 'GET' && method !== 'HEAD';
  const fields = Object.entries(headers).flatMap(([name, value = '']) =>
    Array.isArray(value) ? value.map((one) => [name, one]) : [[name, value]],
  );
  return new Request(new URL(url, `http://${headers.host ?? 'localhost'}`), {
    method,
    signal,
    headers: fields,
    ...(hasBody && { body: Readable.toWeb(incoming), duplex: 'half' }),
  } as RequestInit);
}
