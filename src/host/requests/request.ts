/**
 * Request-response calls on top of a transport channel, which itself only carries one-way messages. This file has the
 * public API and the requesting side; `RequestServer` is the serving side.
 */
import { isOwnTimeout, rejectWithCallerStack } from '../../core/caller-stack.ts';
import type { Cancel, Clock } from '../../core/clock.ts';
import { NumberMap } from '../../core/collections/number-map.ts';
import { sharedSymbol } from '../../core/copies.ts';
import { ClosedError, OverloadedError, QuorateError, TimeoutError } from '../../core/errors.ts';
import { checkNodeId, type NodeId } from '../../core/node-id.ts';
import { checkNumber, checkOptionKeys } from '../../core/options.ts';
import { isCount } from '../../core/parsing.ts';
import { type LogOptions, Reporter } from '../../core/report.ts';
import { systemRandom, systemClock } from '../../core/system.ts';
import { trySend, type Channel, type DropReason } from '../../core/transport.ts';
import { checkSignal, Deadlines, holdProcess, onAbort, Lifetime } from '../../core/waiting/index.ts';
import { checkCallOptions } from './call-options.ts';
import { LateRequests, type RequestHooks } from './late-requests.ts';
import { SelfConnection } from './loopback.ts';
import { notSentError } from './not-sent.ts';
import {
  addClusterId,
  parseEnvelope,
  type CalledCluster,
  type Envelope,
  type ServedCluster,
} from './request-envelope.ts';
import { errorOfEnvelope } from './request-error.ts';
import { RequestServer, type RequestContext, type RequestHandler } from './serve.ts';
import { trace, traced, type TracedRequest } from './traced.ts';

export { RequestError } from './request-error.ts';

/** Options of {@link openRequests}. */
export interface RequestsOptions extends LogOptions {
  /** The clock for request timeouts. @defaultValue `systemClock` */
  readonly clock?: Clock;
  /**
   * Answers requests from peers.
   *
   * @defaultValue none: requests fail at once with `not-served`, until {@link Requests.serve} sets a handler
   */
  readonly handler?: RequestHandler;
  /**
   * Called for each bug in a handler, such as throwing an error that is not a `QuorateError`. The requester gets the
   * code `internal`, without the error's message.
   *
   * @defaultValue none: the error goes to `log`
   */
  readonly onError?: ((error: unknown, request: RequestContext) => void) | undefined;
  /**
   * How long to wait for an answer, in milliseconds, unless the request says otherwise.
   *
   * @defaultValue 5000. That is longer than a leader election takes, and still short enough for a waiting user
   */
  readonly timeoutMs?: number;
  /**
   * How many outgoing requests may be pending.
   *
   * @defaultValue 4096. This limits the memory that requests to a stalled peer can use
   */
  readonly maxPending?: number;
  /** How many incoming requests may be served at a time. @defaultValue 4096, or `maxServingPerPeer` if that is more */
  readonly maxServing?: number;
  /**
   * How many requests of one peer may be served at a time.
   *
   * @defaultValue half of `maxServing`, rounded up, so that one peer that floods this node leaves capacity for the
   *   others
   */
  readonly maxServingPerPeer?: number;
  /**
   * Returns a uniform random number in [0, 1). Used for the id that distinguishes this node's requests from those that
   * it sent before a restart.
   *
   * @defaultValue `systemRandom`
   */
  readonly random?: () => number;
}

const KEYS = 'clock handler onError log timeoutMs maxPending maxServing maxServingPerPeer random';

/** Options of one request. */
export interface RequestOptions {
  /** Stops waiting for the answer. The request may still take effect. */
  readonly signal?: AbortSignal | undefined;
  /** How long to wait, in milliseconds. @defaultValue the `timeoutMs` given to `openRequests` */
  readonly timeoutMs?: number;
}

const NO_OPTIONS: RequestOptions = {};

/** The current load of a {@link Requests}, and its counters since it was opened. */
export interface RequestsStatus {
  /** Outgoing requests that wait for an answer. */
  readonly pending: number;
  /** Incoming requests being served. */
  readonly serving: number;
  /** Incoming requests that were passed to a handler. */
  readonly served: number;
  /** Incoming requests rejected because too many were being served. */
  readonly overloaded: number;
  /** Incoming requests that arrived again while being served. */
  readonly duplicates: number;
  /** Answers that could not be sent. */
  readonly repliesDropped: number;
  /** Answers that no request was waiting for: late, repeated, or for a request from before a restart. */
  readonly lateReplies: number;
  /** Messages that were not a valid request or answer. */
  readonly malformed: number;
}

/** Requests and answers over one channel, in both directions. Made by {@link openRequests}. */
export interface Requests extends AsyncDisposable {
  /**
   * Sends a request to a peer and waits for the answer, keeping the process alive meanwhile. There are three results:
   * the answer; an error with outcome `failed` if the request certainly had no effect; an error with outcome `unknown`
   * if it may have had one.
   *
   * A request to this node's own id goes to its own handler. It is encoded, limited, timed out and cancelled like any
   * other request.
   *
   * @throws With outcome `failed`: `unreachable` (the peer is not connected), `not-served` (the peer has no handler
   * yet), `too-large`, `overloaded` (`maxPending` requests are pending, the peer is serving too many, or the send queue
   * is full), `closed`
   * @throws With outcome `unknown`: `timeout`, `connection-lost`, `closed` (closed while the request waited),
   * `internal` (the handler failed), `reply-dropped` (the peer could not send its answer)
   * @throws RequestError with the code that the handler of the peer gave; {@link RequestHandler} describes its outcome
   * @throws `signal.reason` if the signal aborts. A request that was sent may still take effect
   */
  request(to: NodeId, body: unknown, options?: RequestOptions): Promise<unknown>;
  /**
   * Answers incoming requests with this handler from now on. Open the channel as soon as you have a transport, and call
   * `serve` once your node runs. Requests that arrive before `serve` fail at once with no effect, so callers can try
   * another node.
   */
  serve(handler: RequestHandler): void;
  /** Returns the current counters. */
  status(): RequestsStatus;
  /** Releases the channel and rejects pending requests with outcome `unknown`. Closing twice is harmless. */
  close(): Promise<void>;
}

/**
 * Adds requests and answers to any channel, and becomes the channel's listener. One process can both send and serve
 * requests on it; a client simply sets no handler. Requests are never retried: only the caller knows whether that is
 * safe.
 *
 * Costs one message each way, and one timer for all requests together.
 *
 * @throws InvalidOptionError
 * @throws QuorateError with code `channel-in-use`
 */
export function openRequests(channel: Channel, options: RequestsOptions = {}): Requests {
  checkOptionKeys('openRequests', options, KEYS);
  const requests = new ChannelRequests(channel, options);
  requests.expectUserHandlers();
  return requests;
}

/** Receives the result of a request. Neither method may throw. */
export interface Waiter {
  resolve(value: unknown): void;
  reject(reason: unknown): void;
  readonly hooks?: RequestHooks | undefined;
}

interface PendingRequest {
  readonly to: NodeId;
  readonly id: number;
  readonly timeoutMs: number;
  readonly deadline: number;
  readonly waiter: Waiter;
  readonly holdsProcess: boolean;
}

/**
 * The implementation behind {@link openRequests}. Each message carries `run`, the requester's random incarnation id, so
 * that replies from before a restart are ignored.
 */
export class ChannelRequests implements Requests {
  /** @internal */
  static get classId(): symbol {
    return sharedSymbol('ChannelRequests');
  }

  /** Listeners called when a peer connects. */
  readonly onPeerUp = new Set<(id: NodeId) => void>();
  /** Listeners called on close. */
  readonly onClose = new Set<() => void>();
  /**
   * `calledCluster` and `servedCluster` supply the cluster ids that messages carry. The clients and members of a
   * replicated log set them, so that no request is served by another cluster.
   */
  calledCluster: CalledCluster | null = null;
  servedCluster: ServedCluster | null = null;
  /** Whether `serveClients` answers on this channel, so that a route may also ask the member of this process. */
  servesLog = false;
  /**
   * This node's id. Messages to it go to this node's own handler. The first request reads it from the channel, unless
   * an owner that knows the transport has set it: a custom channel need not tell its id.
   */
  ownId: NodeId | undefined;
  /** The default timeout of a request, in milliseconds. */
  readonly timeoutMs: number;
  readonly #channel: Channel;
  readonly #clock: Clock;
  #maxPending: number;
  readonly #incarnation: number;
  readonly #server: RequestServer;
  readonly #stopListening: () => void;
  /** Outgoing requests that await an answer, by id. */
  readonly #pending = new NumberMap<PendingRequest>();
  readonly #late = new LateRequests();
  readonly #deadlines: Deadlines<PendingRequest>;
  readonly #reporter: Reporter<[RequestContext]>;
  /** How many pending requests keep the process alive. */
  #keepAliveCount = 0;
  #isInBackground = false;
  readonly #self: SelfConnection;
  #releaseProcess: Cancel = () => {};
  #lastId = 0;
  #lateReplies = 0;
  #malformed = 0;
  readonly #lifetime = new Lifetime('the channel for requests');

  constructor(channel: Channel, options: RequestsOptions) {
    const clock = options.clock ?? systemClock;
    const { handler = null, timeoutMs = 5000, maxPending = 4096, random = systemRandom } = options;
    const minServing = checkNumber('maxServingPerPeer', options.maxServingPerPeer ?? 1, { min: 1 });
    const maxServing = checkNumber('maxServing', options.maxServing ?? Math.max(4096, minServing), { min: 1 });
    const { maxServingPerPeer = Math.ceil(maxServing / 2) } = options;
    this.#channel = channel;
    this.#clock = clock;
    this.timeoutMs = checkNumber('timeoutMs', timeoutMs, { min: 1, integer: false });
    this.#maxPending = checkNumber('maxPending', maxPending, { min: 1 });
    this.#incarnation = Math.floor(random() * 2 ** 32) + Math.floor(random() * 2 ** 20) * 2 ** 32;
    this.#reporter = new Reporter(options);
    const logFields = ({ from }: RequestContext) => ({ channel: channel.name, from });
    this.#server = new RequestServer(handler, {
      channel: channel.name,
      maxServing,
      onError: this.#reporter.failures('a request handler failed', logFields),
      maxServingPerPeer,
      send: (to, envelope) => this.#send(to, addClusterId(envelope, this.servedCluster?.reportedId())),
    });
    this.#deadlines = new Deadlines({
      clock,
      count: () => this.#pending.size,
      isOpen: ({ id }) => this.#pending.get(id) !== undefined,
      expire: (pending) => this.#expire(pending),
    });
    this.#self = new SelfConnection(channel, clock, {
      receive: (message) => void (this.#lifetime.isClosed || this.#receive(this.ownId!, message)),
      isWaiting: () => this.#pending.values().some(({ to }) => to === this.ownId),
      lost: () => this.#onPeerChange(this.ownId!, false),
    });
    this.#stopListening = channel.listen({
      message: (from, message) => this.#receive(from, message),
      peer: (id, up) => this.#onPeerChange(id, up),
    });
  }

  /** Changes `maxPending`, for users that share a channel. @internal */
  limitPending(maxPending: number): void {
    this.#maxPending = maxPending;
  }

  /** Changes `maxServing`, of which one peer may use half. @internal */
  limitServing(maxServing: number): void {
    this.#server.setLimits(maxServing, Math.ceil(maxServing / 2));
  }

  /** See {@link RequestServer.runsUserCode}. @internal */
  expectUserHandlers(): void {
    this.#server.runsUserCode = true;
  }

  /** The clock for request timeouts. */
  get clock(): Clock {
    return this.#clock;
  }

  request(to: NodeId, body: unknown, options: RequestOptions = NO_OPTIONS, hooks?: RequestHooks): Promise<unknown> {
    if (options !== NO_OPTIONS) checkCallOptions('request', options, 'signal timeoutMs', this.#reporter);
    if (traced.request?.hasSubscribers !== true) return this.#request(to, body, options, hooks);
    const context: TracedRequest = { channel: this.#channel.name, to };
    return trace(traced.request, context, () => this.#request(to, body, options, hooks, context));
  }

  #request(
    to: NodeId,
    body: unknown,
    options: RequestOptions,
    hooks?: RequestHooks,
    context?: TracedRequest,
  ): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const fail = (reason: unknown): void =>
        isOwnTimeout(reason, options.signal) ? resolve(rejectWithCallerStack(reason)) : reject(reason);
      this.begin(to, body, options, { resolve, reject: fail, hooks }, context?.traceparent);
    });
  }

  /** Sends a request without allocating a promise or a trace span. @throws if the request could not be sent */
  begin(to: NodeId, body: unknown, options: RequestOptions, waiter: Waiter, traceparent?: string): void {
    const timeoutMs = checkNumber('timeoutMs', options.timeoutMs ?? this.timeoutMs, { min: 1, integer: false });
    const signal = checkSignal(options.signal);
    checkNodeId('to', to);
    this.#lifetime.requireOpen();
    if (this.#pending.size >= this.#maxPending) throw new OverloadedError('pending requests', this.#maxPending);
    const id = ++this.#lastId;
    const envelope = addClusterId(
      { type: 'request', run: this.#incarnation, id, body },
      this.calledCluster?.expectedId(to),
    );
    const message = traceparent === undefined ? envelope : { ...envelope, traceparent };
    this.ownId ??= this.#channel.localEnd?.()?.id;
    const reason = this.#send(to, message);
    if (reason !== null) throw notSentError(this.#channel, to, reason);
    const deadline = this.#clock.now() + timeoutMs;
    const pending: PendingRequest = { to, id, timeoutMs, deadline, waiter, holdsProcess: !this.#isInBackground };
    this.#add(signal === undefined ? pending : this.#watchSignal(pending, signal));
    waiter.hooks?.onSent?.(() => void (this.#pending.get(id) && this.#send(to, envelope)));
  }

  #send(to: NodeId, envelope: object): DropReason | null {
    if (this.#lifetime.isClosed) return 'closed';
    return to === this.ownId ? this.#self.send(envelope) : trySend(this.#channel, to, envelope);
  }

  /** Runs `action`. Requests that it makes synchronously do not keep the process alive. */
  inBackground<Result>(action: () => Result): Result {
    this.#isInBackground = true;
    try {
      return action();
    } finally {
      this.#isInBackground = false;
    }
  }

  /** See {@link RequestServer.tryReply}. */
  tryReply(context: RequestContext, value: unknown): DropReason | 'cancelled' | null {
    return this.#server.tryReply(context, value);
  }

  /** Cancels the pending requests that were made with these hooks. Unlike a signal, this costs a request nothing. */
  cancelAll(hooks: RequestHooks, reason: unknown): void {
    for (const pending of this.#pending.values(({ waiter }) => waiter.hooks === hooks)) {
      this.#cancel(pending);
      pending.waiter.reject(reason);
    }
  }

  serve(handler: RequestHandler): void {
    this.#server.handler = handler;
  }

  status(): RequestsStatus {
    const { serving, served, overloaded, duplicates, repliesDropped } = this.#server;
    const [lateReplies, malformed] = [this.#lateReplies, this.#malformed];
    const pending = this.#pending.size;
    return { pending, serving, served, overloaded, duplicates, repliesDropped, lateReplies, malformed };
  }

  async close(): Promise<void> {
    if (this.#lifetime.isClosed) return;
    this.#server.close();
    void this.#lifetime.close();
    this.#stopListening();
    this.#deadlines.close();
    for (const listener of this.onClose) listener();
    this.#rejectAll(this.#pending.values(), () => new ClosedError('the channel for requests', { outcome: 'unknown' }));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Cancels the request when the signal aborts, and removes the abort listener when the request settles. */
  #watchSignal(pending: PendingRequest, signal: AbortSignal): PendingRequest {
    const { waiter } = pending;
    const unwatch = onAbort(signal, () => {
      this.#cancel(pending);
      waiter.reject(signal.reason);
    });
    const settler = (end: 'resolve' | 'reject') => (outcome: unknown) => {
      unwatch();
      waiter[end](outcome);
    };
    return { ...pending, waiter: { resolve: settler('resolve'), reject: settler('reject'), hooks: waiter.hooks } };
  }

  #receive(from: NodeId, message: unknown): void {
    const envelope = parseEnvelope(message);
    if (envelope === null) return void this.#malformed++;
    const { $clusterId: clusterId } = message as { readonly $clusterId?: unknown };
    if (isCount(clusterId) && !this.#matchesCluster(from, envelope, clusterId)) return;
    switch (envelope.type) {
      case 'request':
        return this.#server.request(from, envelope);
      case 'cancel':
        return this.#server.cancel(from, envelope);
      case 'reply':
        if (envelope.run === this.#incarnation) this.#late.reply(from, envelope.id, envelope.body);
        return this.#take(from, envelope)?.waiter.resolve(envelope.body);
      case 'error':
        return this.#take(from, envelope)?.waiter.reject(errorOfEnvelope(envelope));
    }
  }

  /** Refuses a request for another cluster, and ignores a result from another cluster. */
  #matchesCluster(from: NodeId, { type, run, id }: Envelope, clusterId: number): boolean {
    if (type === 'request') {
      const refusal = this.servedCluster?.refusalReason(clusterId) ?? null;
      if (refusal !== null) this.#server.refuse(from, run, id, 'not-served', refusal);
      return refusal === null;
    }
    if (run === this.#incarnation) this.calledCluster?.onClusterId?.(from, clusterId);
    return type === 'error' || clusterId === (this.calledCluster?.expectedId(from) ?? clusterId);
  }

  #add(pending: PendingRequest): void {
    if (pending.holdsProcess && this.#keepAliveCount++ === 0) this.#releaseProcess = holdProcess(this.#clock);
    this.#pending.set(pending.id, pending);
    this.#deadlines.add(pending, pending.deadline);
  }

  /** Removes and returns the pending request that an answer belongs to. */
  #take(from: NodeId, { run, id }: Envelope): PendingRequest | undefined {
    const pending = run === this.#incarnation ? this.#remove(from, id) : undefined;
    if (pending === undefined) this.#lateReplies++;
    return pending;
  }

  #remove(to: NodeId, id: number): PendingRequest | undefined {
    const pending = this.#pending.get(id);
    if (pending?.to !== to) return undefined;
    this.#pending.delete(id);
    this.#deadlines.delete(pending);
    if (pending.holdsProcess && --this.#keepAliveCount === 0) this.#releaseProcess();
    return pending;
  }

  #onPeerChange(id: NodeId, up: boolean): void {
    if (up) return this.onPeerUp.forEach((listener) => listener(id));
    this.#server.abortPeer(id);
    this.#rejectAll(
      this.#pending.values().filter(({ to }) => to === id),
      () => new QuorateError('connection-lost', `${id} disconnected before it answered`, { outcome: 'unknown' }),
    );
  }

  #rejectAll(requests: readonly PendingRequest[], toReason: () => Error): void {
    for (const { to, id } of requests) this.#remove(to, id)?.waiter.reject(toReason());
  }

  #expire(pending: PendingRequest): void {
    this.#cancel(pending);
    pending.waiter.reject(new TimeoutError(`the request to ${pending.to}`, pending.timeoutMs));
  }

  /**
   * Stops waiting for the request, and sends the peer a cancellation. If the caller has a `trackLate` hook to wait for
   * a late reply, the request is passed to that hook instead of being cancelled.
   */
  #cancel({ to, id, waiter: { hooks } }: PendingRequest): void {
    this.#remove(to, id);
    const cancel = (): void => void this.#send(to, { type: 'cancel', run: this.#incarnation, id });
    if (hooks?.trackLate === undefined) cancel();
    else hooks.trackLate(this.#late.add(to, id, cancel));
  }
}
