import {
  nodeId,
  parseFields,
  parseKind,
  parseList,
  truth,
  type Fields,
  type Kinds,
  type Parse,
} from '../../consensus/index.js';
import { parseBallot, type Ballot } from '../../paxos/core.js';
import { decision, heuristic, MAX_PARTICIPANTS, participants, transaction, vote } from '../commit/names.js';
import type { Vote } from '../commit/participant.js';
import type { Accepted, PaxosCommitMessage, PaxosCommitRecord, Roles } from './messages.js';
import { MAX_ACCEPTORS } from './options.js';

const ballotOrZero: Parse<Ballot | null> = (given) => (given === null ? null : parseBallot(given));
const votes: Parse<Vote[]> = (given) => parseList(given, vote, MAX_PARTICIPANTS);
const acceptors: Parse<string[]> = (given) => parseList(given, nodeId, MAX_ACCEPTORS);

const ROLES: Fields<Roles> = { leader: nodeId, participants };
const roles: Parse<Roles> = (given) => parseFields(given, ROLES);

const ACCEPTED: Fields<Accepted> = {
  ballot: ballotOrZero,
  votes: (given) => parseList(given, (one) => (one === null ? null : vote(one)), MAX_PARTICIPANTS),
};
const accepted: Parse<Accepted> = (given) => parseFields(given, ACCEPTED);

const MESSAGES: Kinds<PaxosCommitMessage> = {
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

const RECORDS: Kinds<PaxosCommitRecord> = {
  voted: { transaction, roles, vote },
  accepted: { transaction, roles, promised: ballotOrZero, accepted },
  ended: { transaction, roles, decision, heuristic },
  forgotten: { transaction, isCommitted: truth },
};

/** The message that a value from outside is, as a copy without further fields; `undefined` if it is not a message. */
export function parseMessage(given: unknown): PaxosCommitMessage | undefined {
  return parseKind(given, MESSAGES);
}

/** The record that a value from a journal is; `undefined` when it is none. */
export function parseRecord(given: unknown): PaxosCommitRecord | undefined {
  return parseKind(given, RECORDS);
}
