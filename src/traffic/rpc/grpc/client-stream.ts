import { AsyncResource } from 'node:async_hooks';
import { constants, type ClientHttp2Session, type ClientHttp2Stream, type IncomingHttpHeaders } from 'node:http2';
import { callListeners } from '../../../core/call-listener.ts';
import type { Cancel } from '../../../core/clock.ts';
import { QuorateError, TimeoutError } from '../../../core/errors.ts';
import { withUnknownOutcome } from '../../../core/outcome.ts';
import { isNativePromise } from '../../../core/realms.ts';
import { systemClock } from '../../../core/system.ts';
import { holdProcess, onAbort } from '../../../core/waiting/index.ts';
import { RequestError } from '../../../host/requests/request.ts';
import { MIN_TIMEOUT_MS, type Attempt } from '../attempts.ts';
import { decodeOutput, type MethodCodecs } from '../codecs.ts';
import { metadataOf } from '../header-metadata.ts';
import type { OpenCalls } from '../open-calls.ts';
import { errorOfStatus, type GrpcStatus } from '../status.ts';
import type { GrpcSettings } from './client-options.ts';
import type { Connection } from './connection.ts';
import { formatTimeout, parseStatus } from './fields.ts';
import { frameMessage, IncomingMessages, writeMessage } from './messages.ts';
import { OutgoingItems } from './outgoing-items.ts';
import { errorOfEnd, errorOfHead, refusalOf } from './stream-errors.ts';

/** The path, content type and codecs used to call a method. */
export interface GrpcTarget {
  /** `service/method`, as the server knows it. */
  readonly path: string;
  readonly contentType: string;
  readonly codecs: MethodCodecs;
}

/** The request that a {@link ClientStream} sends. */
export interface GrpcRequest {
  readonly attempt: Attempt;
  readonly target: GrpcTarget;
  /** All request headers except `grpc-timeout`. */
  readonly fields: Record<string, string>;
  readonly body: Uint8Array | OutgoingItems;
  readonly connection: Connection;
}

const REMEDY = 'request less data, or raise maxMessageBytes of the client';

/**
 * One attempt of a call on an HTTP/2 stream, from waiting for a connection to receiving the status. Setting
 * `call.isTaken` commits a streaming call to this server, so that it is not retried.
 */
export class ClientStream {
  readonly deadline: number;
  readonly #request: GrpcRequest;
  readonly #settings: GrpcSettings;
  readonly #openStreams: OpenCalls<ClientStream>;
  /** The process is kept alive through the system clock, even with a custom clock, because the sockets are real. */
  readonly #releaseProcessHold = holdProcess(systemClock);
  readonly #output = Promise.withResolvers<unknown>();
  /**
   * The caller's async context (`AsyncLocalStorage`), restored when its input iterator or `onMetadata` is called. They
   * would otherwise run in the context of whichever call opened the connection.
   */
  readonly #asyncContext: AsyncResource | undefined;
  readonly #unwatch: Cancel | undefined;
  #stream: ClientHttp2Stream | undefined;
  /**
   * Resets a stream whose request is incomplete. `close` would end the request first, and the server would treat it as
   * complete.
   */
  #resetController: AbortController | undefined;
  #responseHeaders: IncomingHttpHeaders | undefined;
  #messages: IncomingMessages | undefined;
  #isEnded = false;
  #failure: { readonly reason: unknown } | undefined;
  /** The error with which Node.js destroyed the stream. */
  #streamError: unknown;

  constructor(request: GrpcRequest, settings: GrpcSettings, open: OpenCalls<ClientStream>) {
    const { leftMs: remainingMs, signal, call } = request.attempt;
    this.#request = request;
    this.#settings = settings;
    this.#openStreams = open;
    this.deadline = open.clock.now() + remainingMs;
    if (call.onMetadata !== undefined || request.body instanceof OutgoingItems)
      this.#asyncContext = new AsyncResource('GrpcCall');
    this.#unwatch = signal && onAbort(signal, () => this.#cancel(signal.reason));
  }

  /** Resolves with the output, or after the last item has arrived. */
  get output(): Promise<unknown> {
    return this.#output.promise;
  }

  /** Opens the stream once the connection has capacity, and returns the stream id. */
  start(session: ClientHttp2Session): number | undefined {
    const { fields, body } = this.#request;
    const { clock } = this.#openStreams;
    const timeout = formatTimeout(Math.max(MIN_TIMEOUT_MS, this.deadline - clock.now()));
    if (timeout !== undefined) fields['grpc-timeout'] = timeout;
    const payload = body instanceof OutgoingItems ? body : frameMessage(body, this.#settings.compresses);
    if (!(payload instanceof Uint8Array)) this.#resetController = new AbortController();
    try {
      this.#stream = session.request(fields, this.#resetController && { signal: this.#resetController.signal });
    } catch (cause) {
      this.#cancel(new QuorateError('unreachable', `cannot open a stream to ${this.#request.attempt.to}`, { cause }));
      return undefined;
    }
    const ended = (): void => this.#onEndWithoutTrailers();
    const stream = this.#stream
      .on('response', (head, flags) => this.#onHeaders(head, (flags & constants.NGHTTP2_FLAG_END_STREAM) !== 0))
      .on('trailers', (trailers: IncomingHttpHeaders) => this.#onTrailers(trailers))
      .on('error', (cause: unknown) => (this.#streamError = cause))
      .on('end', ended)
      .on('close', ended);
    if (payload instanceof Uint8Array) stream.end(payload);
    else
      this.#send(stream, payload).catch((error: unknown) => this.#isEnded || this.#cancel(withUnknownOutcome(error)));
    return stream.id;
  }

  /** Cancels the attempt. @param reason - has the outcome `failed`, which becomes `unknown` if the stream was opened */
  stop(reason: QuorateError): void {
    this.#cancel(this.#stream === undefined ? reason : withUnknownOutcome(reason));
  }

  /** Fails the attempt at its deadline. If the server has not responded at all, pings it to check the connection. */
  expire(): void {
    if (this.#stream !== undefined && this.#responseHeaders === undefined) this.#request.connection.probe();
    this.#cancel(this.#timeoutError());
  }

  #timeoutError(): QuorateError {
    const { attempt, target, connection } = this.#request;
    const [description, ms] = [`${target.path} on ${attempt.to}`, attempt.call.timeoutMs];
    if (this.#stream !== undefined) return new TimeoutError(description, ms);
    const reason = connection.isReady
      ? 'the server was at its limit of concurrent streams'
      : 'there was no connection yet';
    return new TimeoutError(description, ms, { outcome: 'failed', cause: new Error(reason) });
  }

  async #send(stream: ClientHttp2Stream, body: OutgoingItems | Promise<Uint8Array>): Promise<void> {
    if (isNativePromise(body)) {
      const frame = await body;
      if (!this.#isEnded) stream.end(frame);
      return;
    }
    for (let index = 0; !this.#isEnded; index++) {
      const bytes = await this.#asyncContext!.runInAsyncScope(() => body.at(index));
      if (this.#isEnded) return;
      if (bytes === undefined) return void stream.end();
      await writeMessage(stream, bytes, this.#settings.compresses);
    }
  }

  #onHeaders(head: IncomingHttpHeaders, isLast: boolean): void {
    if (this.#isEnded) return;
    const { attempt, target, connection } = this.#request;
    const [status, headerError] = [parseStatus(head), errorOfHead(head, target.contentType, attempt.to)];
    this.#responseHeaders = head;
    connection.markAnswered();
    if (status !== undefined && status.code !== 0 && (isLast || headerError !== undefined))
      return this.#onStatus(status, head);
    if (headerError !== undefined) return this.#end(headerError);
    const limits = { maxBytes: this.#settings.maxMessageBytes, remedy: REMEDY };
    const messages = (this.#messages = new IncomingMessages(this.#stream!, head['grpc-encoding'], limits));
    const { call } = attempt;
    if (call.reader !== undefined) call.reader.onItems(this.#items(messages));
    else
      this.#readSingleOutput(messages).then(this.#output.resolve, (error: unknown) =>
        this.#cancel(withUnknownOutcome(error)),
      );
    if (call.stream !== 'none') call.isTaken = true;
    if (isLast && status !== undefined) this.#onStatus(status, head);
    else if (call.stream !== 'none') this.#emitMetadata(head, 'headers');
  }

  #onTrailers(trailers: IncomingHttpHeaders): void {
    if (this.#isEnded) return;
    const status = parseStatus(trailers);
    if (status === undefined) this.#end(errorOfEnd(this.#stream!, this.#request.connection, undefined));
    else this.#onStatus(status, trailers);
  }

  /**
   * Handles a stream that ended without trailers. A `grpc-status` in the response headers is accepted only if no data
   * followed it; otherwise the call fails.
   */
  #onEndWithoutTrailers(): void {
    if (this.#isEnded) return;
    const [stream, head, { connection }] = [this.#stream!, this.#responseHeaders, this.#request];
    const isEmpty = head !== undefined && stream.readableEnded && !stream.readableDidRead && !stream.rstCode;
    const status = isEmpty && !connection.isLost ? parseStatus(head) : undefined;
    if (status !== undefined) return this.#onStatus(status, head!);
    const refusal = head === undefined ? refusalOf(stream, connection) : undefined;
    const isLate = this.#openStreams.clock.now() >= this.deadline; // servers reset the stream at the deadline
    this.#end(refusal ?? (isLate ? this.#timeoutError() : errorOfEnd(stream, connection, this.#streamError)));
  }

  /**
   * Handles the final status. A unary call's headers are emitted only now, so that hedged attempts do not interleave
   * their metadata.
   */
  #onStatus(status: GrpcStatus, fields: IncomingHttpHeaders): void {
    const { attempt, target } = this.#request;
    if (attempt.call.stream === 'none' && fields !== this.#responseHeaders)
      this.#emitMetadata(this.#responseHeaders!, 'headers');
    this.#emitMetadata(fields, 'trailers');
    this.#end(status.code === 0 ? undefined : errorOfStatus(status, target.path), true);
  }

  #emitMetadata(fields: IncomingHttpHeaders, part: 'headers' | 'trailers'): void {
    const { onMetadata } = this.#request.attempt.call;
    if (onMetadata !== undefined)
      this.#asyncContext!.runInAsyncScope(() => callListeners(() => onMetadata(metadataOf(fields), part)));
  }

  /**
   * Reads the only message of a non-streaming response. It need not check the gRPC status: `#end` rejects the output
   * for an error status before this method sees the end of the messages.
   */
  async #readSingleOutput(messages: IncomingMessages): Promise<unknown> {
    const { target, attempt } = this.#request;
    const bytes = await messages.next();
    if (bytes !== undefined && (await messages.next()) === undefined) return decodeOutput(target.codecs.output, bytes);
    if (this.#failure !== undefined) throw this.#failure.reason;
    const problem = `${attempt.to} answered ${target.path} with ${bytes === undefined ? 'no message' : 'several messages'}`;
    throw new RequestError('not-supported', `${problem} instead of one; compare the contracts of both sides`);
  }

  /** Yields the response items. Items received before a server error are yielded before that error is thrown. */
  async *#items(messages: IncomingMessages): AsyncGenerator<unknown, void> {
    const { output } = this.#request.target.codecs;
    try {
      for (let bytes; (bytes = await messages.next()) !== undefined;) yield decodeOutput(output, bytes);
    } catch (error) {
      this.#cancel(withUnknownOutcome(error));
    }
    if (this.#failure !== undefined) throw this.#failure.reason;
  }

  /** Finishes the attempt after the server has ended the call or the connection was lost. */
  #end(error: QuorateError | undefined, hasStatus = false): void {
    this.#messages?.end();
    if (error !== undefined) this.#fail(error);
    else if (this.#request.attempt.call.reader !== undefined) this.#output.resolve(undefined);
    this.#release(hasStatus);
  }

  /** Cancels the call locally, and discards unread messages. */
  #cancel(reason: unknown): void {
    this.#fail(reason);
    this.#messages?.fail(reason);
    this.#release(false);
  }

  #fail(reason: unknown): void {
    this.#failure ??= { reason };
    this.#output.reject(reason);
  }

  /**
   * Cleans up after the attempt. The stream is reset only if a side has not finished it, because servers close a
   * connection on which they see too many resets.
   */
  #release(hasStatus: boolean): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#unwatch?.();
    const stream = this.#stream;
    if (hasStatus && stream!.writableFinished) stream!.resume();
    else if (stream !== undefined) setImmediate(() => this.#resetStream(stream));
    this.#releaseProcessHold();
    this.#openStreams.delete(this);
    this.#request.connection.remove(this);
  }

  /**
   * Sends RST_STREAM. Must not be called from a stream event listener: those run inside nghttp2, where a reset corrupts
   * memory.
   */
  #resetStream(stream: ClientHttp2Stream): void {
    if (!stream.closed) this.#request.connection.countReset();
    if (this.#resetController !== undefined) return this.#resetController.abort();
    stream.close(constants.NGHTTP2_CANCEL);
    stream.destroy();
  }
}
