import type { NodeId } from '../../../core/node-id.ts';
import type { Ballot } from '../../../paxos/ballot.ts';
import { majoritySize } from '../../../quorum/majority.ts';
import { output, sendDurably, write, type PaxosCommit } from './context.ts';
import type { Ended, Roles } from './messages.ts';
import { identityRecord, NO_TRANSACTION, type Transaction } from './state.ts';

/*
 * Detects acceptors that have lost their journal, and with it their votes and promises. Each journal has a random
 * identity, so a changed identity reveals a loss. The acceptor is not rejected permanently, because it is safe for
 * later transactions. Instead, each transaction lists the journals that the acceptors had when it began, and only those
 * count towards a majority.
 *
 * Stored format: a transaction of version 0.2.0 lists no journals. Nothing is checked where an identity is unknown.
 */

/**
 * Enables the journal identity checks.
 *
 * @param identity - assigned to this acceptor's journal if it has none yet
 */
export function watchJournals(pc: PaxosCommit, identity: number): void {
  const { id, options, state } = pc;
  state.journals = { known: {}, askAt: -Infinity };
  if (options.acceptors.includes(id) && state.journal === undefined) {
    state.journal = identity;
    write(pc, identityRecord(identity));
  }
  for (const to of options.acceptors) sendIdentity(pc, to, { wantsReply: true });
}

/**
 * Sends this journal's identity to a node, in an `ended` message that names no real transaction. `sendDurably` attaches
 * the identity, and `asks` requests the receiver's identity in return.
 */
function sendIdentity(pc: PaxosCommit, to: NodeId, { wantsReply }: { readonly wantsReply: boolean }): void {
  sendDurably(pc, to, { type: 'ended', transaction: NO_TRANSACTION, heuristic: null, asks: wantsReply });
}

/** Records the sender's journal identity, and replies with this node's identity if requested. */
export function recordJournalIdentity(
  pc: PaxosCommit,
  from: NodeId,
  { journal, asks: wantsReply }: Pick<Ended, 'journal' | 'asks'>,
): void {
  const { journals } = pc.state;
  if (journals === undefined) return;
  if (journal !== undefined && pc.options.acceptors.includes(from)) journals.known[from] = journal;
  if (wantsReply === true) sendIdentity(pc, from, { wantsReply: false });
}

/**
 * Discards an acceptor's journal identity when it connects or disconnects, because it may return with a new journal.
 */
export function forgetJournal(pc: PaxosCommit, acceptor: NodeId, isUp: boolean): void {
  const { journals } = pc.state;
  if (journals === undefined) return;
  delete journals.known[acceptor];
  journals.askAt = -Infinity;
  if (isUp) sendIdentity(pc, acceptor, { wantsReply: true });
}

/**
 * The journal identities for a new transaction. Also requests them again periodically, because messages may be lost.
 */
export function currentJournals(pc: PaxosCommit): Pick<Roles, 'journals'> {
  const { options, state, now } = pc;
  const { journals } = state;
  if (journals === undefined) return {};
  if (now >= journals.askAt) {
    journals.askAt = now + options.leaderTimeoutMs;
    for (const to of options.acceptors) sendIdentity(pc, to, { wantsReply: true });
  }
  return { journals: [...options.acceptors].sort().map((id) => journals.known[id] ?? null) };
}

function isReplaced(pc: PaxosCommit, { roles }: Transaction, acceptor: NodeId, journal: number | undefined): boolean {
  const original = roles.journals?.[[...pc.options.acceptors].sort().indexOf(acceptor)] ?? journal;
  return journal !== undefined && journal !== original;
}

/** Records and reports an acceptor whose reply comes from a different journal than the transaction lists. */
export function checkJournal(pc: PaxosCommit, tx: Transaction, acceptor: NodeId, journal: number | undefined): void {
  const { name: transaction, replaced = [], attempt } = tx;
  // No other node can take over before `unrivalledUntil`, so the acceptor cannot have lost a promise yet. The
  // transaction's list of journals may just have been out of date.
  if (pc.now < (attempt?.unrivalledUntil ?? -Infinity)) return;
  if (!isReplaced(pc, tx, acceptor, journal) || replaced.includes(acceptor)) return;
  tx.replaced = [...replaced, acceptor];
  output(pc, { type: 'journalLost', transaction, acceptor });
}

/** Whether the replies include a majority of acceptors with intact journals, or all acceptors have replied. */
export function hasQuorum({ options }: PaxosCommit, { replaced }: Transaction, answered: readonly NodeId[]): boolean {
  const { length } = options.acceptors;
  const intact = answered.filter((id) => replaced?.includes(id) !== true);
  return intact.length >= majoritySize(length) || answered.length === length;
}

/**
 * If this node has lost its journal, returns a random ballot to continue from, because it no longer knows which ballots
 * it has used. Otherwise returns `null`.
 */
export function ballotAfterLoss(pc: PaxosCommit, tx: Transaction): Ballot | null {
  const { journal } = pc.state;
  return isReplaced(pc, tx, pc.id, journal) ? { round: journal!, proposer: pc.id } : null;
}
