import { InvalidOptionError } from '../../../../core/errors.ts';
import { majoritySize } from '../../../../quorum/majority.ts';
import { resolveRoundOptions, type RoundOptions } from '../looping-machine.ts';
import { MAX_PARTICIPANTS } from '../names.ts';

/** How many participants are needed to commit, and how many to abort. */
export interface CommitQuorums {
  readonly commit: number;
  readonly abort: number;
}

/** Options of three-phase commit. */
export interface ThreePhaseOptions {
  /** How long a node may be silent before the other nodes continue without it, in milliseconds. @defaultValue 5000 */
  readonly prepareTimeoutMs?: number;
  /** How long to wait for an answer before resending, in milliseconds. @defaultValue 500 */
  readonly retryMs?: number;
  /**
   * The maximum number of transactions that a node may coordinate at once. The same limit applies to transactions in
   * which it is a participant.
   *
   * @defaultValue 10000
   */
  readonly maxTransactions?: number;
  /**
   * Returns the commit quorum and the abort quorum for a number of participants. Their sum must be greater than that
   * number.
   * @defaultValue a majority for each
   */
  readonly quorums?: (participants: number) => CommitQuorums;
}

/** {@link ThreePhaseOptions}, validated and with defaults. */
export interface ResolvedThreePhaseOptions extends RoundOptions {
  readonly quorums: (participants: number) => CommitQuorums;
}

function majorities(participants: number): CommitQuorums {
  return { commit: majoritySize(participants), abort: majoritySize(participants) };
}

/**
 * Checks options and fills in the defaults.
 *
 * @throws InvalidOptionError when quorums are too small, or another option is wrong
 */
export function resolveThreePhaseOptions(options: ThreePhaseOptions): ResolvedThreePhaseOptions {
  const { quorums = majorities } = options;
  const resolved = { ...resolveRoundOptions(options), quorums };
  for (let participants = 1; participants <= MAX_PARTICIPANTS; participants++) {
    const { commit, abort } = resolved.quorums(participants);
    if (commit + abort > participants && Math.max(commit, abort) <= participants) continue;
    const allowed = `two numbers of at most ${participants} whose sum is more than ${participants}, the number of participants; otherwise a partition can commit on one side and abort on the other`;
    throw new InvalidOptionError('quorums', `${commit} and ${abort}`, allowed);
  }
  return resolved;
}
