import type { NodeId } from '../core/node-id.js';
import { checkNumber, checkOptionKeys, checkOptions, pickOptions } from '../core/options.js';
import { checkClock } from '../core/system.js';
import { isQuorum } from './decide.js';
import { DEFAULT_TIMEOUT_MS, gather, QUORUM_KEYS, type MemberRequest, type QuorumOptions } from './gather.js';
import type { ReadWriteSystem } from './pairs.js';

const ANY_ORDER = { min: -Infinity, max: Infinity, integer: false };

/** Options of {@link readRepair}. */
export interface ReadRepairOptions<Answer> extends QuorumOptions {
  /** The quorums to read from and to write to. */
  readonly systems: ReadWriteSystem;
  /** Reads the value of a member, with its version. */
  readonly read: MemberRequest<Answer>;
  /**
   * Stores a value at a member, unless it has the same or a newer one. Resolves when that is durable. Must be harmless to
   * repeat.
   */
  readonly write: (member: NodeId, answer: Answer, signal: AbortSignal) => PromiseLike<unknown>;
  /** Positive when `a` is newer than `b`, 0 only for the same write. */
  readonly compare: (a: Answer, b: Answer) => number;
  /** Whom to read from at once. @defaultValue all members of the read system */
  readonly first?: readonly NodeId[];
}

/** The result of {@link readRepair}. */
export interface ReadRepaired<Answer> {
  /** The newest value, which a write quorum has. */
  readonly value: Answer;
  /** The members to which it was written for that. */
  readonly repaired: readonly NodeId[];
}

/**
 * Reads the newest value of a read quorum, and writes it to a write quorum before it returns. So no later read finds an
 * older one: with versions that grow this is a linearizable register (Attiya, Bar-Noy and Dolev 1995; Lynch and Shvartsman
 * 1997).
 *
 * Not for changes that depend on the old value: two of them may read the same. That takes consensus.
 *
 * Costs a round of reads, and a round of writes only if it is needed. `timeoutMs` is for both. Set `hedgeAfterMs`, or a
 * member that stops answering delays the write until the time is up.
 *
 * @throws QuorumNotReachedError of the read or of the write
 * @throws the reason of the signal
 * @throws InvalidOptionError
 */
export async function readRepair<Answer>(options: ReadRepairOptions<Answer>): Promise<ReadRepaired<Answer>> {
  const { systems, read, write, compare, timeoutMs = DEFAULT_TIMEOUT_MS } = checkOptions('options', options);
  checkOptionKeys('readRepair', options, `${QUORUM_KEYS} systems read write compare first`);
  const shared = pickOptions(options, `${QUORUM_KEYS} first`);
  const clock = checkClock(options.clock);
  const deadline = clock.now() + timeoutMs;
  const { yes } = await gather(read, systems.read, { ...shared, stopRest: true });
  const order = (a: Answer, b: Answer): number => checkNumber('compare(a, b)', compare(a, b), ANY_ORDER);
  const value = [...yes.values()].sort(order).at(-1)!;
  const { members } = systems.write;
  const holders = members.filter((member) => yes.has(member) && order(yes.get(member)!, value) === 0);
  if (isQuorum(systems.write, holders)) return { value, repaired: [] };

  const store = async (member: NodeId, signal: AbortSignal): Promise<void> => {
    if (!holders.includes(member)) await write(member, value, signal);
  };
  const written = await gather(store, systems.write, {
    ...shared,
    first: members.filter((member) => yes.has(member)),
    timeoutMs: Math.max(1, deadline - clock.now()),
  });
  return { value, repaired: [...written.yes.keys()].filter((member) => !holders.includes(member)) };
}
