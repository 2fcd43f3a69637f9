import { checkOptionKeys } from '../../core/index.js';
import type { CommitProtocol } from '../commit/protocol.js';
import { PaxosCommitMachine } from './machine.js';
import type { PaxosCommitMessage, PaxosCommitRecord } from './messages.js';
import { resolveOptions, type PaxosCommitOptions } from './options.js';
import { parseMessage, parseRecord } from './parse.js';
import { initialState, recordsOf, replay, statusOf, type PaxosCommitState } from './state.js';

/**
 * Paxos Commit, for the option `protocol` of a `CommitNode`: no transaction waits for a node that has failed, as long as a majority
 * of the acceptors works. That costs one message delay more than two-phase commit, and more messages.
 *
 * @throws InvalidOptionError naming the option, the value and what is allowed
 */
export function paxosCommit(
  options: PaxosCommitOptions,
): CommitProtocol<PaxosCommitMessage, PaxosCommitRecord, PaxosCommitState> {
  checkOptionKeys('paxosCommit', options, 'acceptors retryMs prepareTimeoutMs leaderTimeoutMs maxTransactions');
  const resolved = resolveOptions(options);
  return {
    name: 'paxos-commit',
    initialState,
    replay,
    create: (id, state) => new PaxosCommitMachine(id, resolved, state),
    parseMessage,
    parseRecord,
    recordsOf,
    status: (state) => statusOf(state, resolved.acceptors),
  };
}
