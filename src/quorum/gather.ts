import { checkOptionKeys, type Clock, type NodeId } from '../core/index.js';
import { deferred } from '../waiting/index.js';
import { Gathering } from './gathering.js';
import type { QuorumSystem } from './system.js';

/** Asks one member. It should stop when the signal aborts. */
export type MemberRequest<Answer> = (member: NodeId, signal: AbortSignal) => PromiseLike<Answer>;

/** Options of all requests to a quorum. */
export interface QuorumOptions {
  /** Times the requests. @defaultValue `systemClock` */
  readonly clock?: Clock;
  /**
   * How long to wait, in milliseconds, for the decision and the answers after it.
   *
   * @defaultValue 5000
   */
  readonly timeoutMs?: number;
  /** Gives up when it aborts, and rejects with the reason. The request may have happened all the same. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Asks one more member each time that this long passes without a decision, in milliseconds (Dean and Barroso 2013).
   * Choose what 95 % of the answers do not take.
   *
   * @defaultValue never
   */
  readonly hedgeAfterMs?: number;
}

export const QUORUM_KEYS = 'clock timeoutMs signal hedgeAfterMs';

/** The same with a clock, for functions of your own that read it. */
export interface QuorumRequestOptions extends QuorumOptions {
  readonly clock: Clock;
}

/** Options of {@link gather}. */
export interface GatherOptions<Answer> extends QuorumOptions {
  /** Whether an answer is a yes. If it throws, that is the error of the member. @defaultValue every answer is */
  readonly accepts?: (answer: Answer, member: NodeId) => boolean;
  /**
   * Whom to ask at once; more are asked if these cannot be a quorum. `[]` asks as few as possible. @defaultValue all
   * members
   */
  readonly first?: readonly NodeId[];
  /**
   * Whether a member may be asked: return false for one that is known to be down. If it throws `gather` rejects.
   * @defaultValue always true
   */
  readonly mayAsk?: (member: NodeId) => boolean;
  /**
   * Whether to abort open requests after the decision. Right for reads.
   *
   * @defaultValue `false`: a write that is cut off leaves a replica behind
   */
  readonly stopRest?: boolean;
}

/** The answers of members so far. */
export interface Gathered<Answer> {
  /** Members whose answer was accepted. */
  readonly yes: ReadonlyMap<NodeId, Answer>;
  /** Members that refused: the answer that was not accepted, or an error after which nothing has happened. */
  readonly no: ReadonlyMap<NodeId, unknown>;
  /** Members of which nobody knows whether the request has happened: the error. */
  readonly unknown: ReadonlyMap<NodeId, unknown>;
  /** Members that have not answered yet. */
  readonly pending: readonly NodeId[];
  /** All answers, when everybody has answered, the time is up, or the caller gave up. Never rejects. */
  readonly settled: Promise<Gathered<Answer>>;
}

/**
 * Asks members, resolves as soon as a quorum said yes, and rejects as soon as no quorum is possible.
 *
 * Each member says yes; no, when its answer was not accepted or its error has the outcome
 * `failed`; or its result is unknown, after any other error or without an answer. When members fail others are asked at once. Nobody is asked twice. Answers after the decision are in `settled`.
 *
 * For reads that must not go back in time use {@link readRepair}.
 *
 * @param request - asks a member, most often by `request` of `quorate/host`
 * @throws QuorumNotReachedError (outcome `failed` or `unknown`); its `cause` is a TimeoutError when the time was up
 * @throws the reason of the signal
 * @throws InvalidOptionError
 */
export async function gather<Answer>(
  request: MemberRequest<Answer>,
  system: QuorumSystem,
  options: GatherOptions<Answer> = {},
): Promise<Gathered<Answer>> {
  checkOptionKeys('gather', options, `${QUORUM_KEYS} accepts first mayAsk stopRest`);
  const decision = deferred<Gathered<Answer>>();
  new Gathering(request, system, options, decision);
  return await decision.promise;
}
