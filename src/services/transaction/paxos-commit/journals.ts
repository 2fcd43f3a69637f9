import type { NodeId } from '../../../base/core/node-id.js';
import { majoritySize } from '../../../base/quorum/majority.js';
import type { Ballot } from '../../../replication/paxos/ballot.js';
import { output, sendDurably, write, type PaxosCommit } from './context.js';
import type { Ended, Roles } from './messages.js';
import { identityRecord, NO_TRANSACTION, type Transaction } from './state.js';

/*
 * An acceptor that lost its journal has forgotten its votes and promises. As in a replicated log, an identity tells its
 * journals apart. But it is not refused for good, since it is a sound acceptor for later transactions. Instead, each
 * transaction lists the journals that the acceptors had when it began, and only those make a majority.
 *
 * Identities travel in fields that version 0.2.0 ignores. Nothing is checked where an identity is unknown.
 */

/** Starts the checks. @param identity - for the journal of an acceptor that has none yet */
export function watchJournals(pc: PaxosCommit, identity: number): void {
  const { id, options, state } = pc;
  state.journals = { known: {}, askAt: -Infinity };
  if (options.acceptors.includes(id) && state.journal === undefined) {
    state.journal = identity;
    write(pc, identityRecord(identity));
  }
  for (const to of options.acceptors) introduce(pc, to, true);
}

/** Tells a node the identity of this journal, which `sendDurably` adds. */
function introduce(pc: PaxosCommit, to: NodeId, asks: boolean): void {
  sendDurably(pc, to, { type: 'ended', transaction: NO_TRANSACTION, heuristic: null, asks });
}

/** Notes the journal of the sender of a message, and answers its question for this one. */
export function noteJournal(pc: PaxosCommit, from: NodeId, { journal, asks }: Pick<Ended, 'journal' | 'asks'>): void {
  const { journals } = pc.state;
  if (journals === undefined) return;
  if (journal !== undefined && pc.options.acceptors.includes(from)) journals.known[from] = journal;
  if (asks === true) introduce(pc, from, false);
}

/** An acceptor that connects or disconnects may have another journal next. */
export function forgetJournal(pc: PaxosCommit, acceptor: NodeId, isUp: boolean): void {
  const { journals } = pc.state;
  if (journals === undefined) return;
  delete journals.known[acceptor];
  journals.askAt = -Infinity;
  if (isUp) introduce(pc, acceptor, true);
}

/** The journals for a new transaction. Also asks again from time to time, since an introduction may be lost. */
export function currentJournals(pc: PaxosCommit): Pick<Roles, 'journals'> {
  const { options, state, now } = pc;
  const { journals } = state;
  if (journals === undefined) return {};
  if (now >= journals.askAt) {
    journals.askAt = now + options.leaderTimeoutMs;
    for (const to of options.acceptors) introduce(pc, to, true);
  }
  return { journals: [...options.acceptors].sort().map((id) => journals.known[id] ?? null) };
}

function isReplaced(pc: PaxosCommit, { roles }: Transaction, acceptor: NodeId, journal: number | undefined): boolean {
  const first = roles.journals?.[[...pc.options.acceptors].sort().indexOf(acceptor)] ?? journal;
  return journal !== undefined && journal !== first;
}

/** Notes and reports an acceptor that answers the current attempt from another journal than the transaction lists. */
export function checkJournal(pc: PaxosCommit, known: Transaction, acceptor: NodeId, journal: number | undefined): void {
  const { name: transaction, replaced = [], attempt } = known;
  // Before any node takes over, there is no promise to forget. The list may just have been out of date.
  if (pc.now < (attempt?.unrivalledUntil ?? -Infinity)) return;
  if (!isReplaced(pc, known, acceptor, journal) || replaced.includes(acceptor)) return;
  known.replaced = [...replaced, acceptor];
  output(pc, { type: 'journalLost', transaction, acceptor });
}

/** Whether these acceptors are a majority that has kept its journals. If all have answered, none is left to wait for. */
export function areEnough({ options }: PaxosCommit, { replaced }: Transaction, answered: readonly NodeId[]): boolean {
  const { length } = options.acceptors;
  const intact = answered.filter((id) => replaced?.includes(id) !== true);
  return intact.length >= majoritySize(length) || answered.length === length;
}

/** A node that has forgotten its own ballots goes on from a random round, so that it does not use one twice. */
export function ballotAfterLoss(pc: PaxosCommit, known: Transaction): Ballot | null {
  const { journal } = pc.state;
  return isReplaced(pc, known, pc.id, journal) ? { round: journal!, proposer: pc.id } : null;
}
