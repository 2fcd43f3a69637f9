/**
 * Defines Paxos Commit as a commit protocol, with the parsers that validate its messages and journal records. Most
 * parsers are named after the field that they parse.
 */
import {
  count,
  nodeId,
  parseFields,
  parseKind,
  parseList,
  bool,
  type FieldParsers,
  type ParsersByType,
  type Parse,
} from '../../../core/fields.ts';
import { checkOptionKeys } from '../../../core/options.ts';
import { parseBallot, type Ballot } from '../../../paxos/ballot.ts';
import {
  decision,
  heuristic,
  MAX_PARTICIPANTS,
  participants,
  transaction,
  vote,
  withOptional,
  type WithoutOptionalFields,
} from '../commit/names.ts';
import type { Vote } from '../commit/participant.ts';
import { statusOf, type CommitProtocol } from '../commit/protocol.ts';
import { PaxosCommitMachine } from './machine.ts';
import type { Accepted, PaxosCommitMessage, PaxosCommitRecord, Roles } from './messages.ts';
import { MAX_ACCEPTORS, resolveOptions, type PaxosCommitOptions } from './options.ts';
import { initialState, provenOutcome, recordsOf, replay, waitingTransactions, type PaxosCommitState } from './state.ts';

const ballotOrZero: Parse<Ballot | null> = (value) => (value === null ? null : parseBallot(value));
const votes: Parse<Vote[]> = (value) => parseList(value, vote, MAX_PARTICIPANTS);
const acceptors: Parse<string[]> = (value) => parseList(value, nodeId, MAX_ACCEPTORS);

const journals: Parse<(number | null)[]> = (value) => parseList(value, (item) => count(item) ?? null, MAX_ACCEPTORS);

const ROLES: FieldParsers<WithoutOptionalFields<Roles>> = { leader: nodeId, participants };
const roles: Parse<Roles> = (value) => withOptional(parseFields(value, ROLES), value, { journals });

const ACCEPTED: FieldParsers<Accepted> = {
  ballot: ballotOrZero,
  votes: (value) => parseList(value, (item) => (item === null ? null : vote(item)), MAX_PARTICIPANTS),
};
const accepted: Parse<Accepted> = (value) => parseFields(value, ACCEPTED);

const MESSAGE_PARSERS: ParsersByType<WithoutOptionalFields<PaxosCommitMessage>> = {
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

const RECORD_PARSERS: ParsersByType<WithoutOptionalFields<PaxosCommitRecord>> = {
  voted: { transaction, roles, vote },
  accepted: { transaction, roles, promised: ballotOrZero, accepted },
  ended: { transaction, roles, decision, heuristic },
  forgotten: { transaction, isCommitted: bool },
};

/**
 * Paxos Commit, for the option `protocol` of a `CommitNode`: no transaction waits for a node that has failed, as long
 * as a majority of the acceptors works. That costs one message delay more than two-phase commit, and more messages.
 *
 * To detect a loss, each transaction records the identity of every acceptor's journal, as last seen by its coordinator.
 * A loss can go unnoticed if:
 *
 * - the transaction began before the coordinator had heard from that acceptor, as in the first round trip after
 *   connecting;
 * - the coordinator also restarted, and you called `commit` again;
 * - a node in the transaction has a shorter `leaderTimeoutMs` than the coordinator.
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
    parseMessage: (value) =>
      withOptional(parseKind(value, MESSAGE_PARSERS), value, { journal: count, asks: bool, forgetful: bool }),
    parseRecord: (value) =>
      withOptional(parseKind(value, RECORD_PARSERS), value, {
        journal: count,
        aborted: transaction,
        outcome: decision,
        unproven: bool,
        forgetful: bool,
      }),
    recordsOf,
    outcome: provenOutcome,
    status: (state) => statusOf(waitingTransactions(state, resolved.acceptors)),
  };
}
