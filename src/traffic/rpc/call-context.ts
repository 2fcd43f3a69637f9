/** The context that an RPC handler receives with each call: its caller, metadata, deadline and abort signal. */
import { callListeners } from '../../core/call-listener.ts';
import { isPromise } from '../../core/callback-results.ts';
import type { Cancel } from '../../core/clock.ts';
import type { Codec } from '../../core/codec.ts';
import { sharedSymbol } from '../../core/copies.ts';
import { isQuorateError, TimeoutError, type QuorateError } from '../../core/errors.ts';
import { isNativePromise } from '../../core/realms.ts';
import type { Report, Warner } from '../../core/report.ts';
import { after, onAbort } from '../../core/waiting/index.ts';
import type { CallMemory } from './call-memory.ts';
import { encodeMessage, type MethodCodecs } from './codecs.ts';
import type { StreamKind } from './contract.ts';
import { cancelledError, isCallError, markIncomingError } from './errors.ts';
import { withoutAnnouncements } from './exact-wire.ts';
import { parseMetadata, type AnswerMetadata, type Metadata } from './metadata.ts';
import type { Call, CallEndListener, ObservableCall } from './middleware.ts';
import type { OpenCalls } from './open-calls.ts';

/** Information about the call that a handler is serving. Pass it to nested calls: `{ within: context }`. */
export interface CallContext extends Call {
  /**
   * The id of the calling node. Over HTTP it is `'http'`; over gRPC, the name in the client's certificate or `'grpc'`.
   */
  readonly from: string;
  /**
   * A signal that aborts when the caller cancels the call or disconnects, when the call times out, or when the server
   * stops.
   */
  readonly signal: AbortSignal;
  /** How much time the caller still has, in milliseconds; `Infinity` when it set no limit. */
  readonly timeLeftMs: number;
  /**
   * The IP address of the other end of the connection, which may be a proxy. It is known over gRPC, and over HTTP and
   * Connect if `fetchListener` created the request.
   */
  readonly remoteAddress?: string | undefined;
  /**
   * The web framework's request, over HTTP and Connect: the second argument of the function from `httpHandler`, else
   * the Node.js request that `fetchListener` got (in Express, `req`), else the `Request`.
   */
  readonly request?: unknown;
}

/** The server's end of a call's streams. Only needed with `RpcServer.answer`. */
export interface ServedStreams extends AsyncIterable<unknown> {
  /** How many items were sent. */
  readonly sent: number;
  /** Allows the caller to start sending items. */
  accept(): void;
  /** Sends the response headers, if the protocol has any. */
  sendHeaders?(): void;
  /**
   * Sends all items of an iterable. If sending stops early and the iterator throws while it is being closed, `report`
   * is called with that error.
   */
  sendAll(items: AsyncIterable<unknown> | Iterable<unknown>, report?: (error: unknown) => void): Promise<void>;
  /** Ends the streams in both directions with an error. */
  fail(reason: unknown): void;
}

/** A call that arrived over a custom protocol. Only needed with `RpcServer.answer`. @group Inner */
export interface ArrivedCall {
  /** The id of the caller. */
  readonly from: string;
  /** The call's metadata: an object, or a string with one `name:value` line per entry. */
  readonly metadata: Metadata | string;
  /** The caller's timeout in milliseconds; `Infinity` for none. */
  readonly timeoutMs: number;
  /** Holds the caller's signal, which may be created lazily. */
  readonly caller: {
    readonly signal: AbortSignal;
    /** The same as `signal.aborted`, without creating the signal. @internal */
    readonly aborted?: boolean;
  };
  /** The call's streams, if the caller opened any. */
  readonly streams?: ServedStreams;
  /** Where handlers put response metadata, if the protocol can send it. */
  readonly answerMetadata?: AnswerMetadata;
  /** The IP address of the other end of the connection, if the protocol knows it. */
  readonly remoteAddress?: string | undefined;
  /** The value of `request` in the handler's context. @internal */
  readonly frameworkRequest?: unknown;
  /** Adds a `Set-Cookie` header to the response. @internal */
  setCookie?(cookie: string): void;
  /** The error with which the protocol has ended the call. @internal */
  readonly endedWith?: QuorateError | undefined;
  /** How the call is encoded, unless its transport encodes it. @internal */
  readonly codecs?: MethodCodecs | undefined;
  /** Whether the request shows that its sender is not one of this library's clients. @internal */
  readonly isForeign?: boolean;
  /**
   * Marks the response as already parsed by the output schema, if the sender may be a third-party client. Only this
   * library's clients reject a response with that mark. Returns whether it was marked. @internal
   */
  tryLabelAsParsed?(): boolean;
  /** Set while HTTP or gRPC writes a large response, which the server's `close` does not wait for. @internal */
  readonly writing?: Promise<void> | undefined;
  /** Reserves memory for the answer. @internal */
  reserveMemory?(bytes: number): Promise<void> | undefined;
}

/**
 * Encodes a call's output, and sends it if possible. The call ends only afterwards, so that logs, metrics and spans
 * reflect what the caller received. A returned promise is awaited.
 *
 * @throws QuorateError, which is sent to the caller instead
 */
export type Deliver = (output: unknown, call: ArrivedCall, context: ServedCall) => unknown;

/** A server's open calls whose handlers have accessed `signal`. */
export type SignalledCalls = OpenCalls<ServedCall>;

/** A deadline counts as reached this many milliseconds before it is due, because timers can fire slightly early. */
const TIMER_SLACK_MS = 5;

type CallTarget = Pick<ServedCall, 'service' | 'method' | 'stream'> & { readonly hasInputSchema: boolean };

/** The parts of a server that its calls share. */
export interface CallServices {
  readonly signals: SignalledCalls;
  readonly memory: CallMemory;
  readonly report: Report<[CallContext]>;
  readonly warner: Warner;
}

/** The error of a call whose signal has aborted. */
export function abortErrorOf(call: ServedCall): QuorateError {
  const reason: unknown = call.signal.reason;
  return isQuorateError(reason) ? reason : call.abandonedError();
}

/** The context of one call while it is served. */
export class ServedCall implements CallContext, ObservableCall {
  /** @internal */
  static get classId(): symbol {
    return sharedSymbol('ServedCall');
  }

  readonly service: string;
  readonly method: string;
  readonly stream: StreamKind;
  /** Whether the handler has been called, so that the call may have taken effect. */
  hasBegun = false;
  /** Whether the server's `close` still waits for this call. */
  isRunning = true;
  /** The handler's return value, before middleware changed it. */
  returned: unknown;
  /** The results of the method's output schema, which middleware may return again, as a cache does. */
  parsedOutputs: WeakSet<object> | undefined;
  /** Applies the method's output schema, if it has one. */
  parseOutput: ((output: unknown) => unknown) | undefined;
  /** Whether a logging middleware records this call's error. */
  isLogged = false;
  /** Whether the deadline timer has fired. */
  hasExpired = false;
  readonly deadline: number;
  readonly warner: Warner;
  readonly #call: ArrivedCall;
  readonly #callsWithSignals: SignalledCalls;
  readonly #report: Report<[CallContext]>;
  readonly #memory: CallMemory;
  readonly #hasInputSchema: boolean;
  /** The memory that is reserved for the input, or for the last item of the input stream. */
  #inputBytes = 0;
  #metadata: Metadata | null = null;
  #asArrived: Call | null = null;
  #controller: AbortController | null = null;
  #unwatch: (() => void) | null = null;
  #observers: CallEndListener[] | null = null;
  #isEnded = false;
  /** How long the handler may continue after its caller has stopped waiting; set by `setGracePeriod`. */
  #graceMs = 0;
  #cancelGrace: Cancel | null = null;

  constructor(
    { service, method, stream, hasInputSchema }: CallTarget,
    call: ArrivedCall,
    { signals, memory, report, warner }: CallServices,
  ) {
    this.service = service;
    this.method = method;
    this.stream = stream;
    this.#call = call;
    this.deadline = signals.clock.now() + call.timeoutMs;
    this.#callsWithSignals = signals;
    this.#report = report;
    this.warner = warner;
    this.#memory = memory;
    this.#hasInputSchema = hasInputSchema;
  }

  /**
   * Counts the memory of the input until the handler ends. An item of a stream replaces the previous item.
   *
   * @throws RequestError with code `too-large` or `overloaded`
   */
  holdInput(input: unknown): void {
    this.releaseInput();
    if (!this.#isEnded) this.#inputBytes = this.#memory.reserveInput(input, this.#hasInputSchema, this.stream);
  }

  /** Records that an output has been through the method's schema, and returns it. */
  asParsed(output: unknown): unknown {
    if (typeof output === 'object' && output !== null) this.parsedOutputs?.add(output);
    return output;
  }

  releaseInput(): void {
    this.#memory.release(this.#inputBytes);
    this.#inputBytes = 0;
  }

  /**
   * Removes default values from an input, so that it stays equal when a deploy adds a field to its Protobuf message.
   */
  withoutDefaults(input: unknown): unknown {
    return this.#call.codecs?.withoutDefaults?.(input) ?? input;
  }

  /**
   * Returns an output as the caller will receive it. Protobuf sends only the declared fields, and reads them through
   * getters too.
   */
  asSent(output: unknown): unknown {
    const { codecs } = this.#call;
    return codecs?.path === undefined ? output : codecs.output.decode(encodeMessage(codecs, 'output', output));
  }

  /** Reports an error that cannot be sent to the caller. */
  report(error: unknown): void {
    this.#report(error, this);
  }

  /** Called when middleware returned no output. Warns if that discarded the handler's output or error. */
  warnIfOutputLost(): void {
    // Skip thenables that are not real promises: calling `then` on a query builder would run its query again.
    if (isPromise(this.returned) && !isNativePromise(this.returned)) return;
    const message = `a middleware dropped the output or error of ${this.service}/${this.method}; return the result of next, or null`;
    const warnOfLoss = (): void => this.warner.warnOnce('invalid-middleware', message);
    Promise.resolve(this.returned).then((output) => output !== undefined && warnOfLoss(), warnOfLoss);
  }

  /** Reserves memory for a response of known size, before the handler builds it. See `Budget.reserve`. */
  reserveMemory(bytes: number): Promise<void> | undefined {
    return this.#call.reserveMemory?.(bytes);
  }

  get metadata(): Metadata {
    return (this.#metadata ??= withoutAnnouncements(this.asArrived.metadata));
  }

  /** The call with all the metadata that its client has sent. */
  get asArrived(): Call {
    const { metadata } = this.#call;
    return (this.#asArrived ??= {
      service: this.service,
      method: this.method,
      metadata: typeof metadata === 'string' ? parseMetadata(metadata) : metadata,
    });
  }

  /** The codec of the output, unless the transport encodes it. */
  get outputCodec(): Codec | undefined {
    return this.#call.codecs?.output;
  }

  get isForeign(): boolean {
    return this.#call.isForeign === true;
  }

  tryLabelAsParsed(): boolean {
    return this.#call.tryLabelAsParsed?.() === true;
  }

  get from(): string {
    return this.#call.from;
  }

  get remoteAddress(): string | undefined {
    return this.#call.remoteAddress;
  }

  get request(): unknown {
    return this.#call.frameworkRequest;
  }

  setCookie(cookie: string): void {
    this.#call.setCookie?.(cookie);
  }

  get streams(): ServedStreams | undefined {
    return this.#call.streams;
  }

  get answerMetadata(): AnswerMetadata | undefined {
    return this.#call.answerMetadata;
  }

  get timeLeftMs(): number {
    return Math.max(0, this.#callerRemainingMs + this.#graceMs);
  }

  get #callerRemainingMs(): number {
    return this.deadline - this.#callsWithSignals.clock.now();
  }

  /** Lets the handler continue for `graceMs` after its caller has stopped waiting. */
  setGracePeriod(graceMs: number): void {
    this.#graceMs = graceMs;
  }

  #onCallerGone(reason: unknown): void {
    if (this.#graceMs === 0) this.abort(reason);
    else this.#cancelGrace ??= after(this.#callsWithSignals.clock, this.#graceMs, () => this.abort(reason));
  }

  /**
   * The handler's abort signal. It is created lazily: most handlers never use it, and a signal with a deadline costs
   * more than the rest of a call.
   */
  get signal(): AbortSignal {
    return (this.#controller ?? this.#createController()).signal;
  }

  #createController(): AbortController {
    const controller = (this.#controller = new AbortController());
    const { signal } = this.#call.caller;
    if (signal.aborted) this.#onCallerGone(signal.reason);
    if (controller.signal.aborted || this.#isEnded) return controller;
    this.#unwatch = onAbort(signal, () => this.#onCallerGone(signal.reason));
    this.#callsWithSignals.add(this);
    return controller;
  }

  /** Handles the deadline. The server enforces it itself, because the caller's cancellation message can be lost. */
  expire(): void {
    this.hasExpired = true;
    this.#onCallerGone(this.#timeoutError());
  }

  #timeoutError(): TimeoutError {
    return markIncomingError(new TimeoutError(`${this.service}/${this.method}`, this.#call.timeoutMs));
  }

  abort(reason: unknown): void {
    this.#controller?.abort(markIncomingError(reason));
  }

  /**
   * Maps a handler's error to the error that the caller gets. An `AbortError` becomes the reason for the abort,
   * including a server shutdown. The timeout of a nested call with the same deadline becomes this call's timeout,
   * whichever timer fires first.
   */
  causeOf(error: unknown): unknown {
    if (isCallError(error, 'timeout') && this.timeLeftMs < TIMER_SLACK_MS) return this.#timeoutError();
    const signal = this.#controller?.signal;
    const { name, cause } = Object(error) as Partial<Error>;
    if (name !== 'AbortError') return error;
    if (signal?.aborted !== true) return isQuorateError(cause, 'closed') ? markIncomingError(cause) : error;
    return abortErrorOf(this);
  }

  /** Whether the caller has stopped waiting. Over HTTP and gRPC this creates a signal, which is slow. */
  get isAbandoned(): boolean {
    const { caller } = this.#call;
    return (caller.aborted ?? caller.signal.aborted) || this.hasExpired || this.#callerRemainingMs <= 0;
  }

  /** The error that the caller saw when it stopped waiting. */
  abandonedError(): QuorateError {
    if (this.#callerRemainingMs < TIMER_SLACK_MS) return this.#timeoutError();
    return this.#call.endedWith ?? cancelledError();
  }

  observe(ended: CallEndListener, isLog: boolean): boolean {
    if (this.#isEnded) return false;
    (this.#observers ??= []).push(ended);
    this.isLogged ||= isLog;
    return true;
  }

  /** Ends the call with the code that the caller received, and notifies observing middleware, innermost first. */
  end(code: string, error: unknown): void {
    this.#isEnded = true;
    this.releaseInput();
    if (this.#observers !== null)
      for (const ended of this.#observers.reverse()) callListeners(() => ended(code, error));
    if (this.#controller === null) return;
    this.#unwatch?.();
    this.#cancelGrace?.();
    this.#callsWithSignals.delete(this);
  }
}
