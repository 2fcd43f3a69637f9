import { constants, type IncomingHttpHeaders, type OutgoingHttpHeaders, type ServerHttp2Stream } from 'node:http2';
import { isNativePromise } from '../../../core/realms.ts';
import { SMALL_BYTES } from '../budget.ts';
import { PROTOBUF_TYPE, unsupportedTypeError, type MethodCodecs } from '../codecs.ts';
import { streamsInput } from '../contract.ts';
import { cancelledError, toPublicError } from '../errors.ts';
import { checkedFields, metadataOf, validOrEmpty, withMetadata } from '../header-metadata.ts';
import { CALL_ENDED_ERROR, IncomingCall, type ServerResources } from '../incoming-call.ts';
import { checkEncoding, readSingleMessage } from '../message-reader.ts';
import type { Metadata } from '../metadata.ts';
import { standardCodecsOf, type Route } from '../routes.ts';
import type { RpcServer } from '../server.ts';
import { statusOf } from '../status.ts';
import { codecTypeOf, grpcTypeOf, MAX_DETAIL_BYTES, statusFields } from './fields.ts';
import { ENCODINGS, frameMessage, IncomingMessages, writeMessage } from './messages.ts';

/** The settings and functions that all calls of a gRPC server share. */
export interface CallSettings extends ServerResources {
  readonly maxMessageBytes: number;
  readonly compresses: boolean;
}

const REMEDY = 'send smaller messages, or raise maxMessageBytes of the server';

/** One incoming gRPC call on an HTTP/2 stream, from its headers to its trailers. */
export class GrpcCall extends IncomingCall {
  readonly from: string;
  remoteAddress: string | undefined;
  readonly #stream: ServerHttp2Stream;
  readonly #requestHeaders: IncomingHttpHeaders;
  readonly #compresses: boolean;
  #isDisconnected = false;

  constructor(
    stream: ServerHttp2Stream,
    fields: IncomingHttpHeaders,
    from: string,
    server: RpcServer,
    settings: CallSettings,
  ) {
    super(server, settings, stream.session ?? stream);
    this.from = from;
    this.path = fields[':path']?.slice(1) ?? '';
    this.type = fields['content-type']!;
    this.#stream = stream;
    this.#requestHeaders = fields;
    this.#compresses = settings.compresses && /\bgzip\b/.test(String(fields['grpc-accept-encoding']));
    const limits = { maxBytes: settings.maxMessageBytes, remedy: REMEDY, quota: this.quota };
    this.input = new IncomingMessages(stream, fields['grpc-encoding'], limits);
    stream.on('aborted', () => this.onDisconnect()); // fires before the input's `end` event
  }

  /** The request metadata. It is built on demand, because many handlers never read it. */
  get metadata(): Metadata {
    return Object.assign(metadataOf(this.#requestHeaders), {
      host: this.#requestHeaders[':authority'] ?? this.#requestHeaders.host ?? '',
    });
  }

  /**
   * Whether the caller is a third-party gRPC client rather than `grpcClient`. Users can override the user agent of
   * `grpcClient`, so it is also recognised by its exact `grpc-accept-encoding` value. The .NET client may send the same
   * value, so that client is recognised by its own user agent.
   */
  get isForeign(): boolean {
    const { 'user-agent': agent = '', 'grpc-accept-encoding': encodings } = this.#requestHeaders;
    return !agent.includes('grpc-node-quorate') && (encodings !== ENCODINGS || agent.includes('grpc-dotnet'));
  }

  protected read(): Promise<Uint8Array> | null {
    const route = this.server.route(this.path);
    this.kind = route.stream;
    this.codecs = codecsOf(route, this.type);
    checkEncoding(this.#requestHeaders['grpc-encoding']?.toString());
    return streamsInput(this.kind) ? null : readSingleMessage(this.input!);
  }

  /**
   * Ends the call at its deadline. Also resets the stream if writes are blocked, because a client that has stopped
   * reading would not receive the status.
   */
  override expire(): void {
    const isStuck = this.#stream.writableLength > 0 || this.writing !== undefined;
    super.expire();
    if (isStuck) this.reset(new DOMException('the deadline has passed', 'AbortError'));
  }

  /** The stream was reset, or has closed. */
  onDisconnect(): void {
    if (this.isEnded && this.writing === undefined) return;
    this.#isDisconnected = true;
    this.end(cancelledError());
  }

  /**
   * Iterates over the request items. In a bidirectional call, any custom response headers are sent first, because the
   * client may wait for them before it sends.
   */
  override [Symbol.asyncIterator](): AsyncGenerator<unknown, void> {
    if (this.kind === 'both' && Object.keys(this.answerMetadata.headers).length > 0) this.sendHeaders();
    return super[Symbol.asyncIterator]();
  }

  sendHeaders(): void {
    if (!this.isEnded) this.#respond();
    this.sentHeaders ??= { ...this.answerMetadata.headers };
  }

  protected frame(bytes: Uint8Array): Uint8Array | Promise<Uint8Array> {
    return frameMessage(bytes, this.#compresses);
  }

  protected writeSmall(bytes: Uint8Array): Promise<void> {
    return writeMessage(this.#stream, bytes, this.#compresses);
  }

  protected writeChunk(chunk: Uint8Array): Promise<unknown> {
    return new Promise((resolve) => this.#stream.write(chunk, resolve));
  }

  protected reset(reason: Error): void {
    this.#stream.destroy(reason);
  }

  protected succeed(output: Uint8Array | undefined): void {
    const trailers = checkedFields({ 'grpc-status': '0' }, this.answerMetadata.trailers, this.server.warner);
    this.#respond();
    const isLarge = output !== undefined && output.length > SMALL_BYTES;
    this.#finish(trailers, isLarge ? this.writeLarge(output) : output && this.frame(output));
  }

  /** Sends the response headers, unless they were already sent. */
  #respond(metadata = this.answerMetadata.headers): void {
    if (this.#stream.headersSent || !this.isOpen) return;
    const headers: OutgoingHttpHeaders = checkedFields(this.#responseHeaders(), metadata, this.server.warner);
    if (this.cookies !== undefined) headers['set-cookie'] = [headers['set-cookie'] ?? [], this.cookies].flat();
    this.#stream.respond(headers, WITH_TRAILERS);
  }

  #responseHeaders(): OutgoingHttpHeaders {
    const head = { ':status': 200, 'content-type': this.type, 'grpc-accept-encoding': ENCODINGS };
    return this.#compresses ? { ...head, 'grpc-encoding': 'gzip' } : head;
  }

  protected sendError(error: unknown): void {
    if (this.#isDisconnected) return;
    const [headers, customTrailers] = [this.answerMetadata.headers, this.answerMetadata.trailers].map(validOrEmpty);
    const publicError = toPublicError(error);
    const status = statusOf(publicError, this.path, MAX_DETAIL_BYTES);
    const trailers = withMetadata(statusFields(status), customTrailers!, this.server.warner);
    if (Object.keys(headers!).length > 0 || this.cookies !== undefined) this.#respond(headers);
    if (this.#stream.headersSent) return this.#finish(trailers, this.writing);
    if (this.isOpen) this.#stream.respond({ ...this.#responseHeaders(), ...trailers }, { endStream: true });
    this.#stopInput();
  }

  #finish(
    trailers: Record<string, string>,
    lastFrame: Uint8Array | Promise<Uint8Array> | Promise<void> | undefined,
  ): void {
    const stream = this.#stream;
    if (isNativePromise(lastFrame)) {
      lastFrame
        .then((frame) => this.#finish(trailers, frame ?? undefined))
        .catch((error: Error) => stream.destroy(error));
      return;
    }
    if (!this.isOpen) return;
    stream.once('wantTrailers', () => {
      stream.sendTrailers(trailers);
      if (!stream.readableEnded) this.#stopInput();
    });
    stream.end(lastFrame);
  }

  /** Tells a client that is still sending to stop, after the status has been queued. */
  #stopInput(): void {
    this.input!.fail(CALL_ENDED_ERROR);
    setImmediate(() => this.#stream.close(constants.NGHTTP2_NO_ERROR));
  }

  protected get isOpen(): boolean {
    return !this.#stream.closed && !this.#stream.destroyed;
  }
}

/**
 * Options for `stream.respond`. `endStream` is explicit because Node.js is slow to add it to its copy of the options.
 * gRPC needs no `Date` header.
 */
const WITH_TRAILERS = { waitForTrailers: true, endStream: false, sendDate: false };

/** Returns a method's codecs for the request's content type. @throws RequestError with code `unsupported-type` */
function codecsOf(route: Route, contentType: string): MethodCodecs {
  const type = codecTypeOf(contentType)!;
  const codecs = standardCodecsOf(route, type);
  if (codecs !== undefined) return codecs;
  const error = unsupportedTypeError(contentType, [...route.codecs.keys()].map(grpcTypeOf));
  if (type === PROTOBUF_TYPE) error.message += ', or give the server a .proto file for this method';
  throw error;
}
