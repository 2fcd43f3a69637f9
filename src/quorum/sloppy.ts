/**
 * Sloppy quorums, as in Dynamo. The homes of a key are the members that should store it. If a home does not respond, a
 * fallback member stores the value in its place, and counts towards the quorum.
 */
import type { Cancel, Clock } from '../core/clock.ts';
import type { NodeId } from '../core/node-id.ts';
import { checkList, checkNumber, checkOptionKeys, pickOptions } from '../core/options.ts';
import { systemClock } from '../core/system.ts';
import { onAbort, onDeadline } from '../core/waiting/index.ts';
import {
  DEFAULT_TIMEOUT_MS,
  DELAY_RANGE,
  GatherCall,
  QUORUM_KEYS,
  QuorumNotReachedError,
  type Gathered,
  type GatherOptions,
  type WithAsyncAccepts,
} from './gather.ts';
import { checkMembers } from './majority.ts';
import { or, type QuorumSystem } from './system.ts';

/** Options of {@link sloppyQuorum}. */
export interface SloppyQuorumOptions<Answer> extends Omit<GatherOptions<Answer>, 'first' | 'mayAsk'> {
  /**
   * Members that take a write when a home (a member that should store the key) fails or is slow. They are asked in this
   * order. None of them may be a home.
   */
  readonly fallbacks: readonly NodeId[];
  /**
   * How long to wait for a home before the next fallback is asked, in milliseconds.
   *
   * @defaultValue half of the time that is left of `timeoutMs`
   */
  readonly hedgeAfterMs?: number;
}

/** The member that stored a value in a sloppy quorum, and its answer. */
export interface Held<Answer> {
  /** The member that stores the value: the home itself, or a fallback that keeps a hint for the home. */
  readonly by: NodeId;
  readonly answer: Answer;
}

/**
 * Writes to the homes of a key, which are the members that should store it. For each home that fails or is slow, it
 * writes to a fallback (Dynamo 2007, section 4.6). The fallback keeps the value in {@link Hints} and delivers it when
 * the home recovers (hinted handoff).
 *
 * A fallback counts for one home. If that home no longer needs it, the fallback may be asked again, for another home.
 *
 * Writes succeed while most homes are down, but **a later read may miss them** until the hints are delivered. If a
 * fallback is lost, so are its hints. Use it for data whose versions can be merged later.
 *
 * @param request - sends the write to one member. For a fallback, `hintFor` is the home that it replaces; for a home,
 * `hintFor` is null
 * @param homes - the quorum system of the homes
 * @returns the same result as {@link gather}, with one entry for each home
 * @throws QuorumNotReachedError if the write is not stored for a quorum of homes. For each home that failed, it holds
 * another QuorumNotReachedError
 * @throws `signal.reason` if the signal aborts
 * @throws InvalidOptionError
 */
export async function sloppyQuorum<Answer>(
  request: (member: NodeId, signal: AbortSignal, hintFor: NodeId | null) => PromiseLike<Answer>,
  homes: QuorumSystem,
  options: WithAsyncAccepts<SloppyQuorumOptions<Answer>, Answer>,
): Promise<Gathered<Held<Answer>>> {
  checkOptionKeys('sloppyQuorum', options, `${QUORUM_KEYS} accepts stopRest fallbacks`);
  const fallbacks = checkList('fallbacks', options.fallbacks, 'members');
  checkMembers('fallbacks', [...homes.members, ...fallbacks]);
  if (options.hedgeAfterMs !== undefined) checkNumber('hedgeAfterMs', options.hedgeAfterMs, DELAY_RANGE);
  return await new SloppyCall(request, homes, fallbacks, options).quorum.result;
}

/** The write for one home, which succeeds once the home or a fallback has accepted it. */
class HomeWrite<Answer> {
  readonly home: NodeId;
  readonly result = Promise.withResolvers<Held<Answer>>();
  /** The requests that are pending or accepted, by member. */
  readonly calls = new Map<NodeId, GatherCall<Answer>>();
  /** The fallbacks that are assigned to this write. A fallback stands in for only one home at a time. */
  readonly reservedFallbacks = new Set<NodeId>();
  readonly failedCalls: GatherCall<Answer>[] = [];
  /** The members that refused the write, each with its answer or error. */
  readonly no = new Map<NodeId, unknown>();
  /** The members at which the write may or may not have taken effect, each with its error. */
  readonly unknown = new Map<NodeId, unknown>();
  /** The member that accepted the write, and its answer. */
  accepted: Held<Answer> | undefined;
  isOpen = true;
  cancelHedge: Cancel | undefined;

  constructor(home: NodeId) {
    this.home = home;
  }

  /**
   * Whether this write may still release a fallback for another home. It keeps at most one fallback, and none if the
   * home itself accepts.
   */
  get mayFreeFallback(): boolean {
    return this.reservedFallbacks.size > (this.calls.has(this.home) ? 0 : 1);
  }
}

/** The state of one `sloppyQuorum` call, whose homes share the fallbacks. */
class SloppyCall<Answer> {
  /** Counts the homes whose write has succeeded. */
  readonly quorum: GatherCall<Held<Answer>>;
  readonly #request: Parameters<typeof sloppyQuorum<Answer>>[0];
  readonly #options: WithAsyncAccepts<SloppyQuorumOptions<Answer>, Answer>;
  readonly #clock: Clock;
  readonly #deadline: number;
  readonly #fallbacks: readonly NodeId[];
  readonly #freeFallbacks: NodeId[];
  readonly #writes: HomeWrite<Answer>[] = [];
  /** The writes that need another fallback, oldest first. */
  readonly #awaitingFallback = new Set<HomeWrite<Answer>>();

  constructor(
    request: Parameters<typeof sloppyQuorum<Answer>>[0],
    homes: QuorumSystem,
    fallbacks: readonly NodeId[],
    options: WithAsyncAccepts<SloppyQuorumOptions<Answer>, Answer>,
  ) {
    this.#request = request;
    this.#options = options;
    this.#clock = options.clock ?? systemClock;
    this.#deadline = this.#clock.now() + (options.timeoutMs ?? DEFAULT_TIMEOUT_MS);
    this.#fallbacks = fallbacks;
    this.#freeFallbacks = [...fallbacks];
    const quorumOptions = pickOptions(options, 'clock timeoutMs signal stopRest');
    this.quorum = new GatherCall((home, signal) => this.#startWrite(home, signal), homes, quorumOptions);
    const onDecided = (): void => {
      if (options.stopRest) for (const write of this.#writes) this.#stop(write);
      this.#assignFallbacks();
    };
    this.quorum.result.then(onDecided, onDecided);
  }

  get #remainingMs(): number {
    return Math.max(1, this.#deadline - this.#clock.now());
  }

  #startWrite(home: NodeId, signal: AbortSignal): Promise<Held<Answer>> {
    const write = new HomeWrite<Answer>(home);
    this.#writes.push(write);
    onAbort(signal, () => {
      write.result.reject(signal.reason);
      write.accepted = undefined;
      this.#stop(write, signal.reason);
    });
    this.#ask(write, home);
    return write.result.promise;
  }

  /** Starts a timer that requests another fallback if the write is still unanswered by then. */
  #hedgeLater(write: HomeWrite<Answer>): void {
    write.cancelHedge ??= onDeadline(this.#clock, this.#options.hedgeAfterMs ?? this.#remainingMs / 2, () => {
      write.cancelHedge = undefined;
      this.#awaitingFallback.add(write);
      this.#assignFallbacks();
    });
  }

  #ask(write: HomeWrite<Answer>, member: NodeId): void {
    this.#hedgeLater(write);
    const request = this.#request;
    const hintFor = member === write.home ? null : write.home;
    const options = { ...pickOptions(this.#options, 'clock signal accepts'), timeoutMs: this.#remainingMs };
    const call = new GatherCall((_, signal) => request(member, signal, hintFor), or(member), options);
    write.calls.set(member, call);
    call.result.then(
      ({ yes }) => this.#onAccepted(write, { by: member, answer: yes.get(member)! }),
      (error: unknown) => this.#onFailed(write, member, error),
    );
  }

  #onAccepted(write: HomeWrite<Answer>, held: Held<Answer>): void {
    if (write.isOpen) {
      this.#close(write);
      write.result.resolve((write.accepted = held));
    } else if (held.by === write.home && !this.quorum.isDecided && write.accepted !== undefined) {
      // The home accepted after a fallback did. The caller has not seen the result yet, so use the home's answer
      // instead, which frees the fallback.
      write.calls.get(write.accepted.by)!.abort();
      Object.assign(write.accepted, held);
    } else write.calls.get(held.by)!.abort();
    for (const member of write.reservedFallbacks)
      if (member !== write.accepted?.by && write.reservedFallbacks.delete(member)) this.#freeFallbacks.push(member);
    // Released fallbacks were appended to the list. Unless the user configured hedging, restore the order of the option
    // `fallbacks`, so that the automatic hedge does not change which fallback is asked next.
    if (this.#options.hedgeAfterMs === undefined && write.calls.size > 1)
      this.#freeFallbacks.sort((a, b) => this.#fallbacks.indexOf(a) - this.#fallbacks.indexOf(b));
    this.#assignFallbacks();
  }

  #onFailed(write: HomeWrite<Answer>, member: NodeId, error: unknown): void {
    write.failedCalls.push(write.calls.get(member)!);
    write.calls.delete(member);
    write.reservedFallbacks.delete(member);
    // A timeout (`cause`) or an abort ends the whole call, so it needs no fallback.
    if (!(error instanceof QuorumNotReachedError) || error.cause !== undefined) return;
    if (write.isOpen) {
      if (error.no.has(member)) write.no.set(member, error.no.get(member));
      else write.unknown.set(member, error.unknown.get(member));
      if (write.calls.size === 0) this.#awaitingFallback.add(write);
    }
    this.#assignFallbacks();
  }

  /**
   * Assigns free fallbacks to the waiting writes. Fails a write that has no pending request, once no fallback can
   * become free or the quorum is decided.
   */
  #assignFallbacks(): void {
    for (const write of this.#awaitingFallback) {
      const fallback = this.#freeFallbacks.shift();
      if (fallback !== undefined) {
        this.#awaitingFallback.delete(write);
        write.reservedFallbacks.add(fallback);
        this.#ask(write, fallback);
      } else if (
        write.calls.size === 0 &&
        (this.quorum.isDecided || !this.#writes.some((other) => other.mayFreeFallback))
      )
        this.#fail(write);
    }
  }

  #fail(write: HomeWrite<Answer>): void {
    this.#close(write);
    const settled = Promise.withResolvers<Gathered<Answer>>();
    const answers = {
      yes: new Map<NodeId, Answer>(),
      no: write.no,
      unknown: write.unknown,
      pending: [],
      settled: settled.promise,
    };
    settled.resolve(answers);
    write.result.reject(new QuorumNotReachedError(or(write.home, ...this.#fallbacks), answers));
  }

  /** Aborts all requests for a home, except the one whose answer the caller gets. */
  #stop(write: HomeWrite<Answer>, reason?: unknown): void {
    this.#close(write);
    for (const call of [...write.calls.values(), ...write.failedCalls]) call.abort(reason, write.accepted?.by);
  }

  #close(write: HomeWrite<Answer>): void {
    write.isOpen = false;
    write.cancelHedge?.();
    for (const call of write.calls.values()) call.unref();
    this.#awaitingFallback.delete(write);
  }
}
