import type { NodeId } from '../../base/core/node-id.js';
import { noteJoining } from '../consensus/joining.js';
import { appendToLog, send, tellConfiguration, write, type Acknowledgement, type Raft } from './context.js';
import { durableAfter, forgetUnstoredFrom } from './durability.js';
import { firstIndexOfTerm, termAt } from './log.js';
import type { AppendEntries } from './messages.js';
import { reads } from './reads.js';
import { heardFromLeader } from './roles.js';
import { abandonInstall } from './snapshot-receiving.js';
import { configurationIndex, containsEntry, truncateLog } from './state.js';

/** AppendEntries RPC, receiver, rules 2 to 5 (figure 2); rule 1 is settled before. */
export function handleAppendEntries(raft: Raft, from: NodeId, message: AppendEntries): void {
  heardFromLeader(raft, from);
  if (message.round > 0) reads.askAgain(raft, from);
  const { state } = raft;
  if (state.log.lastIndex === 0) join(raft, message);
  if (state.install?.finishing === true) {
    // The log is about to be replaced, so entries are not taken; a heartbeat is still answered, since this server lives.
    return message.round > 0 ? reject(raft, from, message) : undefined;
  }
  // Rule 2: the log must contain an entry at prevLogIndex whose term matches prevLogTerm.
  if (!containsEntry(state, message.prevLogIndex, message.prevLogTerm)) return reject(raft, from, message);
  const firstNew = removeConflicts(raft, message);
  if (firstNew < message.entries.length) {
    abandonInstall(raft);
    for (let i = firstNew; i < message.entries.length; i++) appendToLog(raft, message.entries[i]!);
  }
  const lastNew = message.prevLogIndex + message.entries.length;
  // Rule 5: what the leader committed, as far as this log is known to equal the leader's.
  state.commitIndex = Math.max(state.commitIndex, Math.min(message.leaderCommit, lastNew));
  acknowledge(raft, from, message, lastNew);
}

function join(raft: Raft, { term, leaderCommit: index }: AppendEntries): void {
  const { id: member } = raft.options;
  noteJoining(raft.state, member, { term, index }, (identity) => write(raft, { type: 'introduced', member, identity }));
}

/**
 * Rule 3: an existing entry that conflicts with a new one (same index, other term) goes, with all that follow it.
 * Returns the position of the first entry that the log lacks (rule 4).
 */
function removeConflicts(raft: Raft, message: AppendEntries): number {
  const { state } = raft;
  const { entries } = message;
  let position = Math.max(0, state.commitIndex - message.prevLogIndex);
  for (; position < entries.length; position++) {
    const { index, term } = entries[position]!;
    if (index > state.log.lastIndex) break;
    if (termAt(state.log, index) === term) continue;
    forgetUnstoredFrom(state, index);
    const before = configurationIndex(state);
    truncateLog(state, index);
    if (configurationIndex(state) < before) tellConfiguration(raft);
    break;
  }
  return position;
}

/**
 * Says yes once the log is durable as far as it was compared. Appends of one turn are answered together; a heartbeat
 * is answered at once, for what is durable already, so that a slow disk does not look like a dead server.
 */
function acknowledge(raft: Raft, to: NodeId, message: AppendEntries, lastNew: number): void {
  const { state, turn } = raft;
  if (message.round > 0) {
    accept(raft, to, Math.min(lastNew, state.storedIndex), message.round);
  } else if (message.entries.length > 0) {
    const before = turn.ack?.term === state.currentTerm ? turn.ack.matchIndex : 0; // a term has one leader
    turn.ack = { to, term: state.currentTerm, matchIndex: Math.max(lastNew, before) };
  }
}

/** Sends the acknowledgement of the turn, once the entries it speaks of are durable. */
export function sendAcknowledgement(raft: Raft, { to, term, matchIndex }: Acknowledgement): void {
  if (term === raft.state.currentTerm) accept(raft, to, matchIndex, 0);
}

/** Says yes: the log equals the leader's up to `matchIndex`. Leaves once it is durable so far. */
function accept(raft: Raft, to: NodeId, matchIndex: number, round: number): void {
  const { state } = raft;
  const reply = { type: 'appendEntriesReply', success: true, term: state.currentTerm, matchIndex, round } as const;
  send(raft, to, reply, durableAfter(state, matchIndex));
}

/** Says no, and where the leader may look for the place where the logs meet (section 5.3). */
function reject(raft: Raft, to: NodeId, { prevLogIndex, round }: AppendEntries): void {
  const { log, currentTerm } = raft.state;
  const conflictTerm = termAt(log, prevLogIndex) ?? 0;
  const conflictIndex = conflictTerm === 0 ? log.lastIndex + 1 : firstIndexOfTerm(log, conflictTerm);
  send(raft, to, {
    type: 'appendEntriesReply',
    success: false,
    term: currentTerm,
    prevLogIndex,
    conflictTerm,
    conflictIndex,
    round,
  });
}
