import { leaseHolds } from '../../consensus/lease.js';
import { ReadRules } from '../../consensus/reads.js';
import { output, refuse, send, type Node } from './context.js';
import { reachedByQuorum, startRound } from './proposer.js';

/** Linearizable reads without the log: whom a quorum of phase 2 answers, nobody can have replaced with a quorum of phase 1. */
export const reads: ReadRules<Node> = /* @__PURE__ */ new ReadRules<Node>({
  // A new leader first has to choose again what it found, since it does not know what of that was chosen.
  committedIndex: ({ state }) => (state.chosenIndex < state.startIndex ? null : state.chosenIndex),
  confirmedRound: (node) => reachedByQuorum(node, node.state.round, (peer) => peer.round),
  startRound,
  leaseHolds,
  changed: ({ turn }) => {
    turn.answered = true;
  },
  refuse,
  output,
  ask: (node, leader, question) => send(node, leader, { type: 'readIndex', ...question }),
  answer: (node, to, answer) => send(node, to, { type: 'readIndexReply', ...answer }),
});
