import { leaseHolds } from '../consensus/lease.js';
import { ReadRules } from '../consensus/reads.js';
import { output, send, type Raft } from './context.js';
import { reachedByQuorum } from './progress.js';
import { startRound } from './replication.js';
import { refuse } from './roles.js';

/** Linearizable reads without the log (section 8; thesis, sections 6.4 and 6.4.1). */
export const reads: ReadRules<Raft> = /* @__PURE__ */ new ReadRules<Raft>({
  // Before a leader has committed an entry of its own term it does not know what is committed.
  committedIndex: ({ state }) => (state.commitIndex < state.termStartIndex ? null : state.commitIndex),
  confirmedRound: (raft) => reachedByQuorum(raft, raft.state.round, (peer) => peer.round),
  startRound: (raft) => startRound(raft),
  // Not while a successor is chosen, nor after one was told to campaign.
  leaseHolds: (raft) => !raft.state.leaseRevoked && raft.state.transfer === null && leaseHolds(raft),
  changed: ({ turn }) => {
    turn.readsChanged = true;
  },
  refuse,
  output,
  ask: (raft, leader, question) => {
    send(raft, leader, { type: 'readIndex', term: raft.state.currentTerm, ...question });
  },
  answer: (raft, to, answer) => send(raft, to, { type: 'readIndexReply', term: raft.state.currentTerm, ...answer }),
});
