/**
 * Sloppy quorums, as in Dynamo. The homes of a key are the members that should store it. If a home does not respond, a
 * fallback member stores the value in its place, and counts towards the quorum.
 */
import type { NodeId } from '../core/node-id.js';
import { checkFunction, checkList, checkOptionKeys, checkOptions, pickOptions } from '../core/options.js';
import { gather, QUORUM_KEYS, type Gathered, type GatherOptions, type WithAsyncAccepts } from './gather.js';
import { checkMembers } from './majority.js';
import { checkSystem, or, type QuorumSystem } from './system.js';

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
   * @defaultValue none: a fallback is asked only after a failure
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
  checkOptions('options', options, 'an object with fallbacks');
  checkOptionKeys('sloppyQuorum', options, `${QUORUM_KEYS} accepts stopRest fallbacks`);
  checkFunction('request', request);
  const fallbacks = checkList('fallbacks', options.fallbacks, 'members');
  checkMembers('fallbacks', [...checkSystem('homes', homes).members, ...fallbacks]);
  const usedMembers = new Set<NodeId>();
  const writeForHome = async (home: NodeId, signal: AbortSignal): Promise<Held<Answer>> => {
    const { yes } = await gather(
      (member, abort) => request(member, abort, member === home ? null : home),
      or(home, ...fallbacks),
      {
        ...pickOptions(options, `${QUORUM_KEYS} accepts`),
        signal,
        first: [home],
        mayAsk: (member) => !usedMembers.has(member) && !!usedMembers.add(member),
      },
    );
    const [[by, answer]] = yes as unknown as [[NodeId, Answer]];
    return { by, answer };
  };
  return gather(writeForHome, homes, pickOptions(options, 'clock timeoutMs signal stopRest'));
}
