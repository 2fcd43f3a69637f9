import { InvalidOptionError } from '../../../base/core/errors.js';
import { checkNodeId, type NodeId } from '../../../base/core/node-id.js';
import { checkNumber, checkOptions, checkRecord, type NumberRange } from '../../../base/core/options.js';
import { majority } from '../../../base/quorum/majority.js';
import { flexible, type FlexibleSystem } from '../../../base/quorum/pairs.js';

/**
 * Makes the next value of a register from the present one, which is `null` where there is none; returning `null` deletes
 * the register. It gets copies, which it may change and return; only bytes (`Uint8Array`) are shared, and must be replaced
 * and not written to. Where it throws, the register stays as it is, and whoever asked is told so. It runs on the node that was
 * asked, perhaps several times, and only one of the results counts: so it may draw random numbers, but must have no effects.
 */
export type ChangeFunction = (value: never, argument: never) => unknown;

/** Change functions by name. */
export type ChangeFunctions = Readonly<Record<string, ChangeFunction>>;

/** Options of a {@link RegisterMachine}. */
export interface RegisterOptions {
  /** This node. */
  readonly id: NodeId;
  /** All nodes that hold the registers, this one among them. The same on each. */
  readonly members: readonly NodeId[];
  /** The functions by which registers are changed, by name. */
  readonly changes: ChangeFunctions;
  /** Who must promise and who must accept. The same on all nodes. @defaultValue majorities */
  readonly quorums?: FlexibleSystem;
  /**
   * After how long without an answer a question is repeated: between this and twice this.
   * @defaultValue 100: far above a round trip with two writes to disk
   */
  readonly repeatMs?: number;
  /**
   * How long a refused proposer waits at most before it tries again; twice as long after each further refusal, up to 64
   * times. It waits from half to all of that, so that two that are in each other's way come apart.
   * @defaultValue 10: a few round trips
   */
  readonly backoffMs?: number;
  /** @deprecated Use `backoffMs`. */
  readonly backOffMs?: number;
  /**
   * After how long a change or read is given up: with outcome `unknown` if it was proposed, else as failed.
   * @defaultValue 10000
   */
  readonly changeTimeoutMs?: number;
  /**
   * How often deleted registers are looked for that some node has not heard of: between this and twice this. Those of which
   * all nodes heard at once are forgotten at once.
   * @defaultValue 10000
   */
  readonly collectEveryMs?: number;
  /** How many registers there may be, deleted ones that are not forgotten yet included. @defaultValue 100000 */
  readonly maxRegisters?: number;
  /** The size of a value, about as MessagePack encodes it. @defaultValue 64 KiB: a register is sent whole at each change */
  readonly maxValueBytes?: number;
  /**
   * Of how many clients a register remembers the last change that was to be made once. They travel with each change.
   * @defaultValue 100: a few KB
   */
  readonly maxClients?: number;
  /** How many changes and reads may be under way on this node; more are refused. @defaultValue 10000 */
  readonly maxPendingChanges?: number;
  /** The size of a message, a single larger value excepted. @defaultValue 256 KiB */
  readonly maxMessageBytes?: number;
  /**
   * How much may wait for the disk of this node. More is not taken: whoever asked repeats it, and goes on with the other nodes
   * meanwhile. @defaultValue 16 MiB: half of what a file journal lets wait
   */
  readonly maxUnstoredBytes?: number;
  /** Seeds the back-off; each node may have the same. @defaultValue 0; a node draws one */
  readonly seed?: number;
}

/** {@link RegisterOptions} with nothing left open. */
export type ResolvedRegisterOptions = Required<Omit<RegisterOptions, 'backOffMs'>>;

/** The most members that a set of registers may have. */
const MAX_MEMBERS = 64;

/** The longest time that may be set: a day. */
export const MAX_MS = 86_400_000;

/** @throws InvalidOptionError, and DisjointQuorumsError when quorums of the two phases do not meet */
export function resolveRegisterOptions(options: RegisterOptions): ResolvedRegisterOptions {
  const { members, changes } = checkOptions('options', options, 'an object with an id, members and changes');
  const id = checkNodeId('id', options.id);
  const all = majority(members); // which checks them
  if (!members.includes(id) || members.length > MAX_MEMBERS) {
    throw new InvalidOptionError('members', members.join(), `a list of at most ${MAX_MEMBERS} with ${id} in it`);
  }
  const { phase1, phase2 } = options.quorums ?? { phase1: all, phase2: all };
  const stranger = [...phase1.members, ...phase2.members].find((one) => !members.includes(one));
  if (stranger !== undefined) throw new InvalidOptionError('quorums', stranger, 'one of the members');
  for (const [name, change] of checkRecord('changes', changes, 'an object of functions')) {
    if (typeof change !== 'function') throw new InvalidOptionError(`changes.${name}`, change, 'a function');
  }
  const time = (name: NumericOption, standard: number): number =>
    checkNumber(name, options[name] ?? standard, { min: 1, max: MAX_MS, integer: false });
  const number = (name: NumericOption, standard: number, range: NumberRange = { min: 1 }): number =>
    checkNumber(name, options[name] ?? standard, range);
  return {
    id,
    members,
    changes,
    quorums: flexible({ phase1, phase2 }),
    repeatMs: time('repeatMs', 100),
    backoffMs: time('backoffMs', time('backOffMs', 10)),
    changeTimeoutMs: time('changeTimeoutMs', 10_000),
    collectEveryMs: time('collectEveryMs', 10_000),
    maxRegisters: number('maxRegisters', 100_000),
    maxValueBytes: number('maxValueBytes', 64 * 1024),
    maxClients: number('maxClients', 100, { min: 1, max: 1000 }),
    maxPendingChanges: number('maxPendingChanges', 10_000),
    maxMessageBytes: number('maxMessageBytes', 256 * 1024),
    maxUnstoredBytes: number('maxUnstoredBytes', 16 * 1024 * 1024),
    seed: number('seed', 0, { min: 0 }),
  };
}

type NumericOption = Exclude<keyof RegisterOptions, 'id' | 'members' | 'changes' | 'quorums'>;
