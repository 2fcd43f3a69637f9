import { InvalidOptionError } from '../core/errors.ts';
import type { NodeId } from '../core/node-id.ts';
import { checkNumber, checkOptionKeys, pickOptions } from '../core/options.ts';
import { throwIfFailure } from '../core/response.ts';
import { systemClock } from '../core/system.ts';
import { onDeadline } from '../core/waiting/index.ts';
import { isQuorum } from './decide.ts';
import {
  DEFAULT_TIMEOUT_MS,
  GatherCall,
  QUORUM_KEYS,
  type Gathered,
  type MemberRequest,
  QuorumNotReachedError,
  type QuorumOptions,
} from './gather.ts';
import { readWrite, type ReadWriteSystem } from './pairs.ts';
import type { QuorumSystem } from './system.ts';

const ANY_NUMBER = { min: -Infinity, max: Infinity, integer: false };

/** How long reads that are still running may delay a repair, if their answers could show that it is not needed. */
const LATE_READS_MS = 25;

/** The pair that each single system stands for. Cached, because the check that its quorums intersect can be slow. */
const pairs = /* @__PURE__ */ new WeakMap<QuorumSystem, ReadWriteSystem>();

/** Options of {@link readRepair}. */
export interface ReadRepairOptions<Answer> extends QuorumOptions {
  /** The quorums to read from and to write to. To use one system for both, pass it as `system` instead. */
  readonly systems: ReadWriteSystem;
  /** Reads the value of a member, with its version. For a missing key, return what `compare` ranks lowest. */
  readonly read: MemberRequest<Answer>;
  /**
   * Stores a value at a member, unless it has the same or a newer one. Resolves when that is durable. Must be harmless
   * to repeat. A returned `Response` that is not `ok` is a failure, so return nothing for a 409 from a newer member.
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
 * Pass either one `system` for both reads and writes, such as `majority(members)`, or a pair as `systems`.
 *
 * Do not use it for read-modify-write: two callers may read the same old value. That needs consensus.
 *
 * Costs one round of reads, plus one round of writes if needed. `timeoutMs` covers both. Unless you set
 * `hedgeAfterMs`, a round that is undecided after half of its time asks all remaining members. All reads are aborted,
 * except the one whose answer is returned. If the read quorum agrees but is no write quorum, it waits up to 25 ms for
 * the other reads before it writes.
 *
 * @throws QuorumNotReachedError if the read or the write does not reach a quorum
 * @throws `signal.reason` if the signal aborts
 * @throws InvalidOptionError; DisjointQuorumsError if `system` has two quorums that share no member
 */
export async function readRepair<Answer>(
  options: ReadRepairOptions<Answer> | (Omit<ReadRepairOptions<Answer>, 'systems'> & { readonly system: QuorumSystem }),
): Promise<ReadRepaired<Answer>> {
  const { read, write, compare, timeoutMs = DEFAULT_TIMEOUT_MS } = options;
  checkOptionKeys('readRepair', options, `${QUORUM_KEYS} system systems read write compare first`);
  const systems = toPair(options);
  const gatherOptions = pickOptions(options, `${QUORUM_KEYS} first`);
  const clock = options.clock ?? systemClock;
  const deadline = clock.now() + timeoutMs;
  // Waits for a round of requests. Without `hedgeAfterMs`, asks all remaining members after half of the remaining time.
  const awaitRound = <T>(round: GatherCall<T>): Promise<Gathered<T>> => {
    if (options.hedgeAfterMs !== undefined) return round.result;
    return round.result.finally(onDeadline(clock, Math.max(0, deadline - clock.now()) / 2, () => round.askAll()));
  };
  const order = (a: Answer, b: Answer): number => checkNumber('compare(a, b)', compare(a, b), ANY_NUMBER);
  const answers = new Map<NodeId, PromiseLike<Answer>>();
  const readOnce: MemberRequest<Answer> = (member, signal) => answers.set(member, read(member, signal)).get(member)!;
  const reads = new GatherCall(readOnce, systems.read, { ...gatherOptions, stopRest: false });
  try {
    const { yes, pending } = await awaitRound(reads);
    const [source, value] = [...yes].reduce((newest, entry) => (order(entry[1], newest[1]) < 0 ? newest : entry));
    const { members } = systems.write;
    const isCurrent = (answer: Answer): boolean => order(answer, value) === 0;
    let upToDateMembers = members.filter((member) => yes.has(member) && isCurrent(yes.get(member)!));
    const isUnanimous = members.every((member) => !yes.has(member) || upToDateMembers.includes(member));
    const candidates = members.filter((member) => yes.has(member) || pending.includes(member));
    if (isUnanimous && !isQuorum(systems.write, upToDateMembers) && isQuorum(systems.write, candidates)) {
      const confirm = async (member: NodeId): Promise<boolean> => {
        if (!candidates.includes(member)) return false;
        const answer = await answers.get(member)!;
        throwIfFailure('read', answer);
        return isCurrent(answer);
      };
      const waitMs = Math.max(1, Math.min(LATE_READS_MS, (deadline - clock.now()) / 10));
      upToDateMembers = await confirmedMembers(confirm, systems.write, {
        clock,
        signal: options.signal,
        timeoutMs: waitMs,
      });
    }
    // Abort all reads except the read whose answer is returned, since the caller may still read its body.
    reads.abort(undefined, source);
    if (isQuorum(systems.write, upToDateMembers)) return { value, repaired: [] };

    const store = async (member: NodeId, signal: AbortSignal): Promise<void> => {
      if (!upToDateMembers.includes(member)) throwIfFailure('write', await write(member, value, signal));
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

/** Returns the members that have confirmed by the time a quorum has, a quorum is impossible, or the time is up. */
async function confirmedMembers(
  confirm: MemberRequest<boolean>,
  system: QuorumSystem,
  options: QuorumOptions,
): Promise<NodeId[]> {
  const call = new GatherCall(confirm, system, { ...options, accepts: (isConfirmed) => isConfirmed, stopRest: true });
  const { yes } = await call.result.catch((error: unknown) => {
    if (error instanceof QuorumNotReachedError) return error;
    throw error;
  });
  return [...yes.keys()];
}

/** Checks the options `systems` and `system`. @throws InvalidOptionError; DisjointQuorumsError */
function toPair({
  system,
  systems,
}: {
  readonly system?: QuorumSystem;
  readonly systems?: ReadWriteSystem;
}): ReadWriteSystem {
  if (systems === undefined && system !== undefined) {
    return pairs.getOrInsertComputed(system, () => readWrite({ read: system, write: system }));
  }
  if (systems === undefined) throw new InvalidOptionError('systems', systems, 'set, unless you pass system');
  return systems;
}
