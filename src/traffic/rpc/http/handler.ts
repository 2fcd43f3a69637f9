import type { Cancel, Clock } from '../../../base/core/clock.js';
import type { Codec } from '../../../base/core/codec.js';
import { httpStatusOf, meaningOf } from '../../../base/core/error-meaning.js';
import { InvalidOptionError, isQuorateError, type QuorateError } from '../../../base/core/errors.js';
import { checkNumber, checkOptionKeys, checkOptions } from '../../../base/core/options.js';
import { reporter, type LogOptions } from '../../../base/core/report.js';
import { deferred, Interruptible, withLimit } from '../../../base/waiting/index.js';
import { isPromise } from '../../../base/core/returned.js';
import { RequestError } from '../../../io/requests/request.js';
import type { Deliver, ServedStreams } from '../call-context.js';
import { COMMON_CODECS, decodeValue, JSON_TYPE, unsupported, type MethodCodecs } from '../codecs.js';
import { streamsInput, streamsOutput } from '../contract.js';
import { cancelled, notEncodable } from '../errors.js';
import { mappingOf } from '../json.js';
import type { Metadata } from '../metadata.js';
import type { Route } from '../routes.js';
import type { RpcServer } from '../server.js';
import { sendEach } from '../streams/send-each.js';
import { bodyIsGone, bodyOf, hasLength, respond, UNBUFFERED } from './bodies.js';
import { answerConnect } from './connect/answer.js';
import type { ConnectSettings } from './connect/call.js';
import { STREAM_TYPES, VERSION } from './connect/wire.js';
import { LineReader, LINES_TYPE, LineWriter, maxItemBytesOf } from './lines.js';
import { asRefusal, checkPrefix, pathOf, recordRefusal } from './serving.js';
import { Uploads } from './uploads.js';
import { answerType, hasNoValue, parseTimeout, TIMEOUT, toldOf, typeOf, writeError, writeValue } from './wire.js';

/** Options of {@link httpHandler}. */
export interface HttpHandlerOptions extends LogOptions {
  /** The path prefix before the service name, such as `/api`. @defaultValue `''` */
  readonly prefix?: string;
  /** The maximum size of a body, or of one item of a stream, in bytes. @defaultValue 8 MiB, as for messages over TCP */
  readonly maxBodyBytes?: number;
  /** The value of the `WWW-Authenticate` header in responses with status 401. @defaultValue `'Bearer'` */
  readonly challenge?: string;
  /**
   * Called when the handler cannot read a request because of a server-side mistake, as when a framework has already
   * read the body. Errors of calls go to the `onError` of the server.
   *
   * @defaultValue none: the errors go to `log`
   */
  readonly onError?: ((error: unknown) => void) | undefined;
}

/**
 * Serves RPC calls over HTTP. Returns a `fetch`-style handler; in Node.js, serve it with `fetchListener` of
 * `quorate/http/node`.
 *
 * A call is `POST /service/method`. The content type selects JSON, MessagePack or one of the server's `codecs`. The
 * response uses the same format, or the one that `accept` asks for. An error is
 * `{ code, message, outcome, details, retryAfterMs }` with status 400 or above. Headers become metadata, and the header
 * `timeout-ms` sets the timeout.
 *
 * Streams are JSON lines (`application/x-ndjson`). Each request line is one item. Each response line is
 * `{"result": item}`, and the last is `{"end": count}` or `{"error": error}`.
 *
 * Requests with `connect-protocol-version` or a Connect-only content type are served with the Connect protocol.
 *
 * @throws InvalidOptionError
 */
export function httpHandler(
  server: RpcServer,
  options: HttpHandlerOptions = {},
): (request: Request) => Promise<Response> {
  const { challenge = 'Bearer' } = checkOptions('options', options);
  checkOptionKeys('httpHandler', options, 'prefix maxBodyBytes challenge onError log');
  const prefix = checkPrefix(options.prefix);
  if (typeof challenge !== 'string' || !/^[!-~][ -~]*$/.test(challenge)) {
    throw new InvalidOptionError('challenge', challenge, 'one line of ASCII, such as Basic realm="shop"');
  }
  const maxBodyBytes = checkNumber('maxBodyBytes', options.maxBodyBytes ?? 8 << 20, { min: 1 });
  const report = reporter(options, 'httpHandler could not read a request');
  const tell = (error: unknown, request: Request): QuorateError => {
    if (!isQuorateError(error) && !request.signal.aborted && meaningOf(error).kind === 'other') report(error);
    return toldOf(error);
  };
  const settings = { server, prefix, maxBodyBytes, challenge, tell, uploads: new Uploads(server.clock) };
  const ownTypes = new Set([...server.routes.values()].flatMap(({ codecs }) => [...codecs.keys()]));
  return async (request) => {
    try {
      const protocol = protocolOf(request, ownTypes);
      if (protocol === 'connect') return await answerConnect(request, settings);
      return await answer(server, request, await readCall(request, protocol, settings));
    } catch (error) {
      return refuse(tell(error, request), request, challenge);
    }
  };
}

const NOT_GRPC = 'httpHandler cannot speak gRPC or gRPC-Web; use Connect, or serve gRPC with openGrpcServer';

/** @param ownTypes - the content types of the server's codecs, which mean what they did before it knew Connect */
function protocolOf(request: Request, ownTypes: ReadonlySet<string>): 'own' | 'connect' | 'grpc' {
  const { headers, method, url } = request;
  if (headers.has(VERSION) || (method === 'GET' && new URL(url).searchParams.has('connect'))) return 'connect';
  const type = typeOf(request) ?? JSON_TYPE;
  if (ownTypes.has(type)) return 'own';
  if (type === 'application/proto' || type.startsWith(STREAM_TYPES)) return 'connect';
  return type.startsWith('application/grpc') ? 'grpc' : 'own';
}

interface HttpCall {
  readonly path: string;
  readonly route: Route;
  readonly timeoutMs: number;
  readonly input: unknown;
  readonly streams: HttpStreams | undefined;
}

async function readCall(request: Request, protocol: 'own' | 'grpc', settings: ConnectSettings): Promise<HttpCall> {
  const { server, prefix, maxBodyBytes } = settings;
  let path = '';
  try {
    if (protocol === 'grpc') throw new RequestError('unsupported-type', NOT_GRPC);
    path = pathOf(request, prefix);
    if (request.method !== 'POST' && request.method !== 'PUT') {
      throw new RequestError('method-not-allowed', 'calls must be POST requests');
    }
    const route = server.route(path);
    const timeoutMs = parseTimeout(request.headers.get(TIMEOUT));
    const input = streamsInput(route.stream) ? null : await readInput(request, route, settings);
    const streams = route.stream === 'none' ? undefined : streamsOf(request, route, maxBodyBytes, server.clock);
    return { path, route, timeoutMs, input, streams };
  } catch (error) {
    recordRefusal(server, path, request, error);
    throw error;
  }
}

async function answer(server: RpcServer, request: Request, read: HttpCall): Promise<Response> {
  const { path, route, timeoutMs, input, streams } = read;
  const { codecs, stream } = route;
  const { clock } = server;
  const metadata: Metadata = Object.fromEntries(request.headers);
  const call = { from: 'http', metadata, timeoutMs, caller: request, ...(streams && { streams }) };
  if (streams !== undefined && streamsOutput(stream))
    return streams.answer(server.answer(path, input, call), timeoutMs);
  let limit: AbortSignal | undefined;
  const deliver: Deliver = (output, _, context) => {
    if (limit?.aborted === true || request.signal.aborted) throw context.givenUp();
    const type = answerType(request, codecs);
    return accept(output, type, codecs.get(type)!.output);
  };
  const answered = server.answerBy(deliver, path, input, call) as Response | Promise<Response>;
  if (timeoutMs === Infinity || !isPromise(answered)) return answered;
  const waiting = { clock, timeoutMs, signal: request.signal, what: 'the call' };
  answered.catch(() => {}); // the server has reported it; nobody awaits it if the client has left already
  return withLimit(waiting, (signal) => ((limit = signal), answered));
}

async function readInput(request: Request, { codecs, takesInput }: Route, settings: ConnectSettings): Promise<unknown> {
  const type = typeOf(request);
  const codec = codecs.get(type ?? JSON_TYPE)?.input;
  if (codec === undefined) throw unsupported(type!, codecs);
  const bytes = await settings.uploads.read(request, settings.maxBodyBytes);
  if (bytes.length > 0) {
    // Pages of other sites can have a browser send a body without a type, and with the cookies of this one.
    if (type === undefined) throw unsupported('none', codecs);
    return decodeValue(codec, bytes);
  }
  if (hasNoValue(request)) return null;
  const isCommon = COMMON_CODECS.has(type ?? JSON_TYPE); // a message of Protobuf may take no bytes
  if (hasLength(request) || (isCommon && takesInput && request.headers.has('transfer-encoding'))) throw bodyIsGone();
  return isCommon ? null : decodeValue(codec, bytes);
}

/** @throws RequestError with code `unsupported-type` when the client is to stream, and sends another body */
function streamsOf(request: Request, { stream: kind, codecs }: Route, maxItemBytes: number, clock: Clock): HttpStreams {
  const type = typeOf(request);
  if (streamsInput(kind) && type !== LINES_TYPE) throw unsupported(type ?? 'none', new Map([[LINES_TYPE, null]]));
  const input = new LineReader(streamsInput(kind) ? bodyOf(request) : null, maxItemBytes);
  return new HttpStreams(input, codecs.get(JSON_TYPE)!, maxItemBytesOf(request), clock);
}

/** The call has happened, also when its output cannot be sent. */
function accept(output: unknown, type: string, codec: Codec): Response {
  try {
    const written = writeValue(output, type, codec);
    return respond(200, written.bytes, written.type);
  } catch (cause) {
    throw notEncodable(type, cause);
  }
}

function refuse(told: QuorateError, request: Request, challenge: string): Response {
  const type = answerType(request, COMMON_CODECS);
  const codec = COMMON_CODECS.get(type)!;
  const bytes = writeError(told, (body) => codec.encode(body));
  return asRefusal(respond(httpStatusOf(told), bytes, type), told, challenge, 'POST, PUT');
}

/** How often an answer has at least an empty line: proxies often give up after a minute of silence. */
const TOUCH_MS = 15_000;

/** The streams of a call over HTTP, as a server has them: the items of the client are lines of the request, its own are lines of the answer. */
class HttpStreams implements ServedStreams {
  sent = 0;
  readonly #output: LineWriter;
  /** Resolves when the handler has begun to answer. */
  readonly #begun = deferred();
  readonly #input: LineReader;
  readonly #codecs: MethodCodecs;
  readonly #maxOutputBytes: number;
  readonly #clock: Clock;
  readonly #sending = new Interruptible();
  #stopTouching: Cancel | undefined;

  constructor(input: LineReader, codecs: MethodCodecs, maxOutputBytes: number, clock: Clock) {
    this.#codecs = codecs;
    this.#input = input;
    this.#maxOutputBytes = maxOutputBytes;
    this.#clock = clock;
    this.#output = new LineWriter(clock, () => this.fail(cancelled()));
  }

  /**
   * The response with what the handler streams.
   *
   * @param answered - ends with the call
   * @throws what the call was refused with before it began to stream; later errors are the last line
   */
  async answer(answered: unknown, timeoutMs: number): Promise<Response> {
    const ended = Promise.resolve(answered);
    ended.then(() => this.#begun.resolve(), this.#begun.reject);
    await withLimit({ clock: this.#clock, timeoutMs, what: 'the call' }, () => this.#begun.promise);
    ended.then(
      () => this.#output.end({ end: this.sent }),
      (error: unknown) => writeError(toldOf(error), (body) => this.#output.end({ error: body })),
    );
    return new Response(this.#output.body, { headers: { 'content-type': LINES_TYPE, ...UNBUFFERED } });
  }

  /** Nothing to do: the request is read when its items are. */
  accept(): void {}

  async sendAll(items: AsyncIterable<unknown> | Iterable<unknown>, report?: (error: unknown) => void): Promise<void> {
    this.#begun.resolve();
    this.#touchLater();
    try {
      await sendEach(items, this.#sending, (item) => this.#send(item), report);
    } finally {
      this.#stopTouching?.();
    }
  }

  async #send(item: unknown): Promise<void> {
    const result = mappingOf(this.#codecs.output).toJson(item) ?? null;
    await this.#sending.wait(() => this.#output.write({ result }, this.#maxOutputBytes));
    this.sent++;
  }

  #touchLater(): void {
    this.#stopTouching = this.#clock.after(TOUCH_MS, () => {
      this.#output.touch();
      this.#touchLater();
    });
  }

  fail(reason: unknown): void {
    this.#sending.end(reason);
    this.#input.fail(reason);
  }

  async *[Symbol.asyncIterator](): AsyncIterator<unknown> {
    const mapping = mappingOf(this.#codecs.input);
    for await (const line of this.#input) yield mapping.fromJson(line);
  }
}
