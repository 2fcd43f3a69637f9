/** Writes the `Response` of a fetch-style handler to a Node.js HTTP/1 or HTTP/2 response, for `fetchListener`. */
import { validateHeaderValue, type IncomingMessage, type OutgoingHttpHeaders, type ServerResponse } from 'node:http';
import { systemClock } from '../../../core/system.ts';
import { onAbort, unlessAborted, waitAtMost } from '../../../core/waiting/index.ts';
import { http2StreamOf, type Flushable } from './outgoing.ts';
import type { Upload } from './upload.ts';

/** A request that is being answered. */
interface ResponseContext {
  readonly incoming: IncomingMessage;
  readonly outgoing: ServerResponse & Flushable;
  readonly upload: Upload;
  /** Aborts when the client disconnects, or when middleware responds first. */
  readonly disconnected: AbortSignal;
  /**
   * Whether `outgoing.end` was called for the handler's response. After that, a close event is not a client disconnect.
   */
  isEnded: boolean;
}

/** Hop-by-hop headers, which the handler does not control. HTTP/2 forbids them. */
const HOP_BY_HOP = new Set(['connection', 'keep-alive', 'proxy-connection', 'transfer-encoding', 'upgrade']);

/** Headers that are appended to the values set by middleware. All other headers replace those values. */
const APPENDED_HEADERS = new Set(['set-cookie', 'vary']);

/** Content encodings that `fetch` decodes, without removing the headers that describe them. */
const DECODED_ENCODINGS = /^(?:(?:x-)?gzip|deflate|br|zstd)$/i;

/**
 * Writes a fetch `Response`. A body that is already complete is sent with its length. Otherwise the headers are flushed
 * and the body is streamed with backpressure.
 */
export async function sendResponse(response: Response, exchange: ResponseContext): Promise<void> {
  const reader = response.body?.getReader() as ReadableStreamDefaultReader<Uint8Array> | undefined;
  const cancel = (): void => void reader?.cancel().catch(() => {});
  const unwatch = onAbort(exchange.disconnected, cancel);
  try {
    exchange.disconnected.throwIfAborted();
    if (reader === undefined || exchange.incoming.method === 'HEAD') return await sendWhole(response, '', exchange);
    await sendBody(response, reader, exchange);
  } finally {
    unwatch();
    cancel();
  }
}

/**
 * Sends the body in one piece if it is already complete, and otherwise streams it. The send is returned rather than
 * awaited, because awaiting would keep the first two chunks in memory until the stream ends.
 */
async function sendBody(
  response: Response,
  reader: ReadableStreamDefaultReader<Uint8Array>,
  exchange: ResponseContext,
): Promise<void> {
  const reads = [reader.read(), reader.read()];
  const [first, second] = (await waitAtMost({ clock: systemClock, timeoutMs: 0 }, Promise.all(reads))) ?? [];
  exchange.disconnected.throwIfAborted();
  if (second?.done === true) return sendWhole(response, first?.value ?? '', exchange);
  return sendStream(response, () => reads.shift() ?? reader.read(), reader.closed, exchange);
}

async function sendWhole(response: Response, body: Uint8Array | string, exchange: ResponseContext): Promise<void> {
  const { incoming, outgoing, upload } = exchange;
  const hasBody = incoming.method !== 'HEAD' && response.status !== 204 && response.status !== 304;
  const isLastOnConnection = !outgoing.shouldKeepAlive && !incoming.complete;
  const mustClose = (upload.mayBeTooLong || isLastOnConnection) && incoming.httpVersionMajor === 1;
  writeHead(response, exchange, {
    ...(hasBody && { 'content-length': Buffer.byteLength(body) }),
    ...(mustClose && { connection: 'close' }),
  });
  if (!mustClose) return end(exchange, body);
  // Send the response, but drain the request body before calling `end`. Closing while the client is still uploading
  // would cause a TCP reset, and the client might never read the response.
  outgoing.flushHeaders();
  if (body.length > 0) outgoing.write(body);
  outgoing.flush?.();
  await upload.drain(true);
  exchange.isEnded = true;
  outgoing.end();
}

async function sendStream(
  response: Response,
  read: () => Promise<{ readonly value?: Uint8Array | undefined }>,
  closed: Promise<unknown>,
  exchange: ResponseContext,
): Promise<void> {
  const { outgoing, disconnected } = exchange;
  outgoing.strictContentLength = true;
  writeHead(response, exchange);
  outgoing.flushHeaders();
  let drained: PromiseWithResolvers<void> | undefined;
  outgoing.on('drain', () => drained?.resolve());
  // Stop waiting for `drain` if the body fails. Otherwise a client that stops reading would keep the buffers alive.
  closed.catch((error: unknown) => drained?.reject(error));
  /**
   * Writes one chunk, and resolves with `false` at the end of the body. It is a separate function so that the chunk can
   * be garbage collected while the stream is idle.
   */
  const writeNext = async (): Promise<boolean> => {
    const { value } = await read();
    if (value === undefined) return false;
    const canWriteMore = outgoing.write(value);
    outgoing.flush?.();
    if (!canWriteMore) await unlessAborted((drained = Promise.withResolvers<void>()).promise, disconnected);
    return true;
  };
  while (await writeNext());
  await end(exchange, '');
}

/** Ends the response. Closes the connection or HTTP/2 stream if the rest of the request body cannot be drained. */
async function end(exchange: ResponseContext, lastChunk: Uint8Array | string): Promise<void> {
  const { incoming, outgoing, upload } = exchange;
  const { socket } = incoming;
  // Start draining before `outgoing.end`. After that call, Node.js would drain an unread body with no size limit.
  const drained = upload.drain();
  exchange.isEnded = true;
  outgoing.end(lastChunk);
  if (await drained) return;
  // An HTTP/2 client may keep its side of the stream open and read slowly. Destroy the stream only after the trailers,
  // the response's last frame.
  const stream = http2StreamOf(outgoing);
  if (stream?.writableFinished === false) stream.once('wantTrailers', () => setImmediate(() => stream.destroy()));
  else socket.destroy();
}

/**
 * Copies the status and headers of a fetch `Response` to the Node.js response.
 *
 * @throws if Node.js rejects the status or a header; the response is then unchanged
 */
function writeHead(
  response: Response,
  { incoming, outgoing }: ResponseContext,
  extraHeaders: OutgoingHttpHeaders = {},
): void {
  const isHttp1 = incoming.httpVersionMajor === 1;
  const fields: OutgoingHttpHeaders = {};
  const wasDecoded = Boolean(response.url) && DECODED_ENCODINGS.test(response.headers.get('content-encoding') ?? '');
  for (const [name, value] of response.headers) {
    if (wasDecoded && (name === 'content-encoding' || name === 'content-length')) continue;
    validateHeaderValue(name, value);
    if (APPENDED_HEADERS.has(name))
      fields[name] = [fields[name] ?? outgoing.getHeader(name) ?? [], value].flat().map(String);
    else if (!HOP_BY_HOP.has(name) || (isHttp1 && value === 'close')) fields[name] = value;
  }
  Object.assign(fields, extraHeaders);
  if (isHttp1 && response.statusText !== '') outgoing.writeHead(response.status, response.statusText, fields);
  else outgoing.writeHead(response.status, fields);
}
