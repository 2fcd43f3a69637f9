/**
 * Retries one session command with exponential backoff, and tracks whether any attempt may have been applied. The
 * proposer's optional `news` signal ends a backoff early, for example after an election.
 */
import type { Cancel, Clock } from '../../core/clock.ts';
import { isTemporary } from '../../core/error-meaning.ts';
import { isQuorateError, TimeoutError, type Outcome, type QuorateError } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import { isDefiniteRefusal, withUnknownOutcome } from '../../core/outcome.ts';
import { causesOf } from '../../core/reason.ts';
import { backOffMs, Deadlines, holdProcess, onAbort } from '../../core/waiting/index.ts';
import type { CallOptions } from '../requests/call-options.ts';
import type { LateRequest } from '../requests/late-requests.ts';
import { RequestError } from '../requests/request.ts';
import { currentTrace } from '../requests/traced.ts';
import { parseAnswer, refusalError, type SessionAnswer } from './answer.ts';
import { Attempts, type RetriedCall } from './attempts.ts';

/**
 * Anything that can propose a command to a log whose state machine is wrapped by {@link withSessions}: a
 * `ReplicatedLog`, or an object that sends the command to the leader over the network.
 */
export interface Proposer<Result = unknown> {
  /**
   * Proposes a command without retrying, and resolves with the answer. The `outcome` of an error tells whether the
   * command may still be applied.
   */
  propose(command: Uint8Array, options?: CallOptions): Promise<SessionAnswer<Result>>;
  /**
   * Returns a signal that aborts when a failed command may now succeed, for example after an election. The session then
   * retries without waiting for the rest of its backoff. Optional.
   */
  readonly news?: (() => AbortSignal) | undefined;
  /** Whether `propose` takes the call as a third argument, and passes late answers to it. @internal */
  readonly passesLateAnswers?: boolean | undefined;
  /** Whether no retry through this proposer can overcome an error. @internal */
  readonly isFinal?: ((error: unknown) => boolean) | undefined;
  /** If the servers evict sessions: how long a session must have been idle, in milliseconds. @internal */
  readonly evictsAfterMs?: number | undefined;
}

/** Proposes one attempt of a call. A custom proposer gets only the documented arguments. */
export function proposeAttempt<Result>(
  proposer: Proposer<Result>,
  command: Uint8Array,
  options: CallOptions | undefined,
  call: RetriedCall | undefined,
): Promise<SessionAnswer<Result>> {
  if (proposer.passesLateAnswers !== true) return proposer.propose(command, options);
  const route: {
    propose(command: Uint8Array, options?: CallOptions, call?: RetriedCall): Promise<SessionAnswer<Result>>;
  } = proposer;
  return route.propose(command, options, call);
}

/** How commands are retried. */
export interface RepeatOptions {
  /** The clock for backoff, and for the timestamps of commands. @defaultValue `systemClock` */
  readonly clock?: Clock;
  /** Random source for backoff jitter, uniform in [0, 1). @defaultValue `systemRandom` */
  readonly random?: () => number;
  /**
   * The backoff before the first retry, in milliseconds. Each further backoff is twice as long. Jitter shortens each
   * backoff by up to half.
   *
   * @defaultValue 20: several round trips
   */
  readonly minPauseMs?: number;
  /**
   * The maximum backoff between retries, in milliseconds.
   *
   * @defaultValue 1000, so that a new leader is found within a second after an election. It is `minPauseMs` if that is
   * more
   */
  readonly maxPauseMs?: number;
  /**
   * The timeout for a call, including its retries and its time in the session's queue, in milliseconds; 1 to
   * 2^31 - 1. After that the call rejects with a `TimeoutError` whose `cause` is the last failure, such as a wrong
   * address.
   *
   * @defaultValue none: a call keeps retrying through any outage, until it is answered, its signal aborts or the
   * session closes
   */
  readonly callTimeoutMs?: number;
  /**
   * Decides whether to retry a command after this error. Called after each failure, so you can also log failures here.
   *
   * @defaultValue {@link isWorthRepeating}
   */
  readonly repeat?: (error: unknown) => boolean;
}

/** {@link RepeatOptions} with the defaults filled in. */
export type SessionRetryRules = Required<RepeatOptions>;

/** How early a platform's timers may fire. */
const TIMER_SLACK_MS = 1;

/**
 * Whether a session should retry a command after this error. True if the outcome is unknown, if the cause is temporary
 * (such as `not-leader` or `overloaded`), or if the peer has closed, since another member may lead by then. False for
 * errors from outside this library. Also false for an invalid answer, because a state machine without sessions would
 * apply every attempt, and for an answer that is too large for a message.
 */
export function isWorthRepeating(error: unknown): boolean {
  const quorateError = causesOf(error).find((cause) => isQuorateError(cause));
  if (quorateError === undefined || quorateError.code === 'malformed' || isTooLarge(quorateError)) return false;
  return (
    !isDefiniteRefusal(quorateError) ||
    isTemporary(quorateError) ||
    (quorateError.code === 'closed' && quorateError instanceof RequestError)
  );
}

/** Whether a request was served, but its answer did not fit into a message. */
export function isTooLarge(error: QuorateError): boolean {
  return error.code === 'reply-dropped' && reasonIn(error) === 'too-large';
}

/** Whether a request was served, but the transport's codec could not encode its answer. */
function isUnencodable(error: unknown): boolean {
  return isQuorateError(error, 'internal') && reasonIn(error) === 'not-encodable';
}

function reasonIn(error: QuorateError): unknown {
  return (((error instanceof RequestError && error.details) || {}) as { readonly reason?: unknown }).reason;
}

/** The proposer, retry rules and callbacks that all {@link RetryingCall} objects of one owner share. */
export interface CallOwner<Call, Result> {
  readonly proposer: Proposer<Result>;
  readonly rules: SessionRetryRules;
  readonly pendingCalls: PendingCallTracker;
  /** Encodes the next attempt, with the current timestamp and lowest pending sequence number. */
  encode(call: Call): Uint8Array;
  answered(call: Call, answer: SessionAnswer<Result>): void;
  failed(call: Call, error: unknown): void;
  /** Called when an attempt has failed, and its call backs off. */
  backsOff?(): void;
  /** Called instead of {@link RetryingCall.resume} when a backoff ends, so that the owner can keep its calls in order. */
  resumeAll?(): void;
}

/**
 * Proposes one command, and retries until it is answered, fails with a non-retryable error, or times out. The timeout
 * starts at construction. The owner must always call `cancel` when the command ends.
 */
export class RetryingCall<Call, Result> implements RetriedCall {
  readonly #owner: CallOwner<Call, Result>;
  readonly #call: Call;
  readonly #options: CallOptions | undefined;
  /**
   * Restores the caller's trace context. A queued command starts when another command ends, and must not inherit that
   * trace.
   */
  readonly #inOwnTrace = currentTrace();
  /** When the command times out. */
  readonly deadline: number;
  /** Whether `cancel` was called. */
  isEnded = false;
  /** The number of attempts since the proposer last signalled that a retry may succeed. Determines the backoff. */
  #attemptCount = 0;
  /** The abandoned attempts that may still be answered. Created lazily, because attempts are rarely abandoned. */
  #earlierAttempts: Attempts | undefined;
  #retrySignal: AbortSignal | undefined;
  /** Whether any attempt had an unknown outcome, so that the command may have been applied. */
  #mayBeApplied = false;
  #isInFlight = false;
  /** Whether the owner has been told the outcome. Further answers are ignored until `start` is called again. */
  #isSettled = false;
  #lastFailure: unknown;
  #cancelBackoff: Cancel | null = null;

  constructor(owner: CallOwner<Call, Result>, call: Call, options: CallOptions | undefined) {
    const { rules, pendingCalls } = owner;
    this.#owner = owner;
    this.#call = call;
    this.#options = options;
    this.deadline = rules.clock.now() + rules.callTimeoutMs;
    pendingCalls.add(this);
  }

  /**
   * Makes the first attempt, or restarts after a failure with a changed command. Does nothing at the deadline: the
   * timer is about to fire, and one more attempt would make the outcome unknown.
   */
  start(): void {
    this.#isSettled = false;
    if (this.#owner.rules.clock.now() + TIMER_SLACK_MS > this.deadline) return;
    if (this.#inOwnTrace === undefined) this.#attempt();
    else this.#inOwnTrace(() => this.#attempt());
  }

  /** Stops retrying; `answered` and `failed` are no longer called. An attempt in flight may still take effect. */
  cancel(): void {
    if (!this.isEnded) this.#owner.pendingCalls.remove();
    this.#isSettled = this.isEnded = true;
    this.#cancelBackoff?.();
    this.#earlierAttempts?.end();
  }

  /** Whether the call waits to be sent again. */
  get isBackingOff(): boolean {
    return this.#cancelBackoff !== null;
  }

  /** The error of the last attempt that is retried. */
  get lastFailure(): unknown {
    return this.#lastFailure;
  }

  trackLate(request: LateRequest): void {
    if (this.isEnded) request.release();
    else (this.#earlierAttempts ??= new Attempts((value) => this.#onLateAnswer(value))).trackLate(request);
  }

  waitsFor(member: NodeId): boolean {
    return this.#earlierAttempts?.waitsFor(member) === true;
  }

  /** A late refusal does not settle the call, because a later attempt may be applied. */
  #onLateAnswer(value: unknown): void {
    if ((Object(value) as Partial<SessionAnswer>).type !== 'refused') this.#onResolved(value);
  }

  /** Proposes the command once. Uses callbacks instead of `async`, to save a stack frame and a promise per command. */
  #attempt(): void {
    this.#attemptCount++;
    this.#isInFlight = true;
    try {
      this.#retrySignal = this.#owner.proposer.news?.();
      const answer = proposeAttempt(this.#owner.proposer, this.#owner.encode(this.#call), this.#options, this);
      Promise.resolve(answer).then(
        (value) => this.#onResolved(value),
        (error: unknown) => this.#onRejected(error),
      );
    } catch (error) {
      this.#onRejected(error);
    }
  }

  #onResolved(value: unknown): void {
    try {
      const answer = parseAnswer<Result>(value);
      this.#isInFlight = false;
      if (!this.#isSettled) this.#handleAnswer(answer);
    } catch (error) {
      this.#onRejected(error);
    }
  }

  #onRejected(error: unknown): void {
    this.#isInFlight = false;
    if (!this.#isSettled) this.#retryOrFail(error);
  }

  /**
   * Settles the call with the state machine's answer. A rejected command is retried only if the code is `overloaded`.
   */
  #handleAnswer(answer: SessionAnswer<Result>): void {
    if (answer.type !== 'refused') {
      this.#isSettled = true;
      return this.#owner.answered(this.#call, answer);
    }
    const error = refusalError(answer.code, this.#mayBeApplied ? 'unknown' : 'failed');
    if (answer.code === 'overloaded') this.#retryOrFail(error);
    else this.#fail(error);
  }

  #retryOrFail(error: unknown): void {
    const { proposer, rules } = this.#owner;
    // The first retry gets the cached result, which has passed `resultCodec`, and so may be encodable.
    const isHopeless = (isUnencodable(error) && isUnencodable(this.#lastFailure)) || proposer.isFinal?.(error) === true;
    if (!rules.repeat(error) || isHopeless)
      return this.#fail(this.#mayBeApplied ? withUnknownOutcome(error, { suffix: MAYBE_APPLIED }) : error);
    this.#lastFailure = error;
    this.#mayBeApplied ||= !isQuorateError(error) || error.outcome === 'unknown';
    this.#backOff();
  }

  #backOff(): void {
    const { clock, random, minPauseMs, maxPauseMs } = this.#owner.rules;
    const retrySignal = this.#retrySignal;
    if (retrySignal?.aborted === true) this.#attemptCount = 1;
    const delayMs = backOffMs({ backoffMs: minPauseMs, maxBackoffMs: maxPauseMs }, this.#attemptCount, random);
    const owner = this.#owner;
    const resume = (): void => (owner.resumeAll === undefined ? this.resume() : owner.resumeAll());
    const cancel = clock.after(delayMs, resume);
    const unwatch = retrySignal && onAbort(retrySignal, resume);
    this.#cancelBackoff = () => (cancel(), unwatch?.());
    owner.backsOff?.();
  }

  /**
   * Ends the backoff, if there is one, and makes the next attempt.
   *
   * @param hasProgressed - whether an earlier command has ended meanwhile, so that the next backoff is short again
   */
  resume(hasProgressed = false): void {
    if (this.#cancelBackoff === null || this.#isSettled) return;
    this.#cancelBackoff();
    this.#cancelBackoff = null;
    if (hasProgressed || this.#retrySignal?.aborted === true) this.#attemptCount = 0;
    this.start();
  }

  /** Fails the command with a `TimeoutError`. */
  timeOut(): void {
    const outcome: Outcome = this.#mayBeApplied || this.#isInFlight ? 'unknown' : 'failed';
    const details = { outcome, cause: this.#lastFailure };
    this.#fail(new TimeoutError('the call of the session', this.#owner.rules.callTimeoutMs, details));
  }

  #fail(error: unknown): void {
    this.#isSettled = true;
    this.#owner.failed(this.#call, error);
  }
}

const MAYBE_APPLIED = '; an earlier attempt may have been applied';

type TimedCall = Pick<RetryingCall<never, never>, 'deadline' | 'isEnded' | 'timeOut'>;

/**
 * Tracks the pending commands. Keeps the process alive while any is pending, and times them out with one shared timer.
 */
export class PendingCallTracker {
  readonly #clock: Clock;
  readonly #deadlines: Deadlines<TimedCall>;
  #count = 0;
  #releaseProcess: Cancel = () => {};

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#deadlines = new Deadlines({
      clock,
      count: () => this.#count,
      isOpen: (command) => !command.isEnded,
      expire: (command) => command.timeOut(),
    });
  }

  add(command: TimedCall): void {
    if (this.#count++ === 0) this.#releaseProcess = holdProcess(this.#clock);
    if (command.deadline < Infinity) this.#deadlines.add(command, command.deadline);
  }

  /**
   * Records that a command has ended. The timer is kept, because a new timer per command would dominate the cost of a
   * session.
   */
  remove(): void {
    if (--this.#count === 0) this.#releaseProcess();
  }

  /** Stops the timer. Call it after all commands have ended. */
  close(): void {
    this.#deadlines.close();
  }
}

/**
 * Whether the error concerns the session rather than the command. An idempotent command can then be retried in a new
 * session.
 */
export function isSessionFailure({ code }: QuorateError): boolean {
  return code === 'session-expired' || code === 'already-answered' || code === 'too-many-sessions';
}
