/**
 * The client's side of a session. It numbers each command and retries it, and the log drops the duplicates. The
 * proposer's `news` signal ends a retry's backoff early.
 */
import { checkBytes, copyBytes } from '../../core/bytes.ts';
import { isOwnTimeout, rejectWithCallerStack } from '../../core/caller-stack.ts';
import type { Cancel, Clock } from '../../core/clock.ts';
import { LinkedMap } from '../../core/collections/linked-map.ts';
import { NumberMap } from '../../core/collections/number-map.ts';
import { ClosedError, isQuorateError, OverloadedError, QuorateError } from '../../core/errors.ts';
import { inMicrotask } from '../../core/microtask.ts';
import { streamOf } from '../../core/random.ts';
import { checkSignal, onAbort, withTimeout, Lifetime } from '../../core/waiting/index.ts';
import { isExpectedError } from '../driver/node-events.ts';
import { checkCallOptions, type CallOptions } from '../requests/call-options.ts';
import { openCall } from '../requests/open-calls.ts';
import { outsideTrace } from '../requests/traced.ts';
import { parseAnswer, SessionExpiredError, unexpectedAnswerError, type SessionAnswer } from './answer.ts';
import type { RetriedCall } from './attempts.ts';
import { FIRST_ORDERED_SEQUENCE } from './command-order.ts';
import { forSession } from './node-proposer.ts';
import {
  RetryingCall,
  PendingCallTracker,
  proposeAttempt,
  type CallOwner,
  type Proposer,
  type SessionRetryRules,
} from './retrying-call.ts';
import { encodeSessionCommand, type SessionCommand } from './session-command.ts';
import { resolveOptions, type ResolvedOptions, type SessionOptions } from './session-options.ts';

/** The status of a {@link Session}. */
export interface SessionStatus {
  /** How many commands were sent and are not answered yet. */
  readonly outstanding: number;
  /** How many commands wait to be sent. */
  readonly waiting: number;
  /** Whether the log has forgotten the session, as far as is known here. The next command opens it again. */
  readonly expired: boolean;
}

/** A client's session with a replicated log. Made by {@link openSession}. */
export interface Session<Result = unknown> extends AsyncDisposable {
  /** The id of the session. */
  readonly id: string;
  /** The session's number in the log: the index at which the session was last opened. */
  readonly number: number;
  /**
   * Applies a command exactly once, and resolves with its result. Retries until there is an answer. Commands beyond
   * `maxOutstanding`, or beyond 6 MiB, wait for their turn. Concurrent commands are applied in the order of the calls.
   * If the log has forgotten the session, it is opened again.
   *
   * @throws SessionExpiredError with outcome `unknown` when the log has forgotten the session, and an earlier attempt at
   *   this command may have been applied; with outcome `failed` and a `cause` when the session cannot be opened again
   * @throws NotLeaderError on a removed member, and on a follower of a log that does not forward commands
   * @throws QuorateError with code `result-not-kept` when the command was applied, but its result is too large or
   *   cannot be encoded
   * @throws QuorateError with code `already-answered` and outcome `unknown` when another client uses the session; the
   *   session then expires
   * @throws OverloadedError with outcome `failed` when `maxWaiting` commands are already waiting
   * @throws ClosedError when the session is closed; outcome `failed` if the command was not proposed yet, otherwise
   *   `unknown`
   * @throws TimeoutError after `callTimeoutMs`, when that is set; its `cause` is the last failure
   * @throws the signal's reason when the signal aborts; the command is applied once or not at all
   * @throws any error of the log that is not retried, such as `too-large` or `closed`
   */
  propose(payload: Uint8Array, options?: CallOptions): Promise<Result>;
  /** Returns the current status of the session. */
  status(): SessionStatus;
  /**
   * Closes the session: rejects pending calls, and asks the log once to forget the session. If that request is lost,
   * the session expires later. Closing twice is harmless.
   */
  close(): Promise<void>;
}

/**
 * How many keep-alives an idle session sends per session timeout. The number is high so that the session survives the
 * loss of many keep-alives. It also exceeds 16, so that the log's clock keeps up with real time: each command advances
 * that clock by at most a sixteenth of the timeout.
 */
const KEEP_ALIVES_PER_TIMEOUT = 20;

/**
 * Each session starts its sequence numbers at an offset that is derived from its id, in a range of this size. The
 * numbers still fit into four bytes after sixty million commands.
 */
const SEQUENCE_OFFSET_RANGE = 2 ** 26;

/** The limit on unanswered bytes per session. More would overflow the send queue, and cause repeated retries. */
const WINDOW_BYTES = 6 * 1024 ** 2;

/** How long closing waits for the log. Without a majority there is no answer, and the session expires. */
const CLOSE_TIMEOUT_MS = 1000;

/**
 * Opens a session with a log whose state machine is wrapped by {@link withSessions}. Like a command, the request to
 * open is retried until the log answers. On a follower, the session forwards its commands to the leader.
 *
 * Not needed for commands that may be applied twice; see {@link plainCommand}. A session is not a lock, and does not
 * show that its client is alive.
 *
 * @throws InvalidOptionError
 * @throws NotLeaderError on a follower of a log that does not forward commands: use a `LeaderRoute`
 * @throws QuorateError with code `session-in-use` when another client has used the id; with code `too-many-sessions`
 * when `maxSessions` is reached
 * @throws TimeoutError after `callTimeoutMs`, when that is set; its `cause` is the last failure
 * @throws the signal's reason when the signal aborts. If the log opens the session after that, the session is closed
 * again. A session with an `id` that you gave is left to expire instead, since you may open it again
 */
export async function openSession<Result>(
  proposer: Proposer<Result>,
  options: SessionOptions = {},
): Promise<Session<Result>> {
  const resolved = resolveOptions(options);
  proposer = forSession(proposer);
  let lastAttempt: Promise<SessionAnswer> | undefined;
  const trackingProposer: Proposer = {
    propose: (command, settings, call?: RetriedCall) =>
      (lastAttempt = proposeAttempt(proposer, command, settings, call)),
    passesLateAnswers: true,
    news: proposer.news?.bind(proposer),
    isFinal: proposer.isFinal,
  };
  try {
    return new ClientSession(proposer, resolved, await open(trackingProposer, resolved, resolved.signal));
  } catch (error) {
    const mayBeOpen = lastAttempt !== undefined && !(isQuorateError(error) && error.outcome === 'failed');
    if (mayBeOpen && options.id === undefined) closeUnused(proposer, resolved, lastAttempt!).catch(ignoreCloseError);
    throw error;
  }
}

/** Closes an abandoned session, so that it does not count against `maxSessions` until it expires. */
async function closeUnused(
  proposer: Proposer,
  { id, rules: { clock } }: ResolvedOptions,
  lastAttempt: Promise<SessionAnswer>,
): Promise<void> {
  const lateAnswer = await lastAttempt.then(parseAnswer).catch(() => null);
  const answer = lateAnswer ?? (await proposeOnce(proposer, { type: 'open', stampMs: stampMs(clock), id }));
  if (answer.type !== 'opened') return;
  await proposeOnce(proposer, { type: 'close', stampMs: stampMs(clock), session: answer.session });
}

type OpenedAnswer = SessionAnswer & { readonly type: 'opened' };

/**
 * Proposes an `open` command, and retries until the log answers.
 *
 * @param ownNumber - the number of the caller's session, if the log may still have it
 */
async function open(
  proposer: Proposer,
  { id, rules }: Pick<ResolvedOptions, 'id' | 'rules'>,
  signal: AbortSignal | undefined,
  ownNumber?: number,
): Promise<OpenedAnswer> {
  const command = (): Uint8Array => encodeSessionCommand({ type: 'open', stampMs: stampMs(rules.clock), id });
  const answer = await proposeWithRetries(proposer, rules, command, signal);
  if (answer.type !== 'opened') throw unexpectedAnswerError(answer);
  if (answer.used && answer.session !== ownNumber) {
    const message = `commands of session ${id} were applied before; every session needs its own id`;
    throw new QuorateError('session-in-use', message);
  }
  return answer;
}

function stampMs(clock: Clock): number {
  return Math.min(Math.max(Math.floor(clock.wall()), 0), Number.MAX_SAFE_INTEGER);
}

async function proposeWithRetries<Result>(
  proposer: Proposer<Result>,
  rules: SessionRetryRules,
  command: () => Uint8Array,
  signal: AbortSignal | undefined,
): Promise<SessionAnswer<Result>> {
  const options = signal && { signal };
  const pendingCalls = new PendingCallTracker(rules.clock);
  let attempts: RetryingCall<null, Result> | undefined;
  try {
    return await openCall<SessionAnswer<Result>>(Infinity, options, ({ resolve, reject }) => {
      const owner: CallOwner<null, Result> = {
        proposer,
        rules,
        pendingCalls,
        encode: command,
        answered: (_, answer) => resolve(answer),
        failed: (_, error) => reject(error),
      };
      attempts = new RetryingCall(owner, null, options);
      attempts.start();
    });
  } finally {
    attempts?.cancel();
    pendingCalls.close();
  }
}

/** A proposed command whose promise has not settled yet. */
class PendingCommand<Result> {
  /** Valid only until the first attempt is sent: the caller may then reuse the bytes. */
  payload: Uint8Array;
  /** The length of the payload. */
  readonly length: number;
  /** The bytes of the last attempt, which end with the payload; `null` before the first attempt. */
  sent: Uint8Array | null = null;
  readonly resolve: (result: Result | Promise<never>) => void;
  readonly reject: (reason: unknown) => void;
  readonly signal: AbortSignal | undefined;
  /** Removes the abort listener. */
  unwatch: Cancel | undefined = undefined;
  /** The sequence number; 0 while the call is queued. */
  sequence = 0;
  /** When the call got its sequence number. */
  begunAt = 0;
  /** The retry loop, which starts when the call leaves the queue. */
  readonly attempts: RetryingCall<PendingCommand<Result>, Result>;

  constructor(
    owner: CallOwner<PendingCommand<Result>, Result>,
    payload: Uint8Array,
    options: CallOptions | undefined,
    resolve: (result: Result | Promise<never>) => void,
    reject: (reason: unknown) => void,
  ) {
    this.payload = payload;
    this.length = payload.length;
    this.resolve = resolve;
    this.reject = reject;
    this.signal = options?.signal;
    this.attempts = new RetryingCall(owner, this, options);
  }
}

class ClientSession<Result> implements Session<Result> {
  readonly #proposer: Proposer<Result>;
  readonly #options: ResolvedOptions;
  /** The commands in flight, by sequence number. */
  readonly #outstanding = new NumberMap<PendingCommand<Result>>();
  /** The lowest unanswered sequence number. */
  #lowest = 1;
  /** Commands that were not applied because the session had expired. They are sent first once it is reopened. */
  readonly #awaitingReopen = new Set<PendingCommand<Result>>();
  /** The queued commands, in call order. */
  readonly #waiting = new LinkedMap<PendingCommand<Result>, PendingCommand<Result>>();
  readonly #owner: CallOwner<PendingCommand<Result>, Result>;
  /**
   * A hash of the session id, added to every sequence number sent. It guards against a collision: if the cluster's log
   * is replaced, the new log may give this session's number to another client. Their sequence numbers are then far
   * apart, so one session is refused, and neither receives the other's results.
   */
  readonly #offset: number;
  #opened!: OpenedAnswer;
  #nextSequence = 1;
  #outstandingBytes = 0;
  #idleSince = 0;
  /** The log has seen the session at this time or later. */
  #usedAt = 0;
  #expired = false;
  /** Whether `#expired` is only presumed, from the idle time. */
  #mayBeOpen = false;
  /** The leader is not waiting for any sequence number up to this one. */
  #passedSequence = 0;
  /**
   * Set from a failed attempt until no command is in flight. New commands wait meanwhile: the leader would refuse them,
   * because it lacks a predecessor.
   */
  #isRecovering = false;
  /** The value of `#lowest` when commands were last resent. */
  #lowestAtResend = 1;
  /** Aborts the reopening of the session; `null` if no reopening is in progress. */
  #opening: AbortController | null = null;
  readonly #lifetime = new Lifetime('the session');
  #cancelKeepAlive: Cancel | null = null;

  constructor(proposer: Proposer<Result>, options: ResolvedOptions, opened: OpenedAnswer) {
    this.#proposer = proposer;
    this.#options = options;
    this.#offset = FIRST_ORDERED_SEQUENCE + (streamOf(options.id) % SEQUENCE_OFFSET_RANGE);
    const { rules } = options;
    this.#owner = {
      proposer,
      rules,
      pendingCalls: new PendingCallTracker(rules.clock),
      encode: (call) => this.#encode(call),
      answered: (call, answer) => this.#handleAnswer(call, answer),
      failed: (call, error) => this.#handleFailure(call, error),
      backsOff: () => {
        this.#isRecovering = true;
        this.#checkForGap();
      },
      resumeAll: () => this.#resendInOrder(),
    };
    this.#adopt(opened);
  }

  get id(): string {
    return this.#options.id;
  }

  get number(): number {
    return this.#opened.session;
  }

  propose(payload: Uint8Array, options?: CallOptions): Promise<Result> {
    return new Promise((resolve, reject) => {
      checkBytes('payload', payload);
      checkCallOptions('propose', options, 'signal', this.#options.reporter);
      this.#lifetime.requireOpen();
      const signal = checkSignal(options?.signal);
      const { maxWaiting } = this.#options;
      if (this.#waiting.size >= maxWaiting + this.#freeSlots) {
        throw new OverloadedError('the command queue of the session', maxWaiting);
      }
      const call = new PendingCommand(this.#owner, payload, options, resolve, reject);
      call.unwatch = signal && onAbort(signal, () => this.#reject(call, signal.reason));
      if (this.#outstanding.size === 0) this.#expireIfIdle();
      if (this.#mayBegin(call)) return this.#begin(call);
      call.payload = copyBytes(payload);
      this.#waiting.set(call, call);
      this.#sendQueued();
    });
  }

  status(): SessionStatus {
    const waiting = this.#waiting.size + this.#awaitingReopen.size;
    return { outstanding: this.#outstanding.size, waiting, expired: this.#expired };
  }

  close(): Promise<void> {
    return this.#lifetime.close(() => this.#close());
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Adopts the session that the log has opened. */
  #adopt(opened: OpenedAnswer): void {
    this.#opened = opened;
    this.#expired = this.#mayBeOpen = false;
    this.#usedAt = this.#idleSince = this.#options.rules.clock.now();
    if (this.#options.keepAlive) this.#armKeepAlive();
  }

  /** How many more commands may be outstanding. */
  get #freeSlots(): number {
    const limit = Math.min(this.#options.maxOutstanding, this.#opened.limits.maxOutstanding);
    return this.#expired ? 0 : Math.max(limit - (this.#nextSequence - this.#lowest), 0);
  }

  #mayBegin(call: PendingCommand<Result>): boolean {
    const isNext = (this.#waiting.first ?? call) === call;
    return isNext && !this.#isRecovering && this.#freeSlots > 0 && this.#outstandingBytes < WINDOW_BYTES;
  }

  /** Sends queued commands while the limits allow it. */
  #sendQueued(): void {
    if (this.#expired) return this.#reopenIfNeeded();
    for (let next = this.#waiting.first; next !== undefined && this.#mayBegin(next); next = this.#waiting.first) {
      this.#waiting.delete(next);
      this.#begin(next);
    }
  }

  #begin(call: PendingCommand<Result>): void {
    call.sequence = this.#nextSequence++;
    call.begunAt = this.#options.rules.clock.now();
    this.#outstanding.set(call.sequence, call);
    this.#outstandingBytes += call.length;
    call.attempts.start();
  }

  /** Resends all commands that back off, oldest first. */
  #resendInOrder(): void {
    const hasProgressed = this.#lowest !== this.#lowestAtResend;
    this.#lowestAtResend = this.#lowest;
    for (let sequence = this.#lowest, end = this.#nextSequence; sequence < end; sequence++)
      this.#outstanding.get(sequence)?.attempts.resume(hasProgressed);
  }

  /** Waits for a microtask, because one abort, timer or `close` may end many commands. */
  #checkForGap(): void {
    if (this.#isRecovering && this.#lowest - 1 > this.#passedSequence) inMicrotask(() => this.#skipGap());
  }

  /**
   * The leader refuses the successors of a command that never got into order, such as one that was too large or aborted.
   * Once all are back, they are resent without a backoff: their `lowest` now tells the leader not to wait.
   */
  #skipGap(): void {
    const next = this.#outstanding.get(this.#lowest)?.attempts;
    if (this.#lowest - 1 <= this.#passedSequence || !isQuorateError(next?.lastFailure, 'overloaded')) return;
    for (let sequence = this.#nextSequence - 1; sequence >= this.#lowest; sequence--)
      if (this.#outstanding.get(sequence)?.attempts.isBackingOff === false) return;
    this.#passedSequence = this.#lowest - 1;
    this.#resendInOrder();
  }

  #encode(call: PendingCommand<Result>): Uint8Array {
    const { sent, length } = call;
    const payload = sent === null ? call.payload : sent.subarray(sent.length - length);
    const stamp = stampMs(this.#options.rules.clock);
    const [session, sequence, lowest] = [this.number, this.#offset + call.sequence, this.#offset + this.#lowest];
    call.sent = encodeSessionCommand({ type: 'command', stampMs: stamp, session, sequence, lowest, payload });
    return call.sent;
  }

  #handleAnswer(call: PendingCommand<Result>, answer: SessionAnswer<Result>): void {
    if (this.#options.keepAlive) this.#idleSince = this.#options.rules.clock.now();
    this.#usedAt = Math.max(this.#usedAt, call.begunAt);
    this.#passedSequence = Math.max(this.#passedSequence, call.sequence);
    if (answer.type !== 'result') return this.#reject(call, unexpectedAnswerError(answer));
    call.resolve(answer.result);
    this.#end(call);
  }

  #handleFailure(call: PendingCommand<Result>, error: unknown): void {
    const isExpired = error instanceof SessionExpiredError;
    // `already-answered` means that another client now has this session's number, so treat this session as expired too.
    if (isExpired || isQuorateError(error, 'already-answered')) this.#expire();
    if (!isExpired || error.outcome === 'unknown') return this.#reject(call, error);
    // The network may have duplicated the request. If a copy was applied, the session has lived this long since.
    const minLifeMs = this.#proposer.evictsAfterMs ?? this.#opened.limits.sessionTimeoutMs;
    if (this.#options.rules.clock.now() - call.begunAt >= minLifeMs)
      return this.#reject(call, new SessionExpiredError('unknown'));
    this.#removeOutstanding(call);
    this.#awaitingReopen.add(call);
    this.#reopenIfNeeded();
  }

  #reject(call: PendingCommand<Result>, reason: unknown): void {
    if (isOwnTimeout(reason, call.signal)) call.resolve(rejectWithCallerStack(reason));
    else call.reject(reason);
    this.#end(call);
  }

  /** Cleans up a settled call. Its sequence number now counts as answered, so the log no longer applies the command. */
  #end(call: PendingCommand<Result>): void {
    call.unwatch?.();
    call.attempts.cancel();
    if (!this.#removeOutstanding(call)) {
      this.#waiting.delete(call);
      this.#awaitingReopen.delete(call);
    }
    this.#checkForGap();
    this.#sendQueued();
  }

  /** Removes a call from the outstanding commands. Returns whether the call was in flight. */
  #removeOutstanding({ sequence, length }: PendingCommand<Result>): boolean {
    const wasInFlight = this.#outstanding.delete(sequence);
    if (wasInFlight) this.#outstandingBytes -= length;
    while (this.#lowest < this.#nextSequence && this.#outstanding.get(this.#lowest) === undefined) this.#lowest++;
    if (this.#outstanding.size === 0) this.#isRecovering = false;
    return wasInFlight;
  }

  /**
   * Marks the session as expired. Commands in flight still wait for the log's answer, since they may have been applied.
   */
  #expire(): void {
    this.#expired = true;
    this.#cancelKeepAlive?.();
  }

  /**
   * After a long idle time, has the session opened again before the next command. If that command's first attempt were
   * lost instead, the expiry would leave its outcome unknown.
   */
  #expireIfIdle(): void {
    const idleMs = this.#options.rules.clock.now() - this.#usedAt;
    if (this.#expired || idleMs <= this.#opened.limits.sessionTimeoutMs) return;
    this.#mayBeOpen = true;
    this.#expire();
  }

  /** Reopens the session for commands that were certainly not applied, once no command is in flight. */
  #reopenIfNeeded(): void {
    const isNeeded = this.#waiting.size + this.#awaitingReopen.size > 0 && !this.#lifetime.isClosed;
    if (!isNeeded) this.#opening?.abort();
    if (!isNeeded) this.#opening = null;
    else if (this.#opening === null && this.#outstanding.size === 0)
      void this.#reopen((this.#opening = new AbortController()));
  }

  async #reopen(opening: AbortController): Promise<void> {
    const { id, rules } = this.#options;
    try {
      const options = { id, rules: { ...rules, callTimeoutMs: Infinity } };
      const opened = await open(this.#proposer, options, opening.signal, this.#mayBeOpen ? this.number : undefined);
      if (this.#opening !== opening) return;
      this.#opening = null;
      this.#adopt(opened);
      const postponed = [...this.#awaitingReopen].sort((a, b) => a.sequence - b.sequence);
      this.#awaitingReopen.clear();
      for (const call of postponed) this.#begin(call);
      this.#sendQueued();
    } catch (error) {
      if (this.#opening !== opening) return;
      this.#opening = null;
      this.#rejectWaiting(() => new SessionExpiredError('failed', error));
    }
  }

  #rejectWaiting(toReason: () => unknown): void {
    const waiting = [...this.#awaitingReopen, ...this.#waiting.values()];
    // Dequeue all first, or rejecting one call would send the next.
    for (const call of waiting) this.#waiting.delete(call);
    for (const call of waiting) this.#reject(call, toReason());
  }

  async #close(): Promise<void> {
    this.#cancelKeepAlive?.();
    this.#rejectWaiting(() => new ClosedError('the session'));
    for (const call of this.#outstanding.values()) {
      this.#reject(call, new ClosedError('the session', { outcome: 'unknown' }));
    }
    this.#owner.pendingCalls.close();
    if (this.#expired) return;
    const { clock } = this.#options.rules;
    const command = { type: 'close', stampMs: stampMs(clock), session: this.number } as const;
    const limit = { clock, timeoutMs: CLOSE_TIMEOUT_MS, what: 'closing the session' };
    await withTimeout(limit, (signal) => proposeOnce(this.#proposer, command, signal)).catch(ignoreCloseError);
  }

  get #keepAliveMs(): number {
    return this.#opened.limits.sessionTimeoutMs / KEEP_ALIVES_PER_TIMEOUT;
  }

  #armKeepAlive(): void {
    const { clock } = this.#options.rules;
    const dueIn = this.#idleSince + this.#keepAliveMs - clock.now();
    this.#cancelKeepAlive = clock.after(Math.max(dueIn, 0), () => void outsideTrace(() => this.#keepAlive()));
  }

  /** Sends a keep-alive if the session is idle. A failure is not retried: the next keep-alive serves as the retry. */
  async #keepAlive(): Promise<void> {
    const { clock } = this.#options.rules;
    // Compute the due time exactly as `#armKeepAlive` does. With different floating-point rounding, the timer could
    // re-arm with zero delay forever on a virtual clock.
    if (clock.now() < this.#idleSince + this.#keepAliveMs) return this.#armKeepAlive();
    this.#idleSince = clock.now();
    this.#armKeepAlive();
    const session = this.number;
    // No offset before the first command: a `lowest` above 1 would make reopening fail with `session-in-use`.
    const lowest = this.#lowest === 1 ? 1 : this.#offset + this.#lowest;
    const command = { type: 'keepAlive', stampMs: stampMs(clock), session, lowest } as const;
    const answer = await proposeOnce(this.#proposer, command).catch((error: unknown) => {
      if (!isExpectedError(error)) this.#options.report(error);
    });
    if (answer?.type === 'done') this.#usedAt = clock.now();
    const isExpired = answer?.type === 'refused' && answer.code === 'session-expired';
    if (isExpired && !this.#lifetime.isClosed && session === this.number) this.#expire();
  }
}

async function proposeOnce(proposer: Proposer, command: SessionCommand, signal?: AbortSignal): Promise<SessionAnswer> {
  return parseAnswer(await proposer.propose(encodeSessionCommand(command), signal && { signal }));
}

/** Ignores a failure to close a session: the log expires the session after its timeout. */
function ignoreCloseError(): void {}
