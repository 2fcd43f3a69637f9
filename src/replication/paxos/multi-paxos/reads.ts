import { leaseHolds } from '../../consensus/lease.js';
import { ReadRules } from '../../consensus/reads.js';
import { output, refuse, send, type Node } from './context.js';
import { reachedByQuorum, startRound } from './proposer.js';

/**
 * Linearizable reads without a log entry. If a phase 2 quorum answers a leader's heartbeat, no higher ballot can have
 * completed phase 1 before that heartbeat, because the quorums of the two phases intersect.
 */
export const reads: ReadRules<Node> = /* @__PURE__ */ new ReadRules<Node>({
  // A new leader does not know which entries from phase 1 were chosen, so it must first get them all chosen.
  committedIndex: ({ state }) => (state.chosenIndex < state.startIndex ? null : state.chosenIndex),
  confirmedRound: (node) => reachedByQuorum(node, node.state.round, (peer) => peer.round),
  startRound,
  leaseHolds,
  changed: ({ turn }) => {
    turn.answered = true;
  },
  refuse,
  output,
  ask: (node, leader, request) => send(node, leader, { type: 'readIndex', ...request }),
  answer: (node, to, reply) => send(node, to, { type: 'readIndexReply', ...reply }),
});
