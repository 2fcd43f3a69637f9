import type { NodeId } from '../core/node-id.js';
import { checkFunction, checkNumber, checkOptionKeys, checkOptions, pickOptions } from '../core/options.js';
import { checkClock } from '../core/system.js';
import { checkResponse } from '../core/check-response.js';
import { onDeadline } from '../waiting/index.js';
import { isQuorum } from './decide.js';
import {
  DEFAULT_TIMEOUT_MS,
  GatherCall,
  QUORUM_KEYS,
  type Gathered,
  type MemberRequest,
  type QuorumOptions,
} from './gather.js';
import type { ReadWriteSystem } from './pairs.js';
import { checkSystem } from './system.js';

const ANY_NUMBER = { min: -Infinity, max: Infinity, integer: false };

/** Options of {@link readRepair}. */
export interface ReadRepairOptions<Answer> extends QuorumOptions {
  /** The quorums to read from and to write to. */
  readonly systems: ReadWriteSystem;
  /** Reads the value of a member, with its version. For a missing key, return what `compare` ranks lowest. */
  readonly read: MemberRequest<Answer>;
  /**
   * Stores a value at a member, unless it has the same or a newer one. Resolves when that is durable. Must be harmless
   * to repeat.
   */
  readonly write: (member: NodeId, answer: Answer, signal: AbortSignal) => PromiseLike<unknown>;
  /**
   * Compares the versions of two values. Returns a positive number if `a` is newer than `b`, and 0 only if both come
   * from the same write.
   */
  readonly compare: (a: Answer, b: Answer) => number;
  /** The members to read from first. @defaultValue all members of the read system */
  readonly first?: readonly NodeId[];
}

/** The result of {@link readRepair}. */
export interface ReadRepaired<Answer> {
  /** The newest value. A write quorum now stores it. */
  readonly value: Answer;
  /** The members to which this call wrote the value. */
  readonly repaired: readonly NodeId[];
}

/**
 * Reads from a read quorum, and makes sure that a write quorum has the newest value before it returns that value. No
 * later read then finds an older value. With increasing versions, this gives a linearizable register (Attiya, Bar-Noy
 * and Dolev 1995; Lynch and Shvartsman 1997).
 *
 * Do not use it for read-modify-write: two callers may read the same old value. That needs consensus.
 *
 * Costs one round of reads, plus one round of writes if needed. `timeoutMs` covers both. Unless you set
 * `hedgeAfterMs`, a round that is undecided after half of its time asks all remaining members. All reads are aborted,
 * except the one whose answer is returned.
 *
 * @throws QuorumNotReachedError if the read or the write does not reach a quorum
 * @throws `signal.reason` if the signal aborts
 * @throws InvalidOptionError
 */
export async function readRepair<Answer>(options: ReadRepairOptions<Answer>): Promise<ReadRepaired<Answer>> {
  const { systems, read, write, compare, timeoutMs = DEFAULT_TIMEOUT_MS } = checkOptions('options', options);
  checkOptionKeys('readRepair', options, `${QUORUM_KEYS} systems read write compare first`);
  checkSystem('systems.read', checkOptions('systems', systems, 'a pair of systems from readWrite').read);
  checkSystem('systems.write', systems.write);
  const gatherOptions = pickOptions(options, `${QUORUM_KEYS} first`);
  const clock = checkClock(options.clock);
  const deadline = clock.now() + timeoutMs;
  // Waits for a round of requests. Without `hedgeAfterMs`, asks all remaining members after half of the remaining time.
  const awaitRound = <T>(round: GatherCall<T>): Promise<Gathered<T>> => {
    if (options.hedgeAfterMs !== undefined) return round.result;
    return round.result.finally(onDeadline(clock, Math.max(0, deadline - clock.now()) / 2, () => round.askAll()));
  };
  const order = (a: Answer, b: Answer): number => checkNumber('compare(a, b)', compare(a, b), ANY_NUMBER);
  const reads = new GatherCall(checkFunction('read', read), systems.read, { ...gatherOptions, stopRest: true });
  try {
    const { yes } = await awaitRound(reads);
    const [source, value] = [...yes].reduce((newest, entry) => (order(entry[1], newest[1]) < 0 ? newest : entry));
    const { members } = systems.write;
    const upToDateMembers = members.filter((member) => yes.has(member) && order(yes.get(member)!, value) === 0);
    // Abort all reads except the read whose answer is returned, since the caller may still read its body.
    reads.abort(undefined, source);
    if (isQuorum(systems.write, upToDateMembers)) return { value, repaired: [] };

    const store = async (member: NodeId, signal: AbortSignal): Promise<void> => {
      if (!upToDateMembers.includes(member)) checkResponse('write', await write(member, value, signal));
    };
    const writes = new GatherCall(store, systems.write, {
      ...gatherOptions,
      first: members.filter((member) => yes.has(member)),
      timeoutMs: Math.max(1, deadline - clock.now()),
    });
    const written = await awaitRound(writes);
    return { value, repaired: [...written.yes.keys()].filter((member) => !upToDateMembers.includes(member)) };
  } catch (error) {
    reads.abort();
    throw error;
  }
}
