import { checkOptionKeys } from '../../../base/core/options.js';
import {
  count,
  nodeId,
  parseFields,
  parseKind,
  parseList,
  truth,
  type Fields,
  type Kinds,
  type Parse,
} from '../../../replication/consensus/fields.js';
import { parseBallot, type Ballot } from '../../../replication/paxos/ballot.js';
import {
  decision,
  heuristic,
  MAX_PARTICIPANTS,
  participants,
  transaction,
  vote,
  withOptional,
  type Plain,
} from '../commit/names.js';
import type { Vote } from '../commit/participant.js';
import { statusOf, type CommitProtocol } from '../commit/protocol.js';
import { PaxosCommitMachine } from './machine.js';
import type { Accepted, PaxosCommitMessage, PaxosCommitRecord, Roles } from './messages.js';
import { MAX_ACCEPTORS, resolveOptions, type PaxosCommitOptions } from './options.js';
import { initialState, recordsOf, replay, waitingIn, type PaxosCommitState } from './state.js';

const ballotOrZero: Parse<Ballot | null> = (given) => (given === null ? null : parseBallot(given));
const votes: Parse<Vote[]> = (given) => parseList(given, vote, MAX_PARTICIPANTS);
const acceptors: Parse<string[]> = (given) => parseList(given, nodeId, MAX_ACCEPTORS);

const journals: Parse<(number | null)[]> = (given) => parseList(given, (one) => count(one) ?? null, MAX_ACCEPTORS);

const ROLES: Fields<Plain<Roles>> = { leader: nodeId, participants };
const roles: Parse<Roles> = (given) => withOptional(parseFields(given, ROLES), given, { journals });

const ACCEPTED: Fields<Accepted> = {
  ballot: ballotOrZero,
  votes: (given) => parseList(given, (one) => (one === null ? null : vote(one)), MAX_PARTICIPANTS),
};
const accepted: Parse<Accepted> = (given) => parseFields(given, ACCEPTED);

const MESSAGES: Kinds<Plain<PaxosCommitMessage>> = {
  prepare: { transaction, roles, acceptors },
  vote: { transaction, roles, vote },
  begin: { transaction, roles, ballot: parseBallot },
  promise: { transaction, ballot: parseBallot, accepted },
  propose: { transaction, roles, ballot: parseBallot, votes },
  accepted: { transaction, ballot: ballotOrZero, votes },
  refused: { transaction, ballot: parseBallot, promised: parseBallot },
  end: { transaction, roles, decision },
  ended: { transaction, heuristic },
  forget: { transaction, decision },
};

const RECORDS: Kinds<Plain<PaxosCommitRecord>> = {
  voted: { transaction, roles, vote },
  accepted: { transaction, roles, promised: ballotOrZero, accepted },
  ended: { transaction, roles, decision, heuristic },
  forgotten: { transaction, isCommitted: truth },
};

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
    acceptors: resolved.acceptors,
    initialState,
    replay,
    create: (id, state, identity) => new PaxosCommitMachine(id, resolved, state, identity),
    parseMessage: (given) => withOptional(parseKind(given, MESSAGES), given, { journal: count, asks: truth }),
    parseRecord: (given) => withOptional(parseKind(given, RECORDS), given, { journal: count, aborted: transaction }),
    recordsOf,
    status: (state) => statusOf(waitingIn(state, resolved.acceptors)),
  };
}
