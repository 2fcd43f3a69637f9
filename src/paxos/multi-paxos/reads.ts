import { leaseHolds } from '../../host/consensus/lease.ts';
import { ReadRules } from '../../host/consensus/reads.ts';
import { output, refuse, send, type Node } from './context.ts';
import { reachedByQuorum, startRound } from './proposer.ts';

/**
 * Linearizable reads without a log entry. If a phase 2 quorum answers a leader's heartbeat, no higher ballot can have
 * completed phase 1 before that heartbeat, because the quorums of the two phases intersect. A follower requests the
 * read index from the leader with `ask`, and the leader replies with `answer`. Setting `turn.hasNewAcks` makes the
 * leader recheck its pending reads after the current batch of inputs.
 */
export const reads: ReadRules<Node> = /* @__PURE__ */ new ReadRules<Node>({
  // Reads wait until the entries recovered in phase 1 (up to `startIndex`) are chosen again. Before that, the new
  // leader's chosen index may miss entries that a former leader acknowledged.
  committedIndex: ({ state }) => (state.chosenIndex < state.startIndex ? null : state.chosenIndex),
  confirmedRound: (node) => reachedByQuorum(node, node.state.round, (peer) => peer.round),
  startRound,
  leaseHolds,
  changed: ({ turn }) => {
    turn.hasNewAcks = true;
  },
  refuse,
  output,
  ask: (node, leader, request) => send(node, leader, { type: 'readIndex', ...request }),
  answer: (node, to, reply) => send(node, to, { type: 'readIndexReply', ...reply }),
});
