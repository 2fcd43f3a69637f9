/**
 * The follower's side of log replication. Figures and sections refer to the Raft paper. An append with `round > 0` is a
 * heartbeat. A turn is a batch of inputs whose effects are emitted together.
 */
import { assertInvariant } from '../../core/invariant.ts';
import type { NodeId } from '../../core/node-id.ts';
import { recordJoinPosition } from '../../host/consensus/joining.ts';
import { appendToLog, send, emitConfiguration, write, type Acknowledgement, type Server } from './context.ts';
import { durableAfter, dropUnstoredFrom } from './durability.ts';
import { firstIndexOfTerm, termAt } from './log.ts';
import type { AppendEntries } from './messages.ts';
import { reads } from './reads.ts';
import { recordLeaderContact } from './roles.ts';
import { abandonInstall } from './snapshot-receiving.ts';
import { configurationIndex, containsEntry, truncateLog } from './state.ts';

/**
 * AppendEntries RPC, receiver, rules 2 to 5 (figure 2). The caller has checked rule 1 (the term). A heartbeat also
 * makes this server resend its unanswered read requests.
 */
export function handleAppendEntries(server: Server, from: NodeId, message: AppendEntries): void {
  recordLeaderContact(server, from);
  if (message.round > 0) reads.retryRequest(server, from);
  const { state } = server;
  if (state.log.lastIndex === 0) saveJoinPosition(server, message);
  if (state.install?.finishing === true) {
    // A snapshot is about to replace the log, so entries are ignored. A heartbeat still gets a reply, to show that this
    // server is alive.
    return message.round > 0 ? reject(server, from, message) : undefined;
  }
  // Rule 2: the log must contain an entry at prevLogIndex whose term matches prevLogTerm.
  if (!containsEntry(state, message.prevLogIndex, message.prevLogTerm)) return reject(server, from, message);
  const firstNew = removeConflicts(server, message);
  if (firstNew < message.entries.length) {
    abandonInstall(server);
    for (let i = firstNew; i < message.entries.length; i++) appendToLog(server, message.entries[i]!);
  }
  const lastNew = message.prevLogIndex + message.entries.length;
  // Rule 5: adopt the leader's commit index, as far as this log is known to match the leader's.
  state.commitIndex = Math.max(state.commitIndex, Math.min(message.leaderCommit, lastNew));
  acknowledge(server, from, message, lastNew);
}

/**
 * Persists the leader's log position when this server joins with an empty log. It reuses the `introduced` record, whose
 * `identity` field can hold any string.
 */
function saveJoinPosition(server: Server, { term, leaderCommit: index }: AppendEntries): void {
  const { id: member } = server.options;
  recordJoinPosition(server.state, member, { term, index }, (encoded) =>
    write(server, { type: 'introduced', member, identity: encoded }),
  );
}

/**
 * Rule 3: if an existing entry conflicts with a new entry (same index, different term), deletes the existing entry and
 * all that follow it. Returns the position in the message of the first entry that the log lacks (rule 4).
 */
function removeConflicts(server: Server, message: AppendEntries): number {
  const { state } = server;
  const { entries } = message;
  let position = Math.max(0, state.commitIndex - message.prevLogIndex);
  for (; position < entries.length; position++) {
    const { index, term } = entries[position]!;
    if (index > state.log.lastIndex) break;
    if (termAt(state.log, index) === term) continue;
    assertInvariant(index > state.commitIndex, 'committed entries never change');
    dropUnstoredFrom(state, index);
    const oldConfigurationIndex = configurationIndex(state);
    truncateLog(state, index);
    if (configurationIndex(state) < oldConfigurationIndex) emitConfiguration(server);
    break;
  }
  return position;
}

/**
 * Acknowledges an append once the log is durable up to `lastNew`. The appends of one turn share one reply. A heartbeat
 * is answered at once, with the index that is already durable, so that a slow disk does not look like a dead server.
 */
function acknowledge(server: Server, to: NodeId, message: AppendEntries, lastNew: number): void {
  const { state, turn } = server;
  if (message.round > 0) {
    accept(server, to, Math.min(lastNew, state.storedIndex), message.round);
  } else if (message.entries.length > 0) {
    // The same term implies the same leader, so the two acknowledgements can be merged.
    const pendingMatchIndex = turn.ack?.term === state.currentTerm ? turn.ack.matchIndex : 0;
    turn.ack = { to, term: state.currentTerm, matchIndex: Math.max(lastNew, pendingMatchIndex) };
  }
}

/** Sends the single acknowledgement for a batch of appends, once their entries are durable. */
export function sendAcknowledgement(server: Server, { to, term, matchIndex }: Acknowledgement): void {
  if (term === server.state.currentTerm) accept(server, to, matchIndex, 0);
}

/** Replies that the log matches the leader's up to `matchIndex`, once the log is durable that far. */
function accept(server: Server, to: NodeId, matchIndex: number, round: number): void {
  const { state, options } = server;
  const ack = { type: 'appendEntriesReply', success: true, term: state.currentTerm, matchIndex, round } as const;
  const reply = round > 0 && state.failbackTo === options.id ? { ...ack, appliedIndex: state.lastApplied } : ack;
  send(server, to, reply, durableAfter(state, matchIndex));
}

/** Rejects an append, with a hint that helps the leader find the last matching entry (section 5.3). */
function reject(server: Server, to: NodeId, { prevLogIndex, round }: AppendEntries): void {
  const { log, currentTerm } = server.state;
  const conflictTerm = termAt(log, prevLogIndex) ?? 0;
  const conflictIndex = conflictTerm === 0 ? log.lastIndex + 1 : firstIndexOfTerm(log, conflictTerm);
  send(server, to, {
    type: 'appendEntriesReply',
    success: false,
    term: currentTerm,
    prevLogIndex,
    conflictTerm,
    conflictIndex,
    round,
  });
}
