import { InvalidOptionError } from '../../core/errors.ts';
import { checkNodeId, type NodeId } from '../../core/node-id.ts';
import { checkNumber } from '../../core/options.ts';
import { majority } from '../../quorum/majority.ts';
import { flexible, type FlexibleSystem } from '../../quorum/pairs.ts';

/** Options of a {@link PaxosMachine}. */
export interface PaxosOptions {
  /** The id of this node. */
  readonly id: NodeId;
  /** All nodes that agree on the value, including this one. Must be the same on all nodes. */
  readonly members: readonly NodeId[];
  /**
   * The quorums of phase 1 and phase 2 (Howard, Malkhi and Spiegelman 2016). The same on each node.
   * @defaultValue a majority for both
   */
  readonly quorums?: FlexibleSystem;
  /**
   * How long a proposer's first attempt lasts before it tries a higher ballot, in milliseconds. The time doubles with
   * each attempt, up to 64 times this value. After a refusal the proposer waits for a random part of that time, so that
   * one of two competing proposers succeeds.
   *
   * @defaultValue 100: longer than two round trips and two disk writes within one site
   */
  readonly attemptMs?: number;
  /**
   * How often a node asks the others for the chosen value until it knows that value, in milliseconds.
   *
   * @defaultValue 1000: nodes rarely miss the decision, and idle traffic stays low
   */
  readonly inquiryMs?: number;
  /** The seed for the random backoff. All nodes may use the same seed. @defaultValue 0; a node picks a random seed */
  readonly seed?: number;
}

/** {@link PaxosOptions} after validation, with the defaults filled in. */
export type ResolvedPaxosOptions = Required<PaxosOptions>;

/** The maximum number of members. */
const MAX_MEMBERS = 64;

/**
 * Validates a machine's options and fills in the defaults.
 * @throws InvalidOptionError, or DisjointQuorumsError if the quorums of the two phases do not intersect
 */
export function resolveOptions(options: PaxosOptions): ResolvedPaxosOptions {
  const { members, attemptMs = 100, inquiryMs = 1000, seed = 0 } = options;
  const id = checkNodeId('id', options.id);
  const majorityQuorum = majority(members);
  if (!members.includes(id) || members.length > MAX_MEMBERS) {
    throw new InvalidOptionError('members', members.join(), `a list of at most ${MAX_MEMBERS} ids that includes ${id}`);
  }
  const durationRange = { min: 1, max: 3_600_000, integer: false };
  return {
    id,
    members,
    quorums:
      options.quorums === undefined
        ? { phase1: majorityQuorum, phase2: majorityQuorum }
        : checkQuorums(options.quorums, members),
    attemptMs: checkNumber('attemptMs', attemptMs, durationRange),
    inquiryMs: checkNumber('inquiryMs', inquiryMs, durationRange),
    seed: checkNumber('seed', seed, { min: 0 }),
  };
}

function checkQuorums(input: FlexibleSystem, members: readonly NodeId[]): FlexibleSystem {
  const quorums = flexible(input);
  const nonMembers = [...quorums.phase1.members, ...quorums.phase2.members].filter((id) => !members.includes(id));
  if (nonMembers.length > 0)
    throw new InvalidOptionError('quorums', nonMembers.join(), 'built only from ids in members');
  return quorums;
}
