import { InvalidOptionError } from '../../core/errors.ts';
import { checkNodeId, type NodeId } from '../../core/node-id.ts';
import { checkNumber, type NumberRange } from '../../core/options.ts';
import { majority } from '../../quorum/majority.ts';
import { flexible, type FlexibleSystem } from '../../quorum/pairs.ts';

/**
 * Computes the next value of a register from the current one, which is `null` if the register does not exist. Returning
 * `null` deletes the register. The function gets copies, which it may change and return. If it throws, the register is
 * unchanged and the caller gets an error. It runs on the node that was called, possibly several times, and only one
 * result is used. So it may use random numbers, but must have no side effects.
 */
export type ChangeFunction = (value: never, argument: never) => unknown;

/** Change functions by name. */
export type ChangeFunctions = Readonly<Record<string, ChangeFunction>>;

/** Options of a {@link RegisterMachine}. */
export interface RegisterOptions {
  /** The id of this node. */
  readonly id: NodeId;
  /** All nodes that hold the registers, including this one. Must be the same on all nodes. */
  readonly members: readonly NodeId[];
  /** The functions by which registers are changed, by name. */
  readonly changes: ChangeFunctions;
  /** The quorums of phase 1 (promise) and phase 2 (accept). Must be the same on all nodes. @defaultValue majorities */
  readonly quorums?: FlexibleSystem;
  /**
   * How long to wait before resending an unanswered request, in milliseconds. The actual wait is between one and two
   * times this value.
   * @defaultValue 100: far above a round trip with two writes to disk
   */
  readonly repeatMs?: number;
  /**
   * The maximum backoff of a refused proposer before its first retry, in milliseconds. It doubles with each further
   * refusal, up to 64 times this value. The actual wait is random, between half of the maximum and all of it, so
   * that competing proposers retry at different times.
   * @defaultValue 10: a few round trips
   */
  readonly backoffMs?: number;
  /**
   * The timeout for a change or read, in milliseconds. After a timeout, the outcome is `unknown` if the change was
   * already proposed, otherwise `failed`.
   * @defaultValue 10000
   */
  readonly changeTimeoutMs?: number;
  /**
   * How often the node looks for deletions that another node has missed, in milliseconds. The actual interval is
   * between one and two times this value. A deletion that reached all nodes right away is forgotten at once.
   * @defaultValue 10000
   */
  readonly collectEveryMs?: number;
  /** The maximum number of registers, including deleted ones that are not yet forgotten. @defaultValue 100000 */
  readonly maxRegisters?: number;
  /**
   * The maximum size of a value, roughly as MessagePack encodes it.
   * @defaultValue 64 KiB, because each change sends the whole value. A node lowers it to what fits into a message
   */
  readonly maxValueBytes?: number;
  /**
   * The number of clients for which a register remembers the last change made with `once`. These records are stored with
   * each change.
   * @defaultValue 1000, or as many as fit beside the value in `maxMessageBytes`, but at least 100
   */
  readonly maxClients?: number;
  /** How many changes and reads may be in progress on this node; more are refused. @defaultValue 10000 */
  readonly maxPendingChanges?: number;
  /**
   * The maximum size of a message, unless a single value is larger.
   * @defaultValue 256 KiB. A node lowers it to what fits into a message of its transport
   */
  readonly maxMessageBytes?: number;
  /**
   * The maximum bytes that wait to be written to this node's disk. Above the limit, the node does not accept requests;
   * their sender resends them and meanwhile continues with the other nodes.
   * @defaultValue 16 MiB: half of a file journal's default limit on pending writes
   */
  readonly maxUnstoredBytes?: number;
  /** The seed for the random backoff. All nodes may use the same seed. @defaultValue 0; a node picks a random seed */
  readonly seed?: number;
}

/** {@link RegisterOptions} after validation, with the defaults filled in. */
export type ResolvedRegisterOptions = Required<RegisterOptions> & {
  /**
   * The minimum number of clients whose last change a register remembers for deduplication, even if the value leaves
   * little space in a message.
   */
  readonly minClients: number;
};

/** The most members that a set of registers may have. */
const MAX_MEMBERS = 64;

/** The maximum value of a duration option: one day. */
export const MAX_MS = 86_400_000;

/**
 * Validates a machine's options and fills in the defaults.
 * @throws InvalidOptionError, or DisjointQuorumsError if the quorums of the two phases do not intersect
 */
export function resolveRegisterOptions(
  options: RegisterOptions & { readonly minClients?: number },
): ResolvedRegisterOptions {
  const { members, changes } = options;
  const id = checkNodeId('id', options.id);
  const majorityQuorum = majority(members); // also validates the members
  if (!members.includes(id) || members.length > MAX_MEMBERS) {
    throw new InvalidOptionError('members', members.join(), `a list of at most ${MAX_MEMBERS} ids that includes ${id}`);
  }
  const { phase1, phase2 } = flexible(options.quorums ?? { phase1: majorityQuorum, phase2: majorityQuorum });
  const nonMember = [...phase1.members, ...phase2.members].find((member) => !members.includes(member));
  if (nonMember !== undefined) throw new InvalidOptionError('a member in quorums', nonMember, 'one of the members');
  const checkDuration = (name: NumericOption, fallback: number): number =>
    checkNumber(name, options[name] ?? fallback, { min: 1, max: MAX_MS, integer: false });
  const checkInteger = (name: NumericOption, fallback: number, range: NumberRange = { min: 1 }): number =>
    checkNumber(name, options[name] ?? fallback, range);
  return {
    id,
    members,
    changes,
    quorums: { phase1, phase2 },
    repeatMs: checkDuration('repeatMs', 100),
    backoffMs: checkDuration('backoffMs', 10),
    changeTimeoutMs: checkDuration('changeTimeoutMs', 10_000),
    collectEveryMs: checkDuration('collectEveryMs', 10_000),
    maxRegisters: checkInteger('maxRegisters', 100_000),
    maxValueBytes: checkInteger('maxValueBytes', 64 * 1024),
    minClients: options.minClients ?? options.maxClients ?? 100,
    maxClients: checkInteger('maxClients', 1000, { min: 1, max: 1000 }),
    maxPendingChanges: checkInteger('maxPendingChanges', 10_000),
    maxMessageBytes: checkInteger('maxMessageBytes', 256 * 1024),
    maxUnstoredBytes: checkInteger('maxUnstoredBytes', 16 * 1024 * 1024),
    seed: checkInteger('seed', 0, { min: 0 }),
  };
}

type NumericOption = Exclude<keyof RegisterOptions, 'id' | 'members' | 'changes' | 'quorums'>;
