import type { NodeId } from '../core/node-id.js';
import { checkList, checkOptionKeys, checkOptions, pickOptions } from '../core/options.js';
import { gather, QUORUM_KEYS, type Gathered, type GatherOptions } from './gather.js';
import { checkMembers } from './majority.js';
import { checkSystem, or, type QuorumSystem } from './system.js';

/** Options of {@link sloppyQuorum}. */
export interface SloppyQuorumOptions<Answer> extends Omit<GatherOptions<Answer>, 'first' | 'mayAsk'> {
  /** Members that stand in for homes, in the order in which they are asked. None of them is a home. */
  readonly fallbacks: readonly NodeId[];
  /**
   * How long to wait for a home before the next fallback is asked, in milliseconds.
   *
   * @defaultValue never: only after a failure
   */
  readonly hedgeAfterMs?: number;
}

/** Says which member stores the value for a home. */
export interface Held<Answer> {
  /** The member that stores the value: the home itself, or a fallback that keeps a hint for the home. */
  readonly by: NodeId;
  readonly answer: Answer;
}

/**
 * Writes to the homes of a key, which are the members that should store it. For each home that fails or is slow, it
 * writes to a fallback (Dynamo 2007, section 4.6). The fallback keeps the value in {@link Hints} and hands it over when
 * the home is back.
 *
 * Writes succeed while most homes are down, but **a later read may miss them** until the hints are handed over. If a
 * fallback is lost, so are its hints. Use it for data whose versions can be merged later.
 *
 * @param request - asks a member; `hintFor` is the home that it stands in for, null for a home itself
 * @param homes - the quorum system of the homes
 * @returns as {@link gather}, by home
 * @throws QuorumNotReachedError, which has such an error for each home
 * @throws the reason of the signal
 * @throws InvalidOptionError
 */
export async function sloppyQuorum<Answer>(
  request: (member: NodeId, signal: AbortSignal, hintFor: NodeId | null) => PromiseLike<Answer>,
  homes: QuorumSystem,
  options: SloppyQuorumOptions<Answer>,
): Promise<Gathered<Held<Answer>>> {
  checkOptions('options', options, 'an object with fallbacks');
  checkOptionKeys('sloppyQuorum', options, `${QUORUM_KEYS} accepts stopRest fallbacks`);
  const fallbacks = checkList('fallbacks', options.fallbacks, 'members');
  checkMembers('fallbacks', [...checkSystem('homes', homes).members, ...fallbacks]);
  const taken = new Set<NodeId>();
  const hold = async (home: NodeId, signal: AbortSignal): Promise<Held<Answer>> => {
    const { yes } = await gather(
      (member, abort) => request(member, abort, member === home ? null : home),
      or(home, ...fallbacks),
      {
        ...pickOptions(options, `${QUORUM_KEYS} accepts`),
        signal,
        first: [home],
        stopRest: false,
        mayAsk: (member) => !taken.has(member) && !!taken.add(member),
      },
    );
    const [[by, answer]] = yes as unknown as [[NodeId, Answer]];
    return { by, answer };
  };
  return gather(hold, homes, pickOptions(options, 'clock timeoutMs signal stopRest'));
}
