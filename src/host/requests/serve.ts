/**
 * Serves incoming requests. A request is identified by its sender, its `id`, and `run`: a random incarnation id that
 * changes when the sender restarts.
 */
import { isPromise } from '../../core/callback-results.ts';
import { sharedSymbol } from '../../core/copies.ts';
import { meaningOf } from '../../core/error-meaning.ts';
import { isQuorateError, QuorateError } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import { afterUserCode, outcomeFields } from '../../core/outcome.ts';
import { retryAfterOf } from '../../core/reason.ts';
import type { Report } from '../../core/report.ts';
import type { DropReason } from '../../core/transport.ts';
import type { Envelope, ErrorEnvelope, RequestEnvelope } from './request-envelope.ts';
import { ServedRequests, type Requester } from './served-requests.ts';
import { trace, traced, type TracedService } from './traced.ts';

/** What a {@link RequestHandler} receives besides the body. */
export interface RequestContext {
  /** The node that sent the request. */
  readonly from: NodeId;
  /** Identifies the requester's incarnation. It changes each time the requester opens the channel. */
  readonly run: number;
  /** The number of the request within the requester's run. A duplicate has the same number. */
  readonly id: number;
  /**
   * A signal that aborts when the answer is no longer needed: the requester stopped waiting or disconnected, or this
   * side is closing.
   */
  readonly signal: AbortSignal;
}

/**
 * Answers a request by returning a value or by throwing. A thrown {@link QuorateError} reaches the requester with its
 * code and message, and with `details` and `retryAfterMs` if set. Any other error arrives as code `internal`, without
 * its message.
 *
 * A `RequestError` or `FinalError` that the handler creates keeps its outcome. Any other error arrives with the outcome
 * `unknown`, because the handler's earlier steps may have had an effect.
 *
 * The body is untrusted: validate it before use. A handler may see a request twice if the channel duplicates messages
 * or the requester retries.
 */
export type RequestHandler = (body: unknown, context: RequestContext) => unknown;

const OWN_HANDLER = /* @__PURE__ */ sharedSymbol('ownRequestHandler');

/** Marks a library handler that serves a user's `Requests`. Its errors already describe the whole request. */
export function markOwnHandler(handler: RequestHandler): RequestHandler {
  return Object.assign(handler, { [OWN_HANDLER]: true });
}

/** The length to which an error message is truncated if the error does not fit into a transport message. */
const MAX_MESSAGE_LENGTH = 200;

/** Options of {@link RequestServer}. */
export interface ServerOptions {
  /** The name of the channel. */
  readonly channel: string;
  readonly maxServing: number;
  readonly maxServingPerPeer: number;
  readonly onError: Report<[request: RequestContext]>;
  /** Sends an answer. Returns the reason if it was dropped immediately. */
  send(to: NodeId, envelope: Envelope): DropReason | null;
}

/**
 * The serving half of `openRequests`: runs the handler, at most `maxServing` at a time and `maxServingPerPeer` for one
 * requester, and sends the result.
 */
export class RequestServer {
  /** Requests that were passed to a handler. */
  served = 0;
  /** Requests rejected because too many were being served. */
  overloaded = 0;
  /** Requests that arrived again while they were being served. */
  duplicates = 0;
  /** Answers that could not be sent. */
  repliesDropped = 0;
  /** `null` until a handler is set. */
  handler: RequestHandler | null;
  /** Whether handlers are a user's, whose steps are unknown, unless {@link markOwnHandler} has marked them. */
  runsUserCode = false;
  #options: ServerOptions;
  readonly #requests = new ServedRequests<IncomingRequest>();

  constructor(handler: RequestHandler | null, options: ServerOptions) {
    this.handler = handler;
    this.#options = options;
  }

  setLimits(maxServing: number, maxServingPerPeer: number): void {
    this.#options = { ...this.#options, maxServing, maxServingPerPeer };
  }

  get serving(): number {
    return this.#requests.size;
  }

  request(from: NodeId, { run, id, body, traceparent }: RequestEnvelope): void {
    const handler = this.handler && this.#withTracing(this.handler, traceparent);
    const { maxServing, maxServingPerPeer } = this.#options;
    const requester = this.#requests.requester(from);
    if (this.#requests.get(requester, run, id) !== undefined) {
      this.duplicates++;
    } else if (handler === null) {
      this.refuse(from, run, id, 'not-served', 'this node serves no requests on this channel');
    } else if (this.serving >= maxServing || requester.serving >= maxServingPerPeer) {
      this.overloaded++;
      const limit =
        this.serving >= maxServing ? `${maxServing} requests` : `${maxServingPerPeer} requests for one peer`;
      const message = `the node reached its limit of ${limit}; try again later`;
      this.refuse(from, run, id, 'overloaded', message);
    } else {
      const isUsers = this.runsUserCode && !(OWN_HANDLER in this.handler!);
      this.#begin(handler, body, new IncomingRequest(requester, run, id, isUsers));
    }
  }

  /** Wraps the handler in a trace if the `quorate:serve` channel has subscribers. */
  #withTracing(handler: RequestHandler, traceparent: string | undefined): RequestHandler {
    const { service } = traced;
    if (service?.hasSubscribers !== true) return handler;
    const { channel } = this.#options;
    return (body, context) => {
      const traceContext: TracedService = {
        channel,
        from: context.from,
        ...(traceparent !== undefined && { traceparent }),
      };
      return trace(service, traceContext, async () => handler(body, context));
    };
  }

  /** Aborts a request whose requester has stopped waiting. */
  cancel(from: NodeId, { run, id }: Envelope & { type: 'cancel' }): void {
    this.#requests.get(this.#requests.requester(from), run, id)?.abort();
  }

  /**
   * Replies before the handler returns; the handler's result is then ignored. If the reply cannot be sent, returns the
   * reason and leaves the request open.
   *
   * @throws whatever the codec throws
   */
  tryReply(context: RequestContext, value: unknown): DropReason | 'cancelled' | null {
    const request = context as IncomingRequest;
    const { from, run, id } = request;
    if (request.aborted) return 'cancelled';
    const reason = this.#options.send(from, { type: 'reply', run, id, body: value ?? null });
    if (reason === null) this.#requests.delete(request);
    return reason;
  }

  /** Aborts all requests of a peer that has disconnected. */
  abortPeer(peer: NodeId): void {
    for (const request of this.#requests.all(peer)) request.abort();
  }

  /**
   * Stops serving: aborts the signals of handlers that still run, and tells the requesters that no answer will come.
   */
  close(): void {
    for (const request of this.#requests.all()) {
      if (request.aborted) continue;
      request.abort();
      const { from, run, id } = request;
      const message = 'the node that served the request stopped before it answered';
      this.#send(from, { type: 'error', run, id, code: 'connection-lost', message, outcome: 'unknown' });
    }
  }

  /**
   * Replies synchronously if the handler is synchronous, so that requests that arrive together are answered together.
   * Replies only once, even if the handler returns a thenable that settles twice.
   */
  #begin(handler: RequestHandler, body: unknown, request: IncomingRequest): void {
    this.served++;
    this.#requests.add(request);
    try {
      const result = handler(body, request);
      if (!isPromise(result)) return this.#reply(request, result);
      result.then(
        (value) => this.#reply(request, value),
        (error: unknown) => this.#replyError(request, error),
      );
    } catch (error) {
      this.#replyError(request, error);
    }
  }

  #reply(request: IncomingRequest, value: unknown): void {
    if (!this.#requests.delete(request) || request.aborted) return;
    const { from, run, id } = request;
    try {
      const reason = this.#options.send(from, { type: 'reply', run, id, body: value ?? null });
      if (reason !== null) this.#send(from, replyDroppedEnvelope(reason, run, id));
    } catch (cause) {
      const message = 'the handler returned a value that the codec cannot encode; it must return plain data';
      const error = new QuorateError('internal', message, { cause, outcome: 'unknown' });
      this.#sendError(request, Object.assign(error, { details: { reason: 'not-encodable' } }));
    }
  }

  #replyError(request: IncomingRequest, error: unknown): void {
    if (this.#requests.delete(request)) this.#sendError(request, error);
  }

  #sendError(request: IncomingRequest, error: unknown): void {
    const { from, run, id } = request;
    const envelope = toErrorEnvelope(request.runsUserCode ? afterUserCode(error) : error, run, id);
    const isCancelled = request.aborted && meaningOf(error).kind === 'stopped'; // the handler honored its abort signal
    if (envelope.code === 'internal' && !isCancelled) this.#options.onError(error, request);
    // A rejection withholds the message of its cause, as `internal` does.
    const isOwnRejection = isQuorateError(error, 'command-rejected') && error.cause !== undefined;
    if (isOwnRejection) this.#options.onError(error.cause, request);
    if (request.aborted) return;
    try {
      const reason = this.#options.send(from, envelope);
      if (reason !== 'too-large') return this.#countDrop(reason);
    } catch {
      // The error's `details` cannot be encoded, so it is sent without them below.
    }
    const { details: _, ...rest } = envelope;
    this.#send(from, { ...rest, message: rest.message.slice(0, MAX_MESSAGE_LENGTH).toWellFormed() });
  }

  /** Answers that a request had no effect. */
  refuse(from: NodeId, run: number, id: number, code: string, message: string): void {
    this.#send(from, { type: 'error', run, id, code, message: message.toWellFormed(), outcome: 'failed' });
  }

  #send(to: NodeId, envelope: ErrorEnvelope): void {
    this.#countDrop(this.#options.send(to, envelope));
  }

  #countDrop(reason: DropReason | null): void {
    if (reason !== null) this.repliesDropped++;
  }
}

/** An incoming request that is being served. Also acts as the handler's context. */
class IncomingRequest implements RequestContext {
  readonly requester: Requester;
  readonly from: NodeId;
  readonly run: number;
  readonly id: number;
  readonly runsUserCode: boolean;
  next: this | undefined = undefined;
  aborted = false;
  #controller: AbortController | null = null;

  constructor(requester: Requester, run: number, id: number, runsUserCode: boolean) {
    this.requester = requester;
    this.from = requester.from;
    this.run = run;
    this.id = id;
    this.runsUserCode = runsUserCode;
  }

  /** Created lazily: most handlers never read the signal, and it costs more than the rest of the request. */
  get signal(): AbortSignal {
    if (this.#controller === null) {
      this.#controller = new AbortController();
      if (this.aborted) this.#controller.abort();
    }
    return this.#controller.signal;
  }

  abort(): void {
    this.aborted = true;
    this.#controller?.abort();
  }
}

/** The error sent in place of a reply that was dropped. Clients use `reason` to decide whether to retry. */
export function replyDroppedEnvelope(reason: DropReason, run: number, id: number): ErrorEnvelope {
  const why =
    reason === 'too-large'
      ? 'it is too large for a message (maxFrameBytes or maxMessageBytes of the transport)'
      : 'the send queue is full, or the answer is too large';
  const message = `the request was served, but its answer was not sent: ${why}`;
  return { type: 'error', run, id, code: 'reply-dropped', message, outcome: 'unknown', details: { reason } };
}

function toErrorEnvelope(error: unknown, run: number, id: number): ErrorEnvelope {
  if (!isQuorateError(error)) {
    const message =
      'the handler threw an error; its message is not sent, so see onError or the log of the serving node';
    return { type: 'error', run, id, code: 'internal', message, outcome: 'unknown' };
  }
  // A message may quote a string that was cut within a character, which the codec would refuse.
  const [code, message] = [error.code, error.message].map((text) => String(text).toWellFormed()) as [string, string];
  const details = (error as QuorateError & { readonly details?: unknown }).details;
  const retryAfterMs = retryAfterOf(error);
  const extras = { ...(details !== undefined && { details }), ...(retryAfterMs !== undefined && { retryAfterMs }) };
  return { type: 'error', run, id, code, message, ...outcomeFields(error), ...extras };
}
