import { callListeners } from '../../core/call-listener.ts';
import { isPromise } from '../../core/callback-results.ts';
import type { Clock } from '../../core/clock.ts';
import { sharedSymbol } from '../../core/copies.ts';
import { ClosedError, isQuorateError, MalformedError, type QuorateError } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import { checkNumber, checkOptionKeys } from '../../core/options.ts';
import { resolveOnError, type LogOptions, type Report, Reporter, type Warner } from '../../core/report.ts';
import { systemClock } from '../../core/system.ts';
import type { Transport } from '../../core/transport.ts';
import { waitAtMost, Lifetime } from '../../core/waiting/index.ts';
import type { WarningCode } from '../../core/warning-codes.ts';
import { RequestError } from '../../host/requests/request.ts';
import type { RequestContext } from '../../host/requests/serve.ts';
import {
  ServedCall,
  type ArrivedCall,
  type CallContext,
  type CallServices,
  type Deliver,
  type SignalledCalls,
} from './call-context.ts';
import { CallLimit } from './call-limit.ts';
import { CallMemory } from './call-memory.ts';
import { checkCodecs, encodeOutput, unsupportedTypeError, type CallCodec, type MethodCodecs } from './codecs.ts';
import { streamsOutput } from './contract.ts';
import { Endpoint, LEAVING } from './endpoint.ts';
import { errorForCaller, isDependencyError, needsRepair, markIncomingError, toPublicError } from './errors.ts';
import { decodeInput } from './input-decoding.ts';
import { checkAnswerMetadata } from './metadata.ts';
import { compose, isRecorder, type Middleware } from './middleware.ts';
import { OpenCalls } from './open-calls.ts';
import { buildRoutes, type Implementation, type Route } from './routes.ts';
import type { StreamLink } from './streams/link.ts';
import { UndecodedInput } from './transport-guard.ts';
import { parseCall, type ParsedCall } from './wire.ts';

/** Options of {@link rpcServer}. */
export interface RpcServerOptions extends LogOptions {
  /** The services to serve, each made by `implement`. */
  readonly services: Iterable<Implementation>;
  /** Wraps each call. The first middleware is the outermost. @defaultValue none */
  readonly middleware?: Iterable<Middleware<CallContext>>;
  /** Codecs to support besides JSON and MessagePack, such as `protobufCodec(root)`. @defaultValue none */
  readonly codecs?: Iterable<CallCodec>;
  /**
   * Called with each error whose message callers do not get: errors behind the code `internal`, and errors of nested
   * calls that a handler or middleware passes on.
   *
   * @defaultValue none: the errors go to `log`. If neither `log` nor the `logging` middleware is used, they are emitted
   * as process warnings
   */
  readonly onError?: (error: unknown, context: CallContext) => void;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
}

/** Options of `close` of {@link RpcServer}. */
export interface CloseOptions {
  /**
   * How long open calls get to finish, in milliseconds.
   *
   * @defaultValue 10000, which is less than the 30 s after which orchestrators often kill a stopping process
   */
  readonly timeoutMs?: number;
}

/** Options of `listen` of {@link RpcServer}. */
export interface ListenOptions {
  /**
   * The maximum number of open single calls on the transport, and separately of open streams. One peer may use three
   * quarters of each. Further calls fail with the code `overloaded`.
   *
   * @defaultValue 10000
   */
  readonly maxCalls?: number;
}

/** The state and counts of an {@link RpcServer}. */
export interface RpcServerStatus {
  /** The number of in-flight calls. */
  readonly running: number;
  /** The state of the server: `open`, then `closing` once `close` is called, and finally `closed`. */
  readonly state: 'open' | 'closing' | 'closed';
}

/** How long to wait for a client to acknowledge the shutdown notice. */
const NOTICE_MS = 1000;

/**
 * How long to wait for that acknowledgement from a peer that has never made a call. It is shorter, because such peers
 * are often not RPC clients, and never respond.
 */
const IDLE_PEER_NOTICE_MS = 250;

/**
 * How many more times `close` sends the shutdown notice, to reach peers that connect or call during shutdown. It is
 * bounded so that `close` always finishes.
 */
const NOTICE_ROUNDS = 3;

/** The result of sending a shutdown notice to a peer. */
interface Notice {
  readonly endpoint: Endpoint;
  readonly id: NodeId;
  /**
   * Whether it is worth notifying this peer again: it acknowledged the notice, or the notice was not sent because the
   * send queue was full.
   */
  readonly mayRepeat: boolean;
}

/** The number of tracked callers at which disconnected callers are pruned. */
const PRUNE_THRESHOLD = 256;

/**
 * Calls to unknown methods are all recorded under this name, so that callers cannot create an unbounded number of
 * metric labels.
 */
const UNKNOWN = { service: 'unknown', method: 'unknown', stream: 'none', hasInputSchema: false } as const;

/** The server warns when it rejects a call with one of these codes, because the cause may be its own configuration. */
const WARNED_CODES: readonly string[] = ['malformed', 'too-large', 'overloaded'] satisfies WarningCode[];

/** The estimated memory of an open call on a transport, without its input. */
const CALL_BYTES = { single: 4 << 10, stream: 10 << 10 };

const passThrough: Deliver = (output) => output;

/** A server that answers RPC calls to its services. Create one with {@link rpcServer}. */
export class RpcServer implements AsyncDisposable {
  /** @internal */
  static get classId(): symbol {
    return sharedSymbol('RpcServer');
  }

  /** @internal */
  readonly routes: ReadonlyMap<string, Route>;
  /** @internal */
  readonly middleware: readonly Middleware<CallContext>[];
  /** @internal */
  readonly clock: Clock;
  /** @internal */
  readonly warner: Warner;
  /** @internal */
  readonly memory = new CallMemory();
  readonly #services: CallServices;
  readonly #report: Report<[CallContext]>;
  /** Whether errors are emitted as process warnings, because neither `onError` nor `log` is set. */
  readonly #reportsAsWarning: boolean;
  /** The open calls whose handlers use their abort signal, which must abort at the deadline or at shutdown. */
  readonly #callsWithSignals: SignalledCalls;
  /** The peers that have called, per transport. Shutdown waits longer for their acknowledgement. */
  readonly #callers = new Map<Endpoint, Set<NodeId>>();
  /** The peers that were sent a shutdown notice and have not called since. Empty while the server is open. */
  readonly #notifiedPeers = new Map<Endpoint, Set<NodeId>>();
  readonly #stopping = new AbortController();
  #idle: PromiseWithResolvers<void> | null = null;
  #pruneAt = PRUNE_THRESHOLD;
  #running = 0;
  #state: RpcServerStatus['state'] = 'open';
  readonly #lifetime = new Lifetime('the RPC server');

  /** @throws InvalidOptionError */
  constructor(options: RpcServerOptions) {
    checkOptionKeys('rpcServer', options, 'services middleware codecs onError log clock');
    const services = [...options.services];
    this.clock = options.clock ?? systemClock;
    const logFieldsOf = ({ service, method }: CallContext): Record<string, string> => ({ service, method });
    const reporter = (this.warner = new Reporter<[CallContext]>(options));
    this.#report = reporter.failures('a call failed on the server', logFieldsOf);
    this.#reportsAsWarning = !resolveOnError(options) && options.log === undefined;
    this.middleware = [...(options.middleware ?? [])];
    this.routes = buildRoutes(services, this.middleware, checkCodecs(options.codecs));
    this.#callsWithSignals = new OpenCalls(this.clock);
    const { memory, warner } = this;
    this.#services = { signals: this.#callsWithSignals, memory, report: this.#report, warner };
  }

  /**
   * A signal that aborts during `close`, once the server accepts no more calls. End long streams then, or `close` waits
   * for them until its timeout. A gRPC server closes first, so its streams must watch `GrpcServer.signal`.
   */
  get signal(): AbortSignal {
    return this.#stopping.signal;
  }

  /** Returns the current state and the number of running calls. */
  status(): RpcServerStatus {
    return { running: this.#running, state: this.#state };
  }

  /**
   * Serves the calls that arrive on a transport. You can listen on several. Close the transport yourself, after the
   * server.
   *
   * @throws InvalidOptionError
   * @throws QuorateError with code `already-served` when another server listens there
   */
  listen(transport: Transport, options: ListenOptions = {}): void {
    const { maxCalls } = checkOptionKeys('listen', options, 'maxCalls', this.warner);
    this.listenOn(transport, maxCalls);
  }

  /** Like `listen`, on any channel. @internal */
  listenOn(transport: Transport, maxCalls: number | undefined, channel?: string): void {
    const limit = new CallLimit(maxCalls, this.memory, CALL_BYTES);
    this.#lifetime.requireOpen();
    const endpoint = Endpoint.of(transport, this.clock, channel);
    endpoint.serve(this, limit);
    this.#callers.set(endpoint, new Set());
  }

  /**
   * Handles one call. Use it to serve calls over a custom protocol; for transports, use `listen`.
   *
   * @param path - `service/method`
   * @throws the error to send to the caller, always a `QuorateError`
   */
  answer(path: string, input: unknown, call: ArrivedCall): unknown {
    return this.answerBy(passThrough, path, input, call);
  }

  /** Like `answer`, but passes the output through `deliver`. @internal */
  answerBy(deliver: Deliver, path: string, input: unknown, call: ArrivedCall): unknown {
    const route = this.routes.get(path);
    if (this.isClosed || route === undefined) {
      const error = this.isClosed
        ? new RequestError('draining', 'the server is shutting down; call another server')
        : unknownMethod(path);
      this.recordRefusal(path, call, error);
      throw error;
    }
    const context = new ServedCall(route, call, this.#services);
    try {
      context.holdInput(input);
    } catch (error) {
      this.recordRefusal(path, call, error);
      throw error;
    }
    this.#running++;
    let result: unknown;
    try {
      result = route.handler(input, context);
      if (isPromise(result)) {
        return result.then(
          (output) => this.#deliver(deliver, output, call, context),
          (error: unknown) => this.#handlerFailed(context, error),
        );
      }
    } catch (error) {
      return this.#handlerFailed(context, error);
    }
    return this.#deliver(deliver, result, call, context);
  }

  /** Returns the route that handles the calls of a method. @throws RequestError with code `unknown-method` @internal */
  route(path: string): Route {
    const route = this.routes.get(path);
    if (route !== undefined) return route;
    throw unknownMethod(path);
  }

  /** Logs, counts and traces a call that ended before it reached the middleware. Never throws. @internal */
  recordRefusal(path: string, { from, metadata }: Pick<ArrivedCall, 'from' | 'metadata'>, error: unknown): void {
    const call = { from, metadata, timeoutMs: Infinity, caller: new AbortController() };
    const context = new ServedCall(this.routes.get(path) ?? UNKNOWN, call, this.#services);
    const callerError = toPublicError(error);
    callListeners(() => compose(this.middleware.filter(isRecorder), () => null)(null, context));
    context.end(callerError.code, error);
    if (WARNED_CODES.includes(callerError.code)) this.#warnOfRefusal(context, callerError);
  }

  /** Warns once for each method and code, unless middleware logs the call. */
  #warnOfRefusal({ service, method, isLogged }: ServedCall, { code, message }: QuorateError): void {
    const summary = `the server refused a call of ${service}/${method} as ${code}`;
    if (!isLogged)
      this.warner.warnOnce(
        code as WarningCode,
        summary,
        () => `${summary}: ${message} (the logging middleware shows each such call)`,
      );
  }

  /** @internal */
  get isClosed(): boolean {
    return this.#state === 'closed';
  }

  /** Handles a call that arrived on a transport. @internal */
  answerRequest(body: readonly unknown[], caller: RequestContext, endpoint: Endpoint): unknown {
    const call = parseCall(body, caller);
    const callers = this.#callers.get(endpoint);
    if (callers?.has(caller.from) === false) this.#addCaller(callers, caller.from, endpoint);
    if (this.#lifetime.isClosed) this.#notifiedPeers.get(endpoint)?.delete(caller.from);
    const [{ limit }, isStream] = [endpoint, call.stream !== undefined];
    const refusal = call.input instanceof UndecodedInput ? call.input.error : limit.refusalOf(isStream, call.from);
    if (refusal !== undefined) {
      this.recordRefusal(call.path, call, refusal);
      throw refusal;
    }
    const result = this.#answerParsed(call, endpoint);
    // A call that has ended synchronously need not be counted.
    if (isPromise(result)) {
      const leave = limit.add(isStream, call.from);
      result.then(leave, leave);
    }
    return result;
  }

  #answerParsed(call: ParsedCall, endpoint: Endpoint): unknown {
    if (call.type === undefined && call.stream === undefined)
      return this.answerBy(endpoint.deliver, call.path, call.input, call);
    const { deliver, input, streams, codecs } = this.#open(call, endpoint);
    if (streams === undefined) return this.answerBy(deliver, call.path, input, { ...call, codecs });
    return Promise.resolve()
      .then(() => this.answerBy(deliver, call.path, input, { ...call, streams, codecs }))
      .finally(() => endpoint.streams.close(streams));
  }

  /** Decodes the input of a call on a transport, and opens its streams. */
  #open(
    call: ParsedCall,
    endpoint: Endpoint,
  ): { deliver: Deliver; input: unknown; streams: StreamLink | undefined; codecs?: MethodCodecs } {
    const accept = (codecs?: MethodCodecs): StreamLink | undefined =>
      call.stream === undefined ? undefined : endpoint.streams.accept(call.from, call.stream, codecs);
    try {
      if (call.type === undefined) return { deliver: endpoint.deliver, input: call.input, streams: accept() };
      const { stream, codecs: all } = this.route(call.path);
      const codecs = all.get(call.type);
      if (codecs === undefined) throw unsupportedTypeError(call.type, all.keys());
      const deliver: Deliver = (output, ...more) => {
        const sent = streamsOutput(stream) ? output : encodeOutput(codecs.output, output);
        return endpoint.deliver(sent, ...more);
      };
      return { deliver, input: decodeInput(codecs.input, call.input), streams: accept(codecs), codecs };
    } catch (error) {
      this.recordRefusal(call.path, call, error);
      throw error;
    }
  }

  #addCaller(callers: Set<NodeId>, from: NodeId, endpoint: Endpoint): void {
    callers.add(from);
    if (callers.size < this.#pruneAt) return;
    const connected = endpoint.connected();
    for (const id of callers) if (!connected.has(id)) callers.delete(id);
    this.#pruneAt = 2 * callers.size + PRUNE_THRESHOLD;
  }

  #deliver(deliver: Deliver, output: unknown, call: ArrivedCall, context: ServedCall): unknown {
    context.releaseInput();
    context.returned = undefined; // release the output, so that a slow reader does not retain it
    let delivered: unknown;
    try {
      if (context.hasExpired) throw context.abandonedError();
      delivered = deliver(output, call, context);
    } catch (error) {
      return this.#fail(context, error, toPublicError(error));
    }
    if (isPromise(delivered)) {
      // Do not make `close` wait while a large response is written: the client may read it late, or never.
      if (call.writing !== undefined) this.#stopCounting(context);
      return delivered.then(
        () => this.#end(context, 'ok', undefined),
        (error: unknown) => this.#handlerFailed(context, error),
      );
    }
    this.#end(context, 'ok', undefined);
    return delivered;
  }

  #handlerFailed(context: ServedCall, error: unknown): never {
    const cause = context.hasBegun ? context.causeOf(error) : error;
    const callerError = errorForCaller(cause, context.hasBegun);
    const mistake =
      callerError.code === 'internal' ? undefined : checkAnswerMetadata(context.answerMetadata, callerError);
    if (mistake !== undefined) return this.#fail(context, mistake, toPublicError(mistake));
    return this.#fail(context, error, callerError, isDependencyError(cause, context.hasBegun));
  }

  /**
   * Ends a failed call, reports the error if it is unexpected, and throws `callerError`.
   *
   * @param callerError - the error to send to the caller
   * @param isHidden - whether `callerError` has only the code of `error`, without its message
   */
  #fail(context: ServedCall, error: unknown, callerError: QuorateError, isHidden = false): never {
    this.#end(context, (context.isAbandoned ? context.abandonedError() : callerError).code, error ?? null);
    // A refusal that the handler passes on is normal operation, and no reason for a process warning.
    const needsWarning = !context.isLogged && (callerError.code === 'internal' || needsRepair(error));
    if ((isHidden || callerError.code === 'internal') && (needsWarning || !this.#reportsAsWarning))
      this.#report(error, context);
    if (context.streams !== undefined && error instanceof MalformedError) this.#warnOfRefusal(context, error);
    throw callerError;
  }

  #end(context: ServedCall, code: string, error: unknown): void {
    context.end(code, error);
    this.#stopCounting(context);
  }

  #stopCounting(context: ServedCall): void {
    if (!context.isRunning) return;
    context.isRunning = false;
    if (--this.#running === 0) this.#idle?.resolve();
  }

  /**
   * Shuts down gracefully: tells all clients to use other servers, and waits for running calls, including those whose
   * responses wait for a transport's send queue. After `timeoutMs` it aborts the signals of the remaining calls. Close
   * the transports afterwards. Safe to call twice.
   *
   * Clients that have another server send new calls there. Those calls do not fail, unless a client connects just as
   * the transport closes.
   */
  close(options: CloseOptions = {}): Promise<void> {
    checkOptionKeys('close', options, 'timeoutMs', this.warner);
    const timeoutMs = checkNumber('timeoutMs', options.timeoutMs ?? 10_000, { min: 0, integer: false });
    return this.#lifetime.close(() => this.#close(timeoutMs));
  }

  async #close(timeoutMs: number): Promise<void> {
    this.#state = 'closing';
    for (const endpoint of this.#callers.keys()) this.#notifiedPeers.set(endpoint, new Set());
    const firstRound = await Promise.all(this.#notifyPeers()); // calls are still served during this round
    this.#state = 'closed';
    this.#idle = Promise.withResolvers<void>();
    this.#stopping.abort(markIncomingError(new ClosedError('the RPC server', { outcome: 'unknown' })));
    if (this.#running > 0) await waitAtMost({ clock: this.clock, timeoutMs }, this.#idle.promise);
    this.#callsWithSignals.close((call) => call.abort(new ClosedError('the RPC server', { outcome: 'unknown' })));
    for (const { endpoint, id, mayRepeat } of firstRound) {
      if (mayRepeat && this.#callers.get(endpoint)!.has(id)) this.#notifiedPeers.get(endpoint)!.delete(id);
    }
    for (let round = 0; round < NOTICE_ROUNDS; round++) await Promise.all(this.#notifyPeers());
  }

  /**
   * Sends the shutdown notice to all peers, including any whose first call may still be in transit. Messages are
   * ordered, so an acknowledgement proves that the peer's earlier calls and this server's earlier responses have
   * arrived. So `close` notifies callers once more after their last response, to confirm its delivery before the
   * transport closes.
   */
  #notifyPeers(): Promise<Notice>[] {
    return [...this.#notifiedPeers].flatMap(([endpoint, notified]) => {
      if (!endpoint.isServedBy(this)) return [];
      const callers = this.#callers.get(endpoint)!;
      const peers = [...new Set([...callers, ...endpoint.connected()])].filter((id) => !notified.has(id));
      return peers.map(async (id) => {
        notified.add(id);
        const timeoutMs = callers.has(id) ? NOTICE_MS : IDLE_PEER_NOTICE_MS;
        const [result] = await Promise.allSettled([endpoint.requests.request(id, LEAVING, { timeoutMs })]);
        const mayRepeat = result.status === 'fulfilled' || isQuorateError(result.reason, 'overloaded');
        return { endpoint, id, mayRepeat };
      });
    });
  }

  /** The same as {@link RpcServer.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

function unknownMethod(path: string): RequestError {
  return new RequestError('unknown-method', `the server has no method ${path.slice(0, 128)}`);
}

/**
 * Creates an RPC server. Serve it on a transport with `listen`, or over HTTP with `httpHandler` from
 * `quorate/rpc/http`.
 *
 * @throws InvalidOptionError
 */
export function rpcServer(options: RpcServerOptions): RpcServer {
  return new RpcServer(options);
}
