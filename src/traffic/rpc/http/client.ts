/** An RPC client that sends each call as an HTTP request with `fetch`. Streams are sent as newline-delimited JSON. */
import { isOwnTimeout, withCallerStack } from '../../../core/caller-stack.ts';
import type { Clock } from '../../../core/clock.ts';
import type { Codec } from '../../../core/codec.ts';
import { ClosedError, InvalidOptionError, QuorateError, TimeoutError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys, checkLiveList } from '../../../core/options.ts';
import { withUnknownOutcome } from '../../../core/outcome.ts';
import { systemClock } from '../../../core/system.ts';
import { Interruptible, onAbort, unlessAborted, watchTimeout } from '../../../core/waiting/index.ts';
import type { Fetch } from '../../http/balanced-fetch.ts';
import { setCallTimeout } from '../../http/failed-calls.ts';
import {
  checkCodecs,
  COMMON_CODECS,
  decodeOutput,
  JSON_TYPE,
  preferredCodecs,
  type CallCodec,
  type MethodCodecs,
} from '../codecs.ts';
import { streamsInput, type Methods, type ServiceDefinition } from '../contract.ts';
import { markCallError } from '../errors.ts';
import { acceptsParsed, withoutAnnouncements } from '../exact-wire.ts';
import { json, mappingOf, type JsonMapping } from '../json.ts';
import { formatMetadata } from '../metadata.ts';
import type { Middleware } from '../middleware.ts';
import { Negotiation } from '../negotiation.ts';
import { checkJsonInput, type OutgoingCall } from '../outgoing-call.ts';
import { serviceClient, type ServiceClient } from '../service-client.ts';
import { sendEach } from '../streams/send-each.ts';
import { BodyWriter } from './bodies.ts';
import { LIMITED_LINES, encodeLine, LINES_TYPE, createLineReader, MAX_ITEM_BYTES, parseLine } from './lines.ts';
import {
  callError,
  readErrorResponse,
  notRpcError,
  hasNoValue,
  MAX_TIMEOUT,
  readError,
  READS_PARSED,
  TIMEOUT_HEADER,
  contentTypeOf,
  writeValue,
} from './wire.ts';

/** Options of {@link httpClient}. */
export interface HttpClientOptions {
  /**
   * The function that sends each request. It gets a path, not a full URL. Pass the `fetch` of
   * `balancedFetch({ servers })` to get balancing and retries.
   */
  readonly fetch: Fetch;
  /** The path prefix under which the server is mounted, such as `/api`. @defaultValue `''` */
  readonly prefix?: string;
  /** Wraps each call. The first middleware is the outermost. @defaultValue none */
  readonly middleware?: Iterable<Middleware<OutgoingCall>>;
  /** How long a call may take, in milliseconds, unless the call or its method sets a timeout. @defaultValue 5000 */
  readonly timeoutMs?: number;
  /** The content type of the values. Only MessagePack can carry bytes. @defaultValue `'application/json'` */
  readonly type?: 'application/json' | 'application/msgpack';
  /**
   * Codecs in order of preference, such as `protobufCodec(root)`. If the server or the method supports none of them,
   * the call uses the content type in the option `type`.
   *
   * @defaultValue none
   */
  readonly codecs?: Iterable<CallCodec>;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
}

/** Calls services over HTTP. Made by {@link httpClient}. */
export interface HttpClient {
  /** Returns the functions of a service. Create them once and reuse them. */
  service<M extends Methods>(definition: ServiceDefinition<M>): ServiceClient<M>;
}

/**
 * Creates a client for services served by `httpHandler`. Idempotent methods are sent as `PUT`, so that `balancedFetch`
 * and proxies may retry them. All others are sent as `POST`.
 *
 * Streams use JSON. Client streams need a `fetch` that can stream requests, as in Node.js; otherwise they fail with the
 * code `not-supported`. Browsers get no response until the whole request is sent.
 *
 * - A call's timeout extends the default 30 s of `balancedFetch`, but not a `timeoutMs` that you gave it. The `fetch`
 *   of Node.js waits at most 5 minutes for a response to start.
 * - A gateway's own answers always have the outcome `unknown`. Its 502, 503 and 504 become `unavailable`, 413
 *   `too-large`, 429 `rate-limited`, and all others `not-rpc`. An error after a redirect is `unknown` too.
 *
 * @throws InvalidOptionError
 */
export function httpClient(options: HttpClientOptions): HttpClient {
  const { fetch, prefix = '', type = JSON_TYPE } = options;
  checkOptionKeys('httpClient', options, 'fetch prefix middleware timeoutMs type codecs clock');
  const common = COMMON_CODECS.get(type);
  if (common === undefined) throw new InvalidOptionError('type', type, [...COMMON_CODECS.keys()].join(' or '));
  const clock = options.clock ?? systemClock;
  const codecs = checkCodecs(options.codecs);
  const negotiation = new Negotiation(codecs, clock);
  const sender: SendSettings = { fetch, prefix, clock, negotiation, common: { type, input: common, output: common } };
  const settings = {
    middleware: checkLiveList('middleware', options.middleware ?? [], 'functions'),
    timeoutMs: checkNumber('timeoutMs', options.timeoutMs ?? 5000, { min: 1, integer: false }),
  };
  return {
    service(definition) {
      const { codec } = definition;
      const serviceSender =
        codec === undefined
          ? sender
          : { ...sender, codec, negotiation: new Negotiation(preferredCodecs(codec, codecs), clock) };
      return serviceClient(definition, {
        ...settings,
        codecs,
        send: (input, call) => send(input, call, serviceSender),
      });
    },
  };
}

/** The settings used to send a client's calls. */
interface SendSettings {
  readonly fetch: Fetch;
  readonly prefix: string;
  readonly clock: Clock;
  readonly negotiation: Negotiation;
  /** The codec of a service from a `.proto` file, whose streams use ProtoJSON. */
  readonly codec?: CallCodec;
  /** The fallback codecs, used when `negotiation` finds none. */
  readonly common: MethodCodecs & { readonly type: string };
}

/** A call in flight. */
interface HttpCall {
  readonly call: OutgoingCall;
  readonly sender: SendSettings;
  /**
   * Aborts the request. A streaming call is also aborted after its response, which may arrive before all items are
   * sent.
   */
  readonly controller: AbortController;
}

async function send(input: unknown, call: OutgoingCall, sender: SendSettings): Promise<unknown> {
  const { service, method, metadata, timeoutMs, signal } = call;
  formatMetadata(metadata); // called only to validate
  const controller = new AbortController();
  setCallTimeout(controller.signal, Math.min(timeoutMs, MAX_TIMEOUT));
  const unwatch = watchTimeout(
    { clock: sender.clock, timeoutMs, signal },
    () => controller.abort(new TimeoutError(`${service}/${method}`, timeoutMs)),
    (reason) => controller.abort(reason),
  );
  try {
    if (call.stream !== 'none') return await callWithStreams(input, { call, sender, controller });
    return await unlessAborted(request(input, { call, sender, controller }), controller.signal);
  } catch (cause) {
    const error = callError(cause, controller.signal);
    markCallError(error);
    throw isOwnTimeout(error, signal) ? withCallerStack(error) : error;
  } finally {
    unwatch();
    if (call.stream !== 'none') controller.abort(new ClosedError('the stream'));
  }
}

/** Sends a unary call with the preferred codec, and falls back to the next if the server rejects it. */
async function request(input: unknown, exchange: HttpCall): Promise<unknown> {
  const { call, sender } = exchange;
  const { negotiation, common } = sender;
  const negotiated = negotiation.choose('', call);
  const { type, input: inputCodec, output: outputCodec } = negotiated ?? common;
  try {
    const { type: sentType, bytes } = writeValue(input, type, inputCodec);
    checkJsonInput(call, inputCodec, input);
    const response = await post(exchange, input === undefined ? undefined : bytes, sentType, type);
    const output = await readBytes(response);
    return hasNoValue(response) ? null : decodeOutput(outputCodec, output);
  } catch (error) {
    if (negotiated === undefined || !negotiation.isRefusal(error, '', call, negotiated)) throw error;
    return request(input, exchange);
  }
}

/**
 * Protocol and hop-by-hop headers, which are not sent as metadata. They can appear when a handler forwards all its
 * incoming metadata.
 */
const RESERVED_HEADERS =
  /^(connection|content-(encoding|length)|expect|keep-alive|timeout-ms|transfer-encoding|upgrade)$/;

/**
 * Sends a call's HTTP request with the given request and response content types.
 *
 * @throws the server's error, if it sent one
 */
async function post(
  { call, sender, controller }: HttpCall,
  body: unknown,
  type: string,
  accept: string,
): Promise<Response> {
  const { service, method, metadata, timeoutMs, idempotent } = call;
  const { fetch, prefix, clock } = sender;
  const acceptedType = accept === LINES_TYPE ? LIMITED_LINES : accept;
  const init: RequestInit & { readonly duplex?: 'half' } = {
    method: idempotent ? 'PUT' : 'POST',
    headers: {
      ...Object.fromEntries(
        Object.entries(withoutAnnouncements(metadata)).filter(([name]) => !RESERVED_HEADERS.test(name)),
      ),
      accept: COMMON_CODECS.has(accept) ? accept : `${acceptedType}, ${JSON_TYPE}`, // JSON is needed for errors
      'content-type': acceptsParsed(call) ? type + READS_PARSED : type,
      ...(timeoutMs <= MAX_TIMEOUT && { [TIMEOUT_HEADER]: String(Math.ceil(timeoutMs)) }),
    },
    signal: controller.signal,
    ...(body !== undefined && { body: body as BodyInit }),
    ...(body instanceof ReadableStream && { duplex: 'half' }),
  };
  const path = `/${service}/${method}`;
  const response = await fetch(prefix + path, init);
  if (!response.ok) throw await readErrorResponse(response, clock);
  // The request may have been redirected to an unrelated page, such as a login page.
  const isForeignRedirect = response.redirected && !new URL(response.url).pathname.endsWith(path);
  if (isForeignRedirect || contentTypeOf(response) !== accept) throw notRpcError(response, clock);
  return response;
}

async function readBytes(response: Response): Promise<Uint8Array> {
  return new Uint8Array(await response.arrayBuffer());
}

/** Makes a streaming call. Resolves when the call ends, with its output unless that is streamed. */
async function callWithStreams(input: unknown, exchange: HttpCall): Promise<unknown> {
  const { call, sender, controller } = exchange;
  const sendsItems = streamsInput(call.stream);
  const codecs = sender.codec?.of(call.service, call.method)?.json ?? { input: json, output: json };
  const body = sendsItems
    ? linesOf(input as AsyncIterable<unknown>, codecs.input, exchange)
    : input === undefined
      ? undefined
      : codecs.input.encode(input);
  if (!sendsItems) checkJsonInput(call, codecs.input, input);
  const response = await post(
    exchange,
    body,
    sendsItems ? LINES_TYPE : JSON_TYPE,
    call.reader ? LINES_TYPE : JSON_TYPE,
  );
  if (call.reader === undefined) return decodeOutput(codecs.output, await readBytes(response));
  const finished = Promise.withResolvers<void>();
  call.reader.onItems(readItems(response, mappingOf(codecs.output), exchange, finished));
  return unlessAborted(finished.promise, controller.signal);
}

/** Encodes the client's items as an NDJSON request body. */
function linesOf(items: AsyncIterable<unknown>, codec: Codec, { call, sender, controller }: HttpCall): ReadableStream {
  if (!canStreamBodies()) {
    const remedy = 'use rpcClient with WebSockets, or a method that takes a list';
    throw new QuorateError('not-supported', `this platform's fetch cannot send a stream; ${remedy}`);
  }
  const sending = new Interruptible();
  const stopped = new ClosedError('the stream');
  const stop = (): void => sending.end(stopped);
  const lines = new BodyWriter(sender.clock, stop);
  onAbort(controller.signal, stop);
  const lineOf = (item: unknown): Uint8Array => {
    const line = encodeLine(mappingOf(codec).toJson(item));
    checkJsonInput(call, codec, item);
    return line;
  };
  sendEach(items, sending, (item) => sending.wait(() => lines.write(lineOf(item)))).then(
    () => lines.end(),
    // `stopped` is not a failure: a server that stops reading may still respond.
    (error: unknown) => error !== stopped && controller.abort(withUnknownOutcome(error)),
  );
  return lines.body;
}

/** Detects support for streamed request bodies. Without it, `fetch` would send the string `[object ReadableStream]`. */
function canStreamBodies(): boolean {
  let readsDuplex = false;
  const init = {
    method: 'POST',
    body: new ReadableStream(),
    get duplex() {
      readsDuplex = true;
      return 'half';
    },
  };
  return !new Request('http://localhost', init).headers.has('content-type') && readsDuplex;
}

/** Decodes a stream item. A failure has the outcome `unknown`, because the call has already started. */
function decodeItem(mapping: JsonMapping, item: unknown): unknown {
  try {
    return mapping.fromJson(item);
  } catch (error) {
    throw withUnknownOutcome(error);
  }
}

/** Yields the items of a streamed response. */
async function* readItems(
  response: Response,
  mapping: JsonMapping,
  { sender, controller }: HttpCall,
  finished: PromiseWithResolvers<void>,
): AsyncGenerator<unknown, void, undefined> {
  const lines = createLineReader(response.body, MAX_ITEM_BYTES);
  let count = 0;
  try {
    for (let line; (line = await lines.next()) !== undefined;) {
      const { result, error, end } = Object(parseLine(line)) as Readonly<Record<string, unknown>>;
      // The last line is `{"end": n}`, where n is the number of items sent. Any other count means that items were lost.
      if (end === count) return finished.resolve();
      if (end !== undefined) break;
      if (result === undefined) throw readError(error) ?? notRpcError(response, sender.clock);
      count++;
      yield decodeItem(mapping, result);
    }
    throw new QuorateError('connection-lost', 'the stream was cut off before its end', { outcome: 'unknown' });
  } catch (cause) {
    const error = callError(cause, controller.signal);
    finished.reject(error);
    throw error;
  } finally {
    lines.fail(undefined); // frees the connection
  }
}
