import { InvalidOptionError } from '../../../core/errors.ts';
import type { NodeId } from '../../../core/node-id.ts';
import { checkNumber } from '../../../core/options.ts';
import { checkNodeIds } from '../commit/names.ts';

/** Options of `paxosCommit`. */
export interface PaxosCommitOptions {
  /**
   * The nodes that keep the votes: with 2F+1 acceptors, F may fail without blocking any transaction. They may be
   * participants too. Use the same list on all nodes, and change it only when no transaction is open.
   */
  readonly acceptors: readonly NodeId[];
  /**
   * How long to wait for an answer before a message is resent or a leader tries a higher ballot, in milliseconds. The
   * wait may double each time, up to 16 times this value.
   * @defaultValue 250, which is far longer than two round trips and two writes within one data center
   */
  readonly retryMs?: number;
  /**
   * How long a participant may take to vote, in milliseconds. After that time the leader aborts the transaction, unless
   * an acceptor has the vote.
   * @defaultValue 5000, which gives a busy database time to prepare
   */
  readonly prepareTimeoutMs?: number;
  /**
   * How long the leader may be silent before another node takes over, in milliseconds. Each node waits a random time of
   * up to twice this value, so that nodes rarely take over at the same time.
   * @defaultValue 2000, which is eight times the default `retryMs`
   */
  readonly leaderTimeoutMs?: number;
  /**
   * How many transactions a node may have open, as leader, participant or acceptor. At the limit, the node starts no
   * new transactions, and does not answer messages about new transactions of other nodes. Those transactions abort
   * unless enough other acceptors answer.
   * @defaultValue 10000; each open transaction takes about a kilobyte
   */
  readonly maxTransactions?: number;
}

/** {@link PaxosCommitOptions}, validated and with defaults. */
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
    const allowed = `1, 3, 5 or another odd number of nodes, at most ${MAX_ACCEPTORS}: an even number tolerates no more failures than one node fewer`;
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
