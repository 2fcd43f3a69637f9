/**
 * `gather` sends a request to the members of a quorum system, and collects their answers until a quorum has accepted or
 * none is possible. It can start with a few members, and add more when these fail or are slow.
 */
import { ignoreRejection, isPromise } from '../core/callback-results.ts';
import { withCallerStack } from '../core/caller-stack.ts';
import type { Cancel, Clock } from '../core/clock.ts';
import { InvalidOptionError, isQuorateError, QuorateError, TimeoutError } from '../core/errors.ts';
import { isErrorStatus, isServerFailure, responseStatusOf } from '../core/http-status.ts';
import type { NodeId } from '../core/node-id.ts';
import { checkList, checkNumber, checkOptionKeys } from '../core/options.ts';
import { isUsersOwn } from '../core/outcome.ts';
import { isError, reasonOf } from '../core/reason.ts';
import { throwIfFailure } from '../core/response.ts';
import { systemClock } from '../core/system.ts';
import { checkSignal, holdProcess, linkAbortToBody, onAbort, onDeadline } from '../core/waiting/index.ts';
import { hasReached } from './reached.ts';
import { formatSystem, isSystem, type Part, type QuorumSystem } from './system.ts';

/** Asks one member. It should stop when the signal aborts. */
export type MemberRequest<Answer> = (member: NodeId, signal: AbortSignal) => PromiseLike<Answer>;

/** Options of all requests to a quorum. */
export interface QuorumOptions {
  /** The clock for timers. @defaultValue `systemClock` */
  readonly clock?: Clock;
  /**
   * How long to wait, in milliseconds, for a quorum to answer. The same deadline applies to the remaining answers.
   *
   * @defaultValue 5000
   */
  readonly timeoutMs?: number;
  /** Aborts the call, which then rejects with the signal's reason. The request may still have taken effect. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Asks one more member each time this many milliseconds pass without a decision (Dean and Barroso 2013). A good value
   * is the 95th percentile of the response time.
   *
   * @defaultValue never
   */
  readonly hedgeAfterMs?: number;
}

export const QUORUM_KEYS = 'clock timeoutMs signal hedgeAfterMs';

/**
 * The options of a request to a quorum, with `clock` required. Use this type for your own functions that need a clock.
 */
export interface QuorumRequestOptions extends QuorumOptions {
  readonly clock: Clock;
}

/** Options of {@link gather}. */
export interface GatherOptions<Answer> extends QuorumOptions {
  /**
   * Whether an answer counts as a yes: a truthy result is a yes, and a falsy one is a no. `gather` awaits a promise. If
   * it throws, the error counts as that member's error.
   *
   * @defaultValue every answer is a yes, except an `Error`, and a `Response` that is not `ok`
   */
  readonly accepts?: (answer: Answer, member: NodeId) => boolean;
  /**
   * The members to ask first. More are asked if these cannot form a quorum. `[]` asks as few as possible.
   *
   * @defaultValue all members
   */
  readonly first?: readonly NodeId[];
  /**
   * Whether a member may be asked: return false for one that is known to be down. If this function throws, `gather`
   * rejects.
   * @defaultValue always true
   */
  readonly mayAsk?: (member: NodeId) => boolean;
  /**
   * Whether to abort pending requests after the decision. Use it for reads. Accepted answers stay open, so
   * read or cancel their bodies.
   *
   * @defaultValue `false`, because an aborted write leaves a replica out of date
   */
  readonly stopRest?: boolean;
}

/**
 * Options whose `accepts` may also be async.
 *
 * @typeParam Options - the options of {@link gather} or of `sloppyQuorum`
 */
export type WithAsyncAccepts<Options, Answer> = Omit<Options, 'accepts'> & {
  /** See {@link GatherOptions.accepts}. */
  readonly accepts?: (answer: Answer, member: NodeId) => boolean | PromiseLike<boolean>;
};

/** The answers of members so far. */
export interface Gathered<Answer> {
  /** Members whose answer was accepted. */
  readonly yes: ReadonlyMap<NodeId, Answer>;
  /** Members that refused, each with its rejected answer or with an error that shows that the request had no effect. */
  readonly no: ReadonlyMap<NodeId, unknown>;
  /** Members at which the request may or may not have taken effect, each with its error. */
  readonly unknown: ReadonlyMap<NodeId, unknown>;
  /** Members that have not answered yet. */
  readonly pending: readonly NodeId[];
  /**
   * Resolves with all answers once every member has answered, the timeout expires, or the caller aborts. Never rejects.
   */
  readonly settled: Promise<Gathered<Answer>>;
}

/**
 * Sends a request to members. Resolves as soon as a quorum says yes, and rejects as soon as no quorum is possible.
 *
 * A member counts as yes if its answer is accepted. It counts as no if its answer is not accepted, or its error has the
 * outcome `failed`. After any other error, or without an answer, its result is unknown. When a member fails, others are
 * asked at once. No member is asked twice. Answers that arrive after the decision are in `settled`.
 *
 * **An accepted answer is yours.** A timeout or `stopRest` aborts all other requests, but never one whose accepted
 * answer you can still read from. So any object stays open, whatever it holds.
 *
 * If a read must never return an older value than an earlier read, use {@link readRepair}.
 *
 * `gather` uses one timer, or two with hedging.
 *
 * @param request - sends the request to one member, usually with `request` from `quorate/host`
 * @throws QuorumNotReachedError if no quorum says yes, with outcome `failed` or `unknown`. After a timeout, its `cause`
 * is a TimeoutError. Also for `majority([])`, whereas `and()` succeeds at once
 * @throws `signal.reason` if the signal aborts
 * @throws InvalidOptionError
 */
export async function gather<Answer>(
  request: MemberRequest<Answer>,
  system: QuorumSystem,
  options: WithAsyncAccepts<GatherOptions<Answer>, Answer> = {},
): Promise<Gathered<Answer>> {
  checkOptionKeys('gather', options, `${QUORUM_KEYS} accepts first mayAsk stopRest`);
  return await new GatherCall(request, system, options).result;
}

/** The default of the option `timeoutMs`. */
export const DEFAULT_TIMEOUT_MS = 5000;
/** The range of delays that timers support. */
export const DELAY_RANGE = { min: 1, max: 0x7fff_ffff, integer: false };

// The four states of a member. YES means that the member has accepted. The values are ordered, so that `hasReached` can
// test whether the members at or above a state form a quorum. With a quorum at YES, the call succeeds. With a quorum at
// PENDING, the members already asked may be enough. With a quorum only at NOT_ASKED, more members must be asked.
const YES = 1;
/** The member was asked, and has not responded yet. */
const PENDING = 0;
const NOT_ASKED = -1;
/** The member refused or failed, or may not be asked. */
const RULED_OUT = -2;

/** The state of one `gather` call: which members were asked, and how they responded. */
export class GatherCall<Answer> {
  readonly #request: MemberRequest<Answer>;
  readonly #system: QuorumSystem;
  readonly #options: WithAsyncAccepts<GatherOptions<Answer>, Answer>;
  readonly #decision = Promise.withResolvers<Gathered<Answer>>();
  readonly #yes = new Map<NodeId, Answer>();
  readonly #no = new Map<NodeId, unknown>();
  readonly #unknown = new Map<NodeId, unknown>();
  readonly #pending = new Set<NodeId>();
  readonly #controllers = new Map<NodeId, AbortController>();
  /** The state of each member, in the order of `system.members`. */
  readonly #states: number[];
  readonly #settled = Promise.withResolvers<Gathered<Answer>>();
  readonly #releaseKeepAlive: Cancel;
  readonly #cancelTimeout: Cancel;
  #cancelHedge: Cancel | undefined;
  readonly #unwatch: Cancel | undefined;
  #isDecided = false;

  /** Validates the arguments, and sends the first requests. `gather` turns an exception into a rejection. */
  constructor(
    request: MemberRequest<Answer>,
    system: QuorumSystem,
    options: WithAsyncAccepts<GatherOptions<Answer>, Answer>,
  ) {
    const { members } = system;
    const { timeoutMs = DEFAULT_TIMEOUT_MS, signal } = options;
    const clock = options.clock ?? systemClock;
    const { hedgeAfterMs, first } = options;
    checkNumber('timeoutMs', timeoutMs, DELAY_RANGE);
    if (hedgeAfterMs !== undefined) checkNumber('hedgeAfterMs', hedgeAfterMs, DELAY_RANGE);
    const positions = new Map(members.map((member, index) => [member, index]));
    const indexes = checkList('first', first ?? members, 'members').map((member) => positions.get(member) ?? -1);
    if (indexes.includes(-1)) throw new InvalidOptionError('first', first!.join(), 'members of the system');
    checkSignal(signal);
    this.#request = request;
    this.#system = system;
    this.#options = options;
    this.#states = members.map(() => NOT_ASKED);
    if (lacksMembers(system)) {
      this.#settled.resolve(this.#snapshot());
      throw this.#notReachedError();
    }
    this.#releaseKeepAlive = holdProcess(clock);
    const timeOut = (error: TimeoutError): void => this.#giveUp(error, () => this.#notReachedError(error));
    const askOneMore = (): boolean => members.some((_, index) => this.#ask(index));
    this.#cancelTimeout = onDeadline(clock, timeoutMs, () => timeOut(new TimeoutError('a quorum', timeoutMs)));
    const hedge = (ms: number): void => {
      this.#cancelHedge = onDeadline(clock, ms, () => askOneMore() && hedge(ms));
    };
    if (hedgeAfterMs !== undefined) hedge(hedgeAfterMs);
    this.#unwatch = signal && onAbort(signal, () => this.abort(signal.reason));
    for (const index of indexes) this.#ask(index);
    this.#advance();
  }

  get result(): Promise<Gathered<Answer>> {
    return this.#decision.promise.catch((error: unknown) => {
      throw error instanceof QuorumNotReachedError ? withCallerStack(error) : error;
    });
  }

  get isDecided(): boolean {
    return this.#isDecided;
  }

  /** Lets the process exit before the call is decided. */
  unref(): void {
    this.#releaseKeepAlive();
  }

  /** Asks all remaining members, unless the call is decided. */
  askAll(): void {
    for (const index of this.#states.keys()) this.#ask(index);
  }

  /** Ends the call, and aborts all requests, even accepted ones, except that to the member `keep`. */
  abort(reason?: unknown, keep?: NodeId): void {
    this.#giveUp(reason);
    for (const [member, controller] of this.#controllers) if (member !== keep) controller.abort(reason);
  }

  /**
   * Aborts all requests, except those whose accepted answer is an object. Such an answer, a `Response` for example, may
   * have a body that the caller still wants to read.
   */
  #abortRest(reason?: unknown): void {
    for (const [member, controller] of this.#controllers) {
      const answer = this.#yes.get(member);
      if (Object(answer) !== answer) controller.abort(reason);
    }
  }

  /**
   * Sends the request to a member, if allowed. Returns true if it was sent and the call is still undecided. Responses
   * are always handled asynchronously.
   */
  #ask(index: number): boolean {
    const states = this.#states;
    const member = this.#system.members[index]!;
    if (this.#isDecided || states[index] !== NOT_ASKED) return false;
    states[index] = this.#mayAsk(member) ? PENDING : RULED_OUT;
    if (states[index] !== PENDING) return false;
    const controller = new AbortController();
    this.#pending.add(member);
    this.#controllers.set(member, controller);
    const record = (result: Map<NodeId, unknown>, answer: unknown): void => {
      if (!this.#pending.delete(member)) return; // the call has already timed out or been aborted
      result.set(member, answer);
      linkAbortToBody(answer, controller, this.#options.signal);
      states[index] = result === this.#yes ? YES : RULED_OUT;
      this.#advance();
    };
    let hasAnswered = false;
    const onAnswer = (answer: Answer): void | PromiseLike<void> => {
      hasAnswered = true;
      const count = (isYes: boolean): void => record(isYes ? this.#yes : this.#no, answer);
      const verdict = this.#accepts(answer, member);
      return isPromise(verdict) ? verdict.then(count) : count(verdict);
    };
    const request = this.#request;
    new Promise<Answer>((answer) => answer(request(member, controller.signal)))
      .then(onAnswer)
      .catch((error: unknown) => {
        // An error that only passed through `accepts`, such as that of a decoder, says nothing about the request.
        const isPassedOn = hasAnswered && this.#options.accepts !== undefined && !isUsersOwn(error);
        record(hadNoEffect(error) && !isPassedOn ? this.#no : this.#unknown, error);
      });
    return !this.#isDecided;
  }

  #accepts(answer: Answer, member: NodeId): boolean | PromiseLike<boolean> {
    if (this.#options.accepts) return this.#options.accepts(answer, member);
    throwIfFailure('request', answer);
    return true;
  }

  #mayAsk(member: NodeId): boolean {
    const { mayAsk } = this.#options;
    try {
      return !mayAsk || ignoreRejection(mayAsk(member)) !== false;
    } catch (error) {
      this.#giveUp(error); // rethrowing would be an uncaught exception in the hedge timer
      return false;
    }
  }

  /**
   * Asks more members if a quorum needs them, settles the call once the result is certain, and cleans up when no
   * response is pending.
   */
  #advance(): void {
    const canReach = (state: number): boolean => hasReached(this.#system, this.#states, state);
    while (!this.#isDecided && !canReach(PENDING) && canReach(NOT_ASKED))
      for (const index of membersToAsk(this.#system, this.#states)) this.#ask(index);
    if (!this.#isDecided && (canReach(YES) || !canReach(PENDING))) {
      this.#isDecided = true;
      if (canReach(YES)) this.#decision.resolve(this.#snapshot());
      else this.#decision.reject(this.#notReachedError());
      if (this.#options.stopRest) this.#abortRest();
    }
    if (this.#isDecided) this.#releaseKeepAlive();
    if (this.#pending.size > 0) return;
    this.#cancelTimeout();
    this.#cancelHedge?.();
    this.#unwatch?.();
    this.#settled.resolve(this.#snapshot());
  }

  /**
   * Fails the call early, as on a timeout or abort. Marks the outcome at all pending members as unknown, and aborts
   * their requests.
   *
   * @param toError - creates the caller's error, after pending members are marked as unknown
   */
  #giveUp(reason: unknown, toError = (): unknown => reason): void {
    this.#isDecided = true;
    for (const member of this.#pending) this.#unknown.set(member, reason);
    this.#pending.clear();
    this.#advance();
    this.#decision.reject(toError());
    this.#abortRest(reason);
  }

  #snapshot(): Gathered<Answer> {
    return {
      yes: new Map(this.#yes),
      no: new Map(this.#no),
      unknown: new Map(this.#unknown),
      pending: [...this.#pending],
      settled: this.#settled.promise,
    };
  }

  #notReachedError(cause?: unknown): QuorumNotReachedError {
    return new QuorumNotReachedError(this.#system, this.#snapshot(), cause);
  }
}

/**
 * Whether the system needs no votes only because a member list is empty, as in `majority([])`. Such a system would
 * acknowledge a write that no member stored. An explicit `and()` needs no votes by design, and does not count.
 */
function lacksMembers(system: QuorumSystem): boolean {
  const emptySet = system.members.map(() => NOT_ASKED);
  return hasReached(system, emptySet, YES) && !isVacuous(system);
}

/** Whether a system is satisfied by its empty `and()` parts alone, which require no member. */
function isVacuous(part: Part): boolean {
  if (!isSystem(part)) return false;
  if (part.parts.length === 0) return part.isVacuous === true;
  return part.weights.reduce((sum, weight, i) => sum + (isVacuous(part.parts[i]!) ? weight : 0), 0) >= part.threshold;
}

/** Whether an answer is an HTTP response with a 5xx status, which a server or gateway can send after the work. */
function isServerError(answer: unknown): boolean {
  const status = responseStatusOf(answer);
  return isErrorStatus(status) && isServerFailure(status);
}

/** Whether an error proves that the request had no effect. A network error does not, since `request` may send several. */
function hadNoEffect(error: unknown): boolean {
  return isQuorateError(error) && error.outcome === 'failed';
}

/**
 * Returns the indexes of a minimal set of members that must also be asked to make a quorum possible, preferring those
 * listed first. It tries to leave out whole ranges, and bisects a range if that fails, so each needed member costs
 * O(log members) evaluations.
 */
function membersToAsk(system: QuorumSystem, states: readonly number[]): number[] {
  const trialStates = states.slice();
  const unasked = [...states.keys()].filter((index) => states[index] === NOT_ASKED);
  const leaveOut = (from: number, to: number): void => {
    for (let i = from; i < to; i++) trialStates[unasked[i]!] = RULED_OUT;
    if (from === to || hasReached(system, trialStates, NOT_ASKED)) return;
    for (let i = from; i < to; i++) trialStates[unasked[i]!] = NOT_ASKED;
    if (to - from === 1) return;
    const middle = (from + to) >> 1;
    leaveOut(middle, to);
    leaveOut(from, middle);
  };
  leaveOut(0, unasked.length);
  return unasked.filter((index) => trialStates[index] === NOT_ASKED);
}

/** The maximum number of unknown members, and of refusals, whose reasons the message includes. */
const MAX_REASONS = 3;

/** Describes a member's error, or an answer that `accepts` rejected. The answer may be private, so it is not quoted. */
function reasonOfRefusal(refusal: unknown): string {
  if (isError(refusal)) return reasonOf(refusal);
  const status = responseStatusOf(refusal);
  return isErrorStatus(status) ? `status ${status}` : 'its answer was not accepted';
}

/**
 * No quorum said yes. Code `quorum-not-reached`. It holds the answers so far. The outcome is `failed` only if all
 * members refused; otherwise the request may have taken effect at some members, or still may.
 */
export class QuorumNotReachedError extends QuorateError implements Gathered<unknown> {
  static override get name(): string {
    return 'QuorumNotReachedError';
  }

  /** @internal */
  override ofQuorate?(): void {}

  declare readonly yes: ReadonlyMap<NodeId, unknown>;
  declare readonly no: ReadonlyMap<NodeId, unknown>;
  declare readonly unknown: ReadonlyMap<NodeId, unknown>;
  declare readonly pending: readonly NodeId[];
  declare readonly settled: Promise<Gathered<unknown>>;

  /** @param cause - the TimeoutError, if the request timed out */
  constructor(system: QuorumSystem, gathered: Gathered<unknown>, cause?: unknown) {
    const { yes, no, unknown, pending } = gathered;
    const summary = `${yes.size} agreed, ${no.size} refused or could not be reached, ${unknown.size} unknown, ${pending.length} pending`;
    const reasons = [
      ...Array.from(unknown, ([id, error]) => `; ${id}: ${reasonOf(error)}`).slice(0, MAX_REASONS),
      ...Array.from(no, ([id, refusal]) => `; ${id}: ${reasonOfRefusal(refusal)}`).slice(0, MAX_REASONS),
    ];
    const mayBeDone = yes.size + unknown.size + pending.length > 0 || [...no.values()].some(isServerError);
    const outcome = mayBeDone ? 'unknown' : 'failed';
    const message = lacksMembers(system)
      ? 'a quorum without members cannot agree to anything; wait until the list of members is filled'
      : `${describeQuorum(system)} must agree: ${summary}${reasons.join('')}`;
    super('quorum-not-reached', message, { cause, outcome });
    Object.assign(this, gathered);
  }
}

/**
 * Describes the required quorum: `2 of 3 members (a, b, c)` for a simple threshold, or else the system's expression.
 */
function describeQuorum(system: QuorumSystem): string {
  const { members, threshold, parts, weights } = system;
  const isSimpleThreshold = parts.every((part, i) => typeof part === 'string' && weights[i] === 1);
  return isSimpleThreshold ? `${threshold} of ${members.length} members (${members.join(', ')})` : formatSystem(system);
}
