import { InvalidOptionError } from '../../../base/core/errors.js';
import { checkNodeId, type NodeId } from '../../../base/core/node-id.js';
import { checkNumber } from '../../../base/core/options.js';
import { majority } from '../../../base/quorum/majority.js';
import { flexible, type FlexibleSystem } from '../../../base/quorum/pairs.js';

/** Options of a {@link PaxosMachine}. */
export interface PaxosOptions {
  /** This node. */
  readonly id: NodeId;
  /** All nodes of the decree, this one among them. The same on each. */
  readonly members: readonly NodeId[];
  /**
   * The quorums of phase 1 and phase 2 (Howard, Malkhi and Spiegelman 2016). The same on each node.
   * @defaultValue a majority for both
   */
  readonly quorums?: FlexibleSystem;
  /**
   * How long the first attempt of a proposer lasts before it tries a higher ballot; each attempt may take twice as long as
   * the one before, up to 64 times this. After a refusal it waits for a random part of that, so that of two proposers that
   * outbid each other one gets through.
   * @defaultValue 100: two round trips and two writes take less in one place, and the next attempts are longer
   */
  readonly attemptMs?: number;
  /**
   * How often a node that does not know what is chosen asks the others.
   * @defaultValue 1000: nodes rarely miss the decision, and idle traffic stays low
   */
  readonly inquiryMs?: number;
  /** The seed for the random back-off. All nodes may use the same seed. @defaultValue 0; a node draws one */
  readonly seed?: number;
}

/** {@link PaxosOptions}, checked and complete. */
export type ResolvedPaxosOptions = Required<PaxosOptions>;

/** The most members that a decree may have. */
const MAX_MEMBERS = 64;

/** @throws InvalidOptionError, and DisjointQuorumsError when quorums of the two phases do not meet */
export function resolveOptions(options: PaxosOptions): ResolvedPaxosOptions {
  const { members, attemptMs = 100, inquiryMs = 1000, seed = 0 } = options;
  const id = checkNodeId('id', options.id);
  const all = majority(members);
  if (!members.includes(id) || members.length > MAX_MEMBERS) {
    throw new InvalidOptionError('members', members.join(), `a list of at most ${MAX_MEMBERS} ids that includes ${id}`);
  }
  const time = { min: 1, max: 3_600_000, integer: false };
  return {
    id,
    members,
    quorums: options.quorums === undefined ? { phase1: all, phase2: all } : checkQuorums(options.quorums, members),
    attemptMs: checkNumber('attemptMs', attemptMs, time),
    inquiryMs: checkNumber('inquiryMs', inquiryMs, time),
    seed: checkNumber('seed', seed, { min: 0 }),
  };
}

function checkQuorums(quorums: FlexibleSystem, members: readonly NodeId[]): FlexibleSystem {
  const strangers = [...quorums.phase1.members, ...quorums.phase2.members].filter((id) => !members.includes(id));
  if (strangers.length > 0) throw new InvalidOptionError('quorums', strangers.join(), 'made of members only');
  return flexible(quorums);
}
