/**
 * Forwards the body of a client's request to the upstream server, and the server's response to the client. The base
 * class `ProxiedRequest` picks servers and retries. It provides `call`, the current request to the upstream server, and
 * `host`, the state that the whole reverse proxy shares.
 */
import { STATUS_CODES, type IncomingMessage, type InformationEvent, type ServerResponse } from 'node:http';
import type { RequestResult } from '../../../balancer/balancer.ts';
import { ABORTED, FAILED } from '../../../balancer/layers/attempts.ts';
import type { Cancel } from '../../../core/clock.ts';
import { QuorateError } from '../../../core/errors.ts';
import { ERROR_FIELD, isFailure } from '../failed-calls.ts';
import type { ServerLease } from '../server.ts';
import type { ProxyFailure } from './error-page.ts';
import { trailersOf, type HeaderFields } from './fields.ts';
import { abortResponse, hasDisconnected, http2StreamOf, onResponseClosed } from './outgoing.ts';
import { ProxiedRequest } from './proxied-request.ts';
import type { ProxyHost } from './proxy-host.ts';
import { maxForwardsOf, bodyFramingOf } from './request.ts';
import { awaitsContinue, writeHead, writeInformation, type ResponseHead } from './response-head.ts';
import { NO_BYTES, type UpstreamCall } from './upstream-call.ts';

/** Bodies up to this size are sent as a string in the same write as the headers, which is cheaper than two writes. */
const SMALL_BODY_BYTES = 4096;

/**
 * How long to wait for the server's `100 Continue` before sending one to the client anyway. Some servers never send it.
 */
const CONTINUE_MS = 1000;

const BODY_ALREADY_READ =
  'the body of the request was read already; call the proxy before any body parser, such as express.json()';

/** Proxies one ordinary HTTP request and its response. */
export class Exchange extends ProxiedRequest {
  readonly #response: ServerResponse;
  #awaitsContinue = false;
  #cancelContinue: Cancel | undefined;

  constructor(request: IncomingMessage, response: ServerResponse, host: ProxyHost) {
    super(request, host);
    this.#response = response;
    onResponseClosed(response, () => this.#onResponseClosed());
  }

  #onResponseClosed(): void {
    this.isOrphaned = this.host.ignoreClientAbort && this.call?.outgoing.writableEnded === true && !this.isAnswered;
    if (!this.isOrphaned) this.abandon(ABORTED);
  }

  protected get isAnswered(): boolean {
    return this.#response.headersSent;
  }

  protected get isClientSlow(): boolean {
    return this.call!.isPaused || (this.call!.awaitsRequestBody && !this.#awaitsContinue);
  }

  protected prepare(): void {
    const { request } = this;
    const response = this.#response;
    if (hasDisconnected(response)) return this.end(ABORTED);
    this.body = bodyFramingOf(request);
    // With `Max-Forwards: 0`, the proxy must answer the request itself.
    if (maxForwardsOf(request) === 0) {
      this.end(ABORTED);
      response.writeHead(this.method === 'OPTIONS' ? 200 : 501, { 'Content-Length': 0 }).end();
    } else if (this.body) {
      if (request.readableDidRead || request.readableEnded || request.readableEncoding !== null)
        throw new QuorateError('invalid-option', BODY_ALREADY_READ);
      request.pause(); // hold the body until a server is connected, even if the application has a `data` listener
      request.on('data', (data: Buffer) => this.#onBodyData(data)).on('end', () => this.#onBodyEnd());
      this.#awaitsContinue = awaitsContinue(response);
      if (this.#awaitsContinue) this.hopFields = ['expect', '100-continue'];
    }
  }

  protected override send(lease: ServerLease): void {
    this.#cancelContinue?.();
    if (this.body) this.request.pause();
    super.send(lease);
  }

  /** Starts reading the body only once connected, so that a failed connection can be retried on another server. */
  onReady({ outgoing }: UpstreamCall): void {
    if (!this.body) return void outgoing.end();
    if (this.request.readableEnded) return this.#onBodyEnd(); // the body was empty
    this.request.resume();
    outgoing.on('drain', () => this.call?.outgoing === outgoing && this.request.resume()).write(NO_BYTES);
    if (this.#awaitsContinue)
      this.#cancelContinue = this.host.pool.clock.after(CONTINUE_MS, () => this.#sendContinue());
  }

  #sendContinue(): void {
    if (this.#awaitsContinue && !this.isAnswered) this.#response.writeContinue();
    this.#awaitsContinue = false;
  }

  #onBodyData(data: Buffer): void {
    if (this.call === undefined) return; // the response finished early, so discard the rest of the request
    this.hasConsumedBody = true;
    if (this.isAnswered) this.onProgress();
    else this.awaitAnswer(this.host.pool.timeoutMs);
    if (!this.call.outgoing.write(data)) this.request.pause();
  }

  #onBodyEnd(): void {
    const { call, request } = this;
    if (call?.isSent !== true) return;
    if (request.rawTrailers.length > 0) call.outgoing.addTrailers(trailersOf(request.rawTrailers));
    call.outgoing.end();
  }

  onInformation(information: InformationEvent): void {
    if (information.statusCode === 100) this.#sendContinue();
    else writeInformation(this.#response, information);
  }

  onAnswer(head: ResponseHead, upstreamResponse: IncomingMessage): void {
    const response = this.#response;
    if (this.isOrphaned)
      return this.abandon(
        isFailure(head.status, upstreamResponse.headers[ERROR_FIELD] as string | undefined) ? FAILED : ABORTED,
      );
    if (this.retryIfNeeded(head)) return;
    if (head.length === undefined) this.lease!.markAsStream();
    if (this.host.isClosing) response.shouldKeepAlive = false;
    try {
      writeHead(response, head, this.changeFields(head, upstreamResponse));
    } catch (error) {
      return this.fail(ABORTED, error, { status: 502, error });
    }
    this.call!.pipeBody(response);
  }

  onEnd(lastChunk: Buffer | null, trailers: HeaderFields): void {
    const response = this.#response;
    this.end(this.result);
    if (trailers.length > 0) response.addTrailers(trailersOf(trailers));
    if (lastChunk === null) response.end();
    else if (lastChunk.length <= SMALL_BODY_BYTES) response.end(lastChunk.toString('latin1'), 'latin1');
    else response.end(lastChunk);
  }

  protected refuse(failure: ProxyFailure): void {
    const response = this.#response;
    const { status } = failure;
    const { headers, body } = this.host.pageFor(failure, this.request);
    // Close after a malformed request, because the start of the next request is unknown.
    if (status === 400 || this.host.isClosing) response.shouldKeepAlive = false;
    if (http2StreamOf(response) === undefined) response.statusMessage = STATUS_CODES[status]!;
    response.writeHead(status, headers).end(body);
    this.host.reportRefusal(failure, this.request);
  }

  protected abortClient(error: unknown): void {
    abortResponse(this.#response, error);
  }

  protected override end(result: RequestResult): void {
    if (this.isEnded) return;
    super.end(result);
    this.#cancelContinue?.();
    this.releaseClient();
  }

  /** Leaves the client's connection to the HTTP server. */
  protected releaseClient(): void {
    this.host.untrack(this);
    this.request.resume(); // discard the rest of the request body
  }
}
