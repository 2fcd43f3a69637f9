import { InvalidOptionError } from '../../../base/core/errors.js';
import type { NodeId } from '../../../base/core/node-id.js';
import { checkNumber } from '../../../base/core/options.js';
import { checkNodeIds } from '../commit/names.js';

/** Options of `paxosCommit`. */
export interface PaxosCommitOptions {
  /**
   * The nodes that keep the votes: 2F+1 of them, so that F may fail and nothing blocks. They may be participants too. The same list
   * on all nodes; change it only when no transaction is open.
   */
  readonly acceptors: readonly NodeId[];
  /**
   * How long to wait for an answer before a message is resent or a leader tries a higher ballot, in milliseconds. The
   * wait may double each time, up to 16 times this value.
   * @defaultValue 250: far more than two round trips and two writes take in one place
   */
  readonly retryMs?: number;
  /**
   * How long a participant may take to vote. Then the leader aborts the transaction, unless an acceptor has the vote.
   * @defaultValue 5000: time for a busy database to prepare
   */
  readonly prepareTimeoutMs?: number;
  /**
   * How long the leader may be silent before another node takes over, in milliseconds. Each node waits a random time of
   * up to twice this value, so that one goes first.
   * @defaultValue 2000: eight times `retryMs`, enough to hear from a live leader
   */
  readonly leaderTimeoutMs?: number;
  /**
   * How many transactions a node may have open, as leader, participant or acceptor. Beyond that it starts no new
   * transactions, and does not answer for those of other nodes. These abort unless enough other acceptors answer.
   * @defaultValue 10000: each takes about a kilobyte
   */
  readonly maxTransactions?: number;
}

/** {@link PaxosCommitOptions}, checked and complete. */
export type ResolvedPaxosCommitOptions = Required<PaxosCommitOptions>;

/** The most acceptors that a transaction may have. */
export const MAX_ACCEPTORS = 15;

/**
 * Checks options and fills in the defaults.
 *
 * @throws InvalidOptionError naming the option, the value and what is allowed
 */
export function resolveOptions(options: PaxosCommitOptions): ResolvedPaxosCommitOptions {
  const { retryMs = 250, prepareTimeoutMs = 5000, leaderTimeoutMs = 2000, maxTransactions = 10_000 } = options;
  const acceptors = [...new Set(checkNodeIds('acceptors', options.acceptors))];
  if (acceptors.length % 2 === 0 || acceptors.length > MAX_ACCEPTORS) {
    const allowed = `1, 3, 5 or another odd number of nodes, at most ${MAX_ACCEPTORS}: an even number survives no more failures`;
    throw new InvalidOptionError('acceptors', acceptors.join(), allowed);
  }
  const time = { min: 1, max: 86_400_000, integer: false };
  return {
    acceptors,
    retryMs: checkNumber('retryMs', retryMs, time),
    prepareTimeoutMs: checkNumber('prepareTimeoutMs', prepareTimeoutMs, time),
    leaderTimeoutMs: checkNumber('leaderTimeoutMs', leaderTimeoutMs, time),
    maxTransactions: checkNumber('maxTransactions', maxTransactions, { min: 1 }),
  };
}
