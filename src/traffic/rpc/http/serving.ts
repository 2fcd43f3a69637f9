/**
 * The parts of `httpHandler` that its two protocols, native HTTP and Connect, share: routing by path, and sending
 * the response.
 */
import type { Cancel } from '../../../core/clock.ts';
import { meaningOf } from '../../../core/error-meaning.ts';
import { InvalidOptionError, isQuorateError, type QuorateError } from '../../../core/errors.ts';
import { retryAfterOf } from '../../../core/reason.ts';
import { onAbort, watchTimeout } from '../../../core/waiting/index.ts';
import { RequestError } from '../../../host/requests/request.ts';
import { ERROR_FIELD, formatErrorField } from '../../http/failed-calls.ts';
import { nodeRequestOf, remoteAddressOf } from '../../http/node-requests.ts';
import type { CallLimit } from '../call-limit.ts';
import { cancelledError } from '../errors.ts';
import type { HeaderList } from '../header-metadata.ts';
import { IncomingCall, type ServerResources } from '../incoming-call.ts';
import type { MessageLimits } from '../message-reader.ts';
import type { RpcServer } from '../server.ts';
import { BodyWriter } from './bodies.ts';

/** The advice in the error for an input that is too large. */
const TOO_LARGE_REMEDY = 'send less, or raise maxBodyBytes of httpHandler';

/** Validates the option `prefix`. @throws InvalidOptionError */
export function checkPrefix(prefix = ''): string {
  if (prefix !== '' && !/^\/.*[^/]$/.test(prefix)) {
    throw new InvalidOptionError('prefix', prefix, 'a path that begins with a slash and does not end with one');
  }
  return prefix;
}

/** Extracts `service/method` from the URL. @throws RequestError with code `unknown-method` */
export function pathOf(request: Request, prefix: string): string {
  const { pathname } = new URL(request.url);
  const [, service = '', method = '', extraSegment] = pathname.startsWith(`${prefix}/`)
    ? pathname.slice(prefix.length).split('/')
    : [];
  if (extraSegment !== undefined || method === '')
    throw new RequestError('unknown-method', 'the path must be /service/method');
  return `${service}/${method}`;
}

/** Headers that stop nginx and compression middleware from buffering a stream. */
const UNBUFFERED = { 'x-accel-buffering': 'no', 'cache-control': 'no-transform' };

/**
 * Responses up to this size are sent in one piece. Streaming them would save no memory, because the stream's buffers,
 * which the memory budget does not count, hold as much.
 */
const MAX_WHOLE_BYTES = 256 << 10;

/** The part of Hono's context in which `@hono/node-server` passes the Node.js request. */
interface HonoContext {
  readonly env?: { readonly incoming?: { readonly socket?: { readonly remoteAddress?: string } } };
}

/** The settings that all calls of an `httpHandler` share. */
export interface HttpSettings extends ServerResources {
  readonly server: RpcServer;
  readonly prefix: string;
  readonly maxBodyBytes: number;
  readonly challenge: string;
  readonly calls: CallLimit;
}

/** A call that comes as a `Request`, and is answered with a `Response`. */
export abstract class FetchCall extends IncomingCall {
  readonly from = 'http';
  readonly remoteAddress: string | undefined;
  readonly frameworkRequest: unknown;
  protected readonly request: Request;
  protected readonly settings: HttpSettings;
  protected readonly limits: MessageLimits;
  /** The body of a streamed response. */
  protected output: BodyWriter | undefined;
  /** The HTTP methods that this path allows. */
  protected abstract allowedMethods: readonly string[];
  readonly #response = Promise.withResolvers<Response>();
  #unwatch: Cancel | undefined;
  #releaseSlot: Cancel | undefined;

  constructor(request: Request, settings: HttpSettings, frameworkRequest?: unknown) {
    // Pass no connection, because a `Request` does not expose one. Memory is then charged to the call itself.
    super(settings.server, settings);
    const incoming = nodeRequestOf(request);
    const socket = incoming?.socket ?? (frameworkRequest as HonoContext | undefined)?.env?.incoming?.socket;
    this.remoteAddress = socket && remoteAddressOf(socket); // a closed socket no longer has an address
    this.frameworkRequest = frameworkRequest ?? incoming ?? request;
    this.request = request;
    this.settings = settings;
    this.limits = { maxBytes: settings.maxBodyBytes, remedy: TOO_LARGE_REMEDY, quota: this.quota };
  }

  /** Runs the call, and resolves as soon as its response begins. */
  run(): Promise<Response> {
    if (!this.isEnded)
      void this.answer()
        .catch(this.#response.reject)
        .then(() => this.#releaseSlot?.());
    return this.#response.promise;
  }

  /**
   * Counts the call towards `maxCalls` until its handler ends. Call this after choosing the codecs, so that an
   * `overloaded` error can be encoded, but before reading the body.
   */
  protected admit(): void {
    this.#releaseSlot = this.settings.calls.enter(this.kind !== 'none');
  }

  /** Expires the call after `timeoutMs`, or calls `onDisconnect` if the client disconnects. */
  protected watch(timeoutMs: number, onDisconnect: (reason: unknown) => void): void {
    const { clock } = this.server;
    const limit = { clock, timeoutMs, signal: this.request.signal, letsProcessExit: timeoutMs === Infinity };
    this.deadline = clock.now() + timeoutMs;
    this.#unwatch = watchTimeout(limit, () => this.expire(timeoutMs), onDisconnect);
  }

  /**
   * Ends the call with an error. An unexpected error, which points to a bug in the application rather than the client,
   * also goes to `onError`.
   */
  protected override refuse(error: unknown): void {
    const isDisconnected = this.request.signal.aborted;
    if (!isQuorateError(error) && !isDisconnected && meaningOf(error).kind === 'other') this.settings.report(error);
    super.refuse(isDisconnected ? cancelledError() : error);
  }

  /**
   * Sends a complete response. It sets `Content-Length`, because nginx proxies over HTTP/1.0, where a truncated body
   * would otherwise look complete.
   */
  protected respond(status: number, bytes: Uint8Array, type: string, fields: HeaderList = []): void {
    const isLarge = status === 200 && bytes.length > MAX_WHOLE_BYTES;
    const headers: HeaderList = [['content-type', type], ['content-length', String(bytes.length)], ...fields];
    this.#begin(status, headers, isLarge ? this.#open() : (bytes as BodyInit));
    if (isLarge) void this.writeLarge(new Uint8Array(bytes)); // copied, because a codec may reuse its buffer
    this.finish();
  }

  /** Sends an error response. The headers that describe the error override the handler's headers of the same name. */
  protected respondError(
    error: QuorateError,
    status: number,
    bytes: Uint8Array,
    type: string,
    handlerHeaders?: HeaderList,
  ): void {
    const headers = new Headers(handlerHeaders);
    const retryAfterMs = retryAfterOf(error);
    headers.set(ERROR_FIELD, formatErrorField(error));
    if (retryAfterMs !== undefined) headers.set('retry-after', String(Math.ceil(retryAfterMs / 1000)));
    if (status === 401) headers.set('www-authenticate', this.settings.challenge);
    if (status === 405) headers.set('allow', this.allowedMethods.join(', '));
    this.respond(status, bytes, type, [...headers]);
  }

  /** Responds with a body that stays open until `finish`. */
  protected respondStream(type: string, fields: HeaderList = []): void {
    const headers = [...Object.entries({ 'content-type': type, ...UNBUFFERED }), ...fields];
    this.#begin(200, headers, this.#open());
    this.sentHeaders = { ...this.answerMetadata.headers };
  }

  #begin(status: number, headers: HeaderList, body: BodyInit): void {
    for (const cookie of this.cookies ?? []) headers.push(['set-cookie', cookie]);
    this.#response.resolve(new Response(body, { status, headers }));
  }

  #open(): BodyInit {
    this.output = new BodyWriter(this.server.clock, () => this.end(cancelledError()));
    return this.output.body;
  }

  /** Ends the response, after the message that is being written. */
  protected finish(lastChunk?: Uint8Array): void {
    this.#unwatch?.();
    if (this.writing === undefined) return this.output?.end(lastChunk);
    const unwatch = onAbort(this.request.signal, () => this.end(cancelledError()));
    void this.writing.then(() => this.output!.end(lastChunk)).finally(unwatch);
  }

  protected get isOpen(): boolean {
    return !this.output!.isEnded;
  }

  protected frame(bytes: Uint8Array): Uint8Array {
    return bytes;
  }

  protected writeSmall(bytes: Uint8Array): Promise<void> {
    return this.output!.write(this.frame(bytes));
  }

  protected writeChunk(chunk: Uint8Array): Promise<void> {
    return this.output!.write(chunk);
  }

  protected reset(reason: Error): void {
    this.output!.reset(reason);
  }
}
