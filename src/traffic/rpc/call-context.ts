import { tell } from '../../base/core/call-listener.js';
import type { Cancel } from '../../base/core/clock.js';
import { isQuorateError, TimeoutError, type QuorateError } from '../../base/core/errors.js';
import { warnOnce, type Report, type WarnOnce } from '../../base/core/report.js';
import { isPromise } from '../../base/core/returned.js';
import { after, onAbort } from '../../base/waiting/index.js';
import { encodeMessage, type MethodCodecs } from './codecs.js';
import type { StreamKind } from './contract.js';
import { cancelled, isCallError } from './errors.js';
import { parseMetadata, type AnswerMetadata, type Metadata } from './metadata.js';
import type { Call, Ended, Observable } from './middleware.js';
import type { OpenCalls } from './open-calls.js';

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
}

/** The server's end of a call's streams. Only needed with `RpcServer.answer`. @group Inner */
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
  readonly caller: { readonly signal: AbortSignal };
  /** The call's streams, if the caller opened any. */
  readonly streams?: ServedStreams;
  /** Where handlers put response metadata, if the protocol can send it. */
  readonly answerMetadata?: AnswerMetadata;
  /** The error with which the protocol has ended the call. @internal */
  readonly endedWith?: QuorateError | undefined;
  /** How the call is encoded, unless its transport encodes it. @internal */
  readonly codecs?: MethodCodecs | undefined;
  /** Set while HTTP or gRPC writes a large response, which the server's `close` does not wait for. @internal */
  readonly writing?: Promise<void> | undefined;
  /** Reserves memory for the answer. @internal */
  roomFor?(bytes: number): Promise<void> | undefined;
}

/**
 * Writes the output of a call for its caller, and sends it if it can. The call ends only after that, so that logs,
 * metrics and spans say what the caller got. If it returns a promise, the call ends with that.
 *
 * @throws QuorateError that the caller gets instead
 */
export type Deliver = (output: unknown, call: ArrivedCall, context: ServedCall) => unknown;

/** Those calls of a server whose handlers have asked for their signal. */
export type Signals = OpenCalls<ServedCall>;

/** A deadline this near counts as reached: timers count whole milliseconds, and can fire a few too early. */
const EARLY_MS = 5;

/** A caller's timeout starts before the server's, so it can arrive as a cancellation this long before the deadline. */
const MAX_LAG_MS = 250;

type Called = Pick<ServedCall, 'service' | 'method' | 'stream'>;

/** Where middleware sends its warnings: to the `log` of the server that serves the call. */
export function warnerOf(context: CallContext): WarnOnce {
  return (context as Partial<ServedCall>).warnOnce ?? warnOnce;
}

/** The context of one call while it is served. */
export class ServedCall implements CallContext, Observable {
  readonly service: string;
  readonly method: string;
  readonly stream: StreamKind;
  /** Whether its handler was called: from then on it may have had an effect. */
  hasBegun = false;
  /** Whether the server's `close` waits for it. */
  isRunning = true;
  /** What its handler returned, before middleware. */
  returned: unknown;
  /** Whether middleware writes its error to a log. */
  isLogged = false;
  /** Whether its signal has aborted at the deadline. */
  hasExpired = false;
  readonly deadline: number;
  readonly warnOnce: WarnOnce;
  readonly #call: ArrivedCall;
  readonly #signals: Signals;
  readonly #report: Report<[CallContext]>;
  #metadata: Metadata | null = null;
  #controller: AbortController | null = null;
  #unwatch: (() => void) | null = null;
  #observers: Ended[] | null = null;
  #isOver = false;
  #graceMs = 0;
  #alwaysOutlasts = false;
  #cancelGrace: Cancel | null = null;

  constructor(
    { service, method, stream }: Called,
    call: ArrivedCall,
    signals: Signals,
    report: Report<[CallContext]>,
    warnOnce: WarnOnce,
  ) {
    this.service = service;
    this.method = method;
    this.stream = stream;
    this.#call = call;
    this.deadline = signals.clock.now() + call.timeoutMs;
    this.#signals = signals;
    this.#report = report;
    this.warnOnce = warnOnce;
  }

  /** An input in a form that stays the same when a deploy adds a field to its Protobuf message. */
  withoutDefaults(input: unknown): unknown {
    return this.#call.codecs?.withoutDefaults?.(input) ?? input;
  }

  /** An output as its caller gets it. Protobuf sends only the declared fields, and reads them through getters too. */
  asSent(output: unknown): unknown {
    const { codecs } = this.#call;
    return codecs?.path === undefined ? output : codecs.output.decode(encodeMessage(codecs, 'output', output));
  }

  /** Reports a failure that the caller cannot be told of. */
  report(error: unknown): void {
    this.#report(error, this);
  }

  /** The call ends without an output. Warns if its handler has one, or fails. */
  warnIfOutputLost(): void {
    if (isPromise(this.returned) && !(this.returned instanceof Promise)) return; // a query builder runs at each `then`
    const message = `a middleware dropped the output or error of ${this.service}/${this.method}; return the result of next, or null`;
    const warnOfLoss = (): void => this.warnOnce(message, 'invalid-middleware', () => message);
    Promise.resolve(this.returned).then((output) => output !== undefined && warnOfLoss(), warnOfLoss);
  }

  /** For a handler that knows the size of its answer, and can wait before it makes it. See `Budget.reserve`. */
  roomFor(bytes: number): Promise<void> | undefined {
    return this.#call.roomFor?.(bytes);
  }

  get metadata(): Metadata {
    const { metadata } = this.#call;
    return (this.#metadata ??= typeof metadata === 'string' ? parseMetadata(metadata) : metadata);
  }

  get from(): string {
    return this.#call.from;
  }

  get streams(): ServedStreams | undefined {
    return this.#call.streams;
  }

  get answerMetadata(): AnswerMetadata | undefined {
    return this.#call.answerMetadata;
  }

  get timeLeftMs(): number {
    return Math.max(0, this.#callerLeftMs + (this.#alwaysOutlasts ? this.#graceMs : 0));
  }

  get #callerLeftMs(): number {
    return this.deadline - this.#signals.clock.now();
  }

  /** Lets the handler continue for this long after its caller has left. */
  outlastCaller(graceMs: number, when: 'always' | 'after-timeout'): void {
    this.#graceMs = graceMs;
    this.#alwaysOutlasts = when === 'always';
    if (!this.#alwaysOutlasts && this.#controller === null) this.#makeController(); // to see when the caller leaves
  }

  /** The server accepts no more calls, so no retry can get a response that is only in its memory. */
  serverCloses(): void {
    if (this.#alwaysOutlasts) return;
    this.#graceMs = 0;
    if (this.#cancelGrace !== null) this.abort(this.#timeout());
  }

  #callerLeft(reason: unknown): void {
    const hasTimedOut = this.hasExpired || this.#callerLeftMs < Math.min(MAX_LAG_MS, this.#call.timeoutMs / 4);
    if (this.#graceMs === 0 || !(this.#alwaysOutlasts || hasTimedOut)) this.abort(reason);
    else this.#cancelGrace ??= after(this.#signals.clock, this.#graceMs, () => this.abort(reason));
  }

  /** Made when it is first asked for: most handlers never do, and a signal with a deadline costs more than the rest of a call. */
  get signal(): AbortSignal {
    return (this.#controller ?? this.#makeController()).signal;
  }

  #makeController(): AbortController {
    const controller = (this.#controller = new AbortController());
    const { signal } = this.#call.caller;
    if (signal.aborted) this.#callerLeft(signal.reason);
    if (controller.signal.aborted || this.#isOver) return controller;
    this.#unwatch = onAbort(signal, () => this.#callerLeft(signal.reason));
    this.#signals.add(this);
    return controller;
  }

  /** The deadline has passed. The server ends the call by itself, since the message by which the caller cancels can be lost. */
  expire(): void {
    this.hasExpired = true;
    this.#callerLeft(this.#timeout());
  }

  #timeout(cause?: unknown): TimeoutError {
    return new TimeoutError(`${this.service}/${this.method}`, this.#call.timeoutMs, { cause });
  }

  abort(reason: unknown): void {
    this.#controller?.abort(reason);
  }

  /**
   * What the caller is told of an error of the handler: when it stopped since its signal aborted, the reason of that. The same holds for
   * the signal of a server that closes. A further call that shares the deadline ends at the same moment as this one, so its timeout is
   * that of this call, whichever timer fires first.
   */
  causeOf(error: unknown): unknown {
    if (isCallError(error, 'timeout') && this.timeLeftMs < EARLY_MS) return this.#timeout(error);
    const signal = this.#controller?.signal;
    const { name, cause } = Object(error) as Partial<Error>;
    if (name !== 'AbortError') return error;
    if (signal?.aborted !== true) return isQuorateError(cause, 'closed') ? cause : error;
    if (isQuorateError(signal.reason)) return signal.reason;
    return this.givenUp();
  }

  /** Whether the caller no longer waits. Not for calls that go well: it makes a signal. */
  get isGivenUp(): boolean {
    return this.#call.caller.signal.aborted || this.hasExpired || this.#callerLeftMs <= 0;
  }

  /** What a caller that no longer waits has got. */
  givenUp(): QuorateError {
    if (this.#callerLeftMs < EARLY_MS) return this.#timeout();
    return this.#call.endedWith ?? cancelled();
  }

  observe(ended: Ended, isLog: boolean): boolean {
    if (this.#isOver) return false;
    (this.#observers ??= []).push(ended);
    this.isLogged ||= isLog;
    return true;
  }

  /** The caller has got an answer, or an error with this code. Middleware hears of it, the innermost first. */
  end(code: string, error: unknown): void {
    this.#isOver = true;
    if (this.#observers !== null) for (const ended of this.#observers.reverse()) tell(() => ended(code, error));
    if (this.#controller === null) return;
    this.#unwatch?.();
    this.#cancelGrace?.();
    this.#signals.delete(this);
  }
}
