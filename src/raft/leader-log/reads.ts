import { leaseHolds } from '../../host/consensus/lease.ts';
import { ReadRules } from '../../host/consensus/reads.ts';
import { output, send, type Server } from './context.ts';
import { reachedByQuorum } from './progress.ts';
import { startRound } from './replication.ts';
import { refuse } from './roles.ts';

/**
 * Linearizable reads that bypass the log (Raft paper, section 8; Raft thesis, sections 6.4 and 6.4.1). The leader
 * confirms its leadership with a round of heartbeats, or relies on its lease. A follower requests the read index from
 * the leader with `ask`, and the leader replies with `answer`.
 */
export const reads: ReadRules<Server> = /* @__PURE__ */ new ReadRules<Server>({
  // A leader does not know the latest commit index until it has committed an entry of its own term.
  committedIndex: ({ state }) => (state.commitIndex < state.termStartIndex ? null : state.commitIndex),
  confirmedRound: (server) => reachedByQuorum(server, server.state.round, (peer) => peer.round),
  startRound: (server) => startRound(server),
  // The lease is not valid during a leadership transfer, or after a successor was sent TimeoutNow.
  leaseHolds: (server) => !server.state.leaseRevoked && server.state.transfer === null && leaseHolds(server),
  changed: ({ turn }) => {
    turn.readsChanged = true;
  },
  refuse,
  output,
  ask: (server, leader, request) => {
    send(server, leader, { type: 'readIndex', term: server.state.currentTerm, ...request });
  },
  answer: (server, to, reply) => send(server, to, { type: 'readIndexReply', term: server.state.currentTerm, ...reply }),
});
