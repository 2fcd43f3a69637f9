/** The client side of a replicated state: turns method calls into requests to the leader. */
import { withCallerStack } from '../../core/caller-stack.ts';
import type { Clock } from '../../core/clock.ts';
import { ClosedError, isQuorateError, QuorateError, TimeoutError } from '../../core/errors.ts';
import { isDefiniteRefusal } from '../../core/outcome.ts';
import { isError } from '../../core/reason.ts';
import type { ReportOptions, Warner } from '../../core/report.ts';
import {
  checkSignal,
  Deadlines,
  backOffUntilWoken,
  unlessAborted,
  waitAtMost,
  writeObserved,
  Lifetime,
} from '../../core/waiting/index.ts';
import { checkCallOptions, type CallOptions } from '../../host/requests/call-options.ts';
import { openCall, type OpenCall } from '../../host/requests/open-calls.ts';
import { trace, tracingChannel, type TracedWork } from '../../host/requests/traced.ts';
import { CALL, withAttempts, type AttemptOptions, type Attempts } from '../../host/sessions/attempts.ts';
import type { AskOptions, LeaderRoute } from '../../host/sessions/leader-route.ts';
import { isWorthRepeating } from '../../host/sessions/retrying-call.ts';
import { openSession, type Session } from '../../host/sessions/session.ts';
import { unwrapResult, type CallResult } from './call-result.ts';
import { prefixOfPart } from './combine.ts';
import { CommandRequests } from './command-requests.ts';
import { encodeCall, type StateCall } from './command.ts';
import type { AnyState, Calls } from './define.ts';
import type { QueryRequest } from './service.ts';

/** How calls are made. */
export interface CallSettings {
  /** A signal that aborts the calls. A command that was already sent may still be applied. */
  readonly signal?: AbortSignal | undefined;
  /**
   * How fresh queries are. `linearizable`: a query sees every write acknowledged before the call, which costs a round
   * of messages among the members. `local`: a query sees the data of the member that answers, which may be stale.
   *
   * @defaultValue `'linearizable'`
   */
  readonly reads?: 'linearizable' | 'local';
}

/** Options of a {@link Caller}. */
export interface CallerOptions {
  readonly definition: AnyState;
  /** A prefix for each function name. Default: none */
  readonly prefix?: string;
  readonly route: LeaderRoute<CallResult>;
  readonly clock: Clock;
  readonly random: () => number;
  readonly callTimeoutMs: number;
  readonly reporter: Warner;
  readonly reporting: ReportOptions;
  /** Whether to keep the session alive while idle. Default: `false` */
  readonly keepAlive?: boolean;
  /** Sends a query. Default: through `route`, like commands */
  readonly ask?: (request: QueryRequest, signal: AbortSignal | undefined, call: Attempts) => Promise<unknown>;
}

/** A query, or a read, that waits for its answer. */
interface PendingQuery {
  readonly name: string;
  readonly reject: (reason: unknown) => void;
  lastFailure?: QuorateError;
}

/** A session that is open or being opened. */
interface PendingSession {
  readonly session: Promise<Session<CallResult>>;
  readonly controller: AbortController;
  /** The calls that wait for the session to open, oldest first. */
  readonly calls: Set<(session: Session<CallResult>) => void>;
}

/** The message on the tracing channel `quorate:call`: one call of a command or query, including its retries. */
export interface TracedCall extends TracedWork {
  /** The name of the command or the query. */
  readonly name: string;
  /** Set for the library's own states, such as those of jobs and stores, whose calls include background polls. */
  readonly isBuiltIn?: boolean;
}

const callChannel = /* @__PURE__ */ tracingChannel<TracedCall>('call');

/** The backoff between attempts of a query; the same as in a session. */
const BACKOFF = { backoffMs: 20, maxBackoffMs: 1000 };

/**
 * Calls the functions of a state. Retries each call until it is answered, and uses a session to apply each command
 * exactly once.
 */
export class Caller {
  readonly #options: CallerOptions;
  readonly #lifetime = new Lifetime('the client of the state');
  readonly #pendingQueries = new Set<PendingQuery>();
  readonly #deadlines: Deadlines<PendingQuery>;
  /** The callers that `partOf` has created. They close with this caller. */
  readonly #parts: Caller[] = [];
  /** Opened by the first command. */
  #opening: PendingSession | null = null;
  /** The open session; `null` until it has opened, and after `close`. */
  #session: Session<CallResult> | null = null;
  /** How many commands are in flight. */
  #commandsInFlight = 0;
  /** Created by `drain`, and resolved when no command is in flight. */
  #idle: PromiseWithResolvers<void> | undefined;

  constructor(options: CallerOptions) {
    this.#options = options;
    this.#deadlines = new Deadlines({
      clock: options.clock,
      count: () => this.#pendingQueries.size,
      isOpen: (query) => this.#pendingQueries.has(query),
      expire: (query) => this.#timeOut(query),
    });
  }

  /**
   * Returns a caller for one part of a state that was built with `combineStates`. It has its own session, so it never
   * queues behind the commands of other parts.
   */
  partOf(name: string): Caller {
    const definition = this.#options.definition.parts![name]!;
    const part = new Caller({ ...this.#options, definition, prefix: prefixOfPart(name) });
    this.#parts.push(part);
    return part;
  }

  /** Builds an object with a method for each command and query of the state. */
  calls<State extends AnyState>(settings: CallSettings = {}): Calls<State> {
    const { signal, reads = 'linearizable' } = settings;
    checkCallOptions('with', settings, 'signal reads', this.#options.reporter);
    const { commands, queries } = this.#options.definition as Readonly<Record<'commands' | 'queries', object>>;
    const { prefix = '', clock, definition } = this.#options;
    const isBuiltIn = prefix !== '' || definition.isBuiltIn === true;
    const contextOf = (name: string): TracedCall => (isBuiltIn ? { name, isBuiltIn } : { name });
    const calls: Record<string, (...args: readonly unknown[]) => Promise<unknown>> = {};
    for (const key of Object.keys(commands)) {
      const name = prefix + key;
      calls[key] = (...args) =>
        trace(callChannel, contextOf(name), () =>
          writeObserved(clock, name, () => this.#command({ name, args }, signal)),
        );
    }
    for (const key of Object.keys(queries)) {
      const name = prefix + key;
      calls[key] = (...args) =>
        trace(callChannel, contextOf(name), () => this.#query({ name, args }, reads === 'local', signal));
    }
    return Object.freeze(calls) as Calls<State>;
  }

  /** Sends a request to the leader's `onRequest` handler, without retries. */
  ask(body: unknown, options: AskOptions & AttemptOptions = {}): Promise<unknown> {
    checkCallOptions('ask', options, 'signal timeoutMs idempotent', this.#options.reporter);
    return this.#options.route.ask(body, options.signal, options.timeoutMs, options.idempotent, options[CALL]);
  }

  /**
   * Proposes a command through the session, and resolves with its result. Not `async`, to avoid allocating an async
   * frame per command.
   */
  #command(call: StateCall, signal: AbortSignal | undefined): Promise<unknown> {
    try {
      const payload = encodeCall(call);
      const options = signal && { signal };
      const result = this.#session?.propose(payload, options) ?? this.#openAndPropose(payload, options);
      this.#commandsInFlight++;
      return result.then(this.#onResult, (error: unknown) => {
        this.#onSettled();
        return this.#retryOrThrow(call.name, error, payload, options);
      });
    } catch (error) {
      return Promise.reject(error);
    }
  }

  readonly #onResult = (result: CallResult): unknown => {
    this.#onSettled();
    return unwrapResult(result);
  };

  #onSettled(): void {
    if (--this.#commandsInFlight === 0) this.#idle?.resolve();
  }

  /** Waits until no command is in flight, for at most `timeoutMs`. */
  async drain(timeoutMs: number): Promise<void> {
    if (this.#commandsInFlight === 0) return;
    await waitAtMost({ clock: this.#options.clock, timeoutMs }, (this.#idle ??= Promise.withResolvers<void>()).promise);
  }

  /** Opens the session, then proposes the command. */
  #openAndPropose(payload: Uint8Array, options: CallOptions | undefined): Promise<CallResult> {
    return this.#withSession(options, (session) => session.propose(payload, options));
  }

  /** Retries on a session with a new id if the old session could not be opened again. Otherwise throws. */
  #retryOrThrow(name: string, error: unknown, payload: Uint8Array, options: CallOptions | undefined): Promise<unknown> {
    if (isQuorateError(error, 'timeout')) throw this.#timeoutError(name, error);
    if (!isQuorateError(error, 'session-expired')) throw isQuorateError(error) ? withCallerStack(error) : error;
    if (error.outcome === 'unknown') throw error;
    // The first command that fails so opens a new session for all.
    if (this.#session?.status().expired === true) {
      this.#opening = null;
      this.#session = null;
    }
    return this.#openAndPropose(payload, options).then(unwrapResult);
  }

  /** Opens the session eagerly. If that fails, the first command tries again. */
  async open(): Promise<void> {
    if (!this.#lifetime.isClosed) await this.#withSession(undefined, () => Promise.resolve());
  }

  /** Calls `use` once the session is open. Opening is aborted once no call waits, since it keeps the process alive. */
  async #withSession<Value>(
    options: CallOptions | undefined,
    use: (session: Session<CallResult>) => Promise<Value>,
  ): Promise<Value> {
    this.#lifetime.requireOpen();
    const signal = checkSignal(options?.signal);
    if (this.#session !== null) return use(this.#session);
    const opening = (this.#opening ??= this.#open());
    let result: Promise<Value> | undefined;
    const call = (session: Session<CallResult>): void => void (result = use(session));
    opening.calls.add(call);
    try {
      return await unlessAborted(
        opening.session.then(() => result!),
        signal,
      );
    } finally {
      opening.calls.delete(call);
      if (opening.calls.size === 0 && this.#session === null) void this.#abandonSession(opening);
    }
  }

  #open(): PendingSession {
    const { clock, random, callTimeoutMs, route, keepAlive = false, reporting } = this.#options;
    const controller = new AbortController();
    const options = { clock, random, callTimeoutMs, keepAlive, signal: controller.signal, ...reporting };
    const session = openSession(new CommandRequests(route, clock), options).then((opened) => {
      if (this.#opening === opening) this.#session = opened;
      // In one tick, so that no later command overtakes them.
      for (const call of opening.calls) call(opened);
      return opened;
    });
    const opening: PendingSession = { session, controller, calls: new Set() };
    return opening;
  }

  async #abandonSession(opening: PendingSession): Promise<void> {
    if (this.#opening === opening) this.#opening = null;
    opening.controller.abort(this.#lifetime.signal.reason);
    await (await opening.session.catch(() => null))?.close();
  }

  async #query(call: StateCall, local: boolean, signal: AbortSignal | undefined): Promise<unknown> {
    const { route, ask } = this.#options;
    const request = { query: encodeCall(call), local };
    // A query is normally resent at once to each new leader. Turn that off after two leader changes: a slow query may
    // itself be blocking each leader and causing the elections.
    const attempt = (attempts: Attempts, lastFailure?: QuorateError): Promise<unknown> =>
      ask?.(request, signal, attempts) ??
      route.ask(request, signal, undefined, !leaderChangedTwice(lastFailure), attempts);
    let result: unknown;
    try {
      result = await withAttempts((attempts) =>
        this.withRetries(call.name, (failure) => attempt(attempts, failure), signal),
      );
    } catch (error) {
      throw isQuorateError(error) && error !== signal?.reason ? withCallerStack(error) : error;
    }
    return unwrapResult(result as CallResult | null);
  }

  /**
   * Retries an idempotent request until it is answered or times out.
   *
   * @param name - the name of the request in error messages
   */
  withRetries<Value>(
    name: string,
    ask: (lastFailure?: QuorateError) => Promise<Value>,
    signal?: AbortSignal,
  ): Promise<Value> {
    const { clock, callTimeoutMs } = this.#options;
    const begin = ({ resolve, reject, deadline }: OpenCall<Value>): void => {
      this.#lifetime.requireOpen();
      const query: PendingQuery = { name, reject };
      this.#pendingQueries.add(query);
      this.#deadlines.add(query, deadline);
      this.#retry(query, ask, signal).then(resolve, reject);
    };
    return openCall(clock.now() + callTimeoutMs, signal && { signal }, begin, clock);
  }

  /**
   * Retries while the query is pending. A timeout rejects the call without waiting for the attempt in flight. The
   * signal from `route.news()` ends the backoff early, for example when a leader is found.
   */
  async #retry<Value>(
    query: PendingQuery,
    ask: (lastFailure?: QuorateError) => Promise<Value>,
    signal: AbortSignal | undefined,
  ): Promise<Value> {
    const { clock, random, route } = this.#options;
    try {
      for (let failures = 1; ; failures++) {
        const routeChanged = route.news();
        try {
          return await ask(query.lastFailure);
        } catch (error) {
          if (!isQuorateError(error) || !isWorthRepeating(error)) throw error;
          query.lastFailure = error;
        }
        const backoff = { ...BACKOFF, clock, random, signal: signal ?? this.#lifetime.signal };
        failures = await backOffUntilWoken(backoff, failures, routeChanged);
        signal?.throwIfAborted();
        if (!this.#pendingQueries.has(query)) throw query.lastFailure;
      }
    } finally {
      this.#pendingQueries.delete(query);
    }
  }

  #timeOut(query: PendingQuery): void {
    const { name, reject, lastFailure } = query;
    this.#pendingQueries.delete(query);
    const timeout = new TimeoutError('the request', this.#options.callTimeoutMs, { outcome: 'failed' });
    reject(this.#timeoutError(name, lastFailure ?? timeout));
  }

  /** Builds a timeout error that explains why there was no answer. */
  #timeoutError(name: string, error: QuorateError): QuorateError {
    const { callTimeoutMs, route } = this.#options;
    const lastFailure = error.code === 'timeout' && isError(error.cause) ? error.cause : error;
    const { problems, leader } = route;
    const reason =
      problems.length > 0 ? problems.join('. ') : `the last attempt, at ${leader}, failed: ${lastFailure.message}`;
    const message = `${name} had no answer within ${callTimeoutMs} ms. ${reason}`;
    return new QuorateError('timeout', message, { cause: error, outcome: error.outcome });
  }

  /** Closes the session, and rejects the calls in flight. */
  async close(): Promise<void> {
    this.#session = null;
    void this.#lifetime.close();
    for (const { reject } of this.#pendingQueries) reject(new ClosedError('the client of the state'));
    this.#pendingQueries.clear();
    this.#deadlines.close();
    const closing = this.#parts.map((part) => part.close());
    if (this.#opening !== null) await this.#abandonSession(this.#opening);
    await Promise.all(closing);
  }
}

/** Whether the previous attempt failed because the leader changed twice while the request was in flight. */
function leaderChangedTwice(failure: QuorateError | undefined): boolean {
  return failure?.code === 'not-leader' && !isDefiniteRefusal(failure);
}
