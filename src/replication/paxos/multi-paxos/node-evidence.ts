import type { NodeId } from '../../../base/core/node-id.js';
import type { Evidence } from '../../log/witness.js';
import { compareBallots } from '../ballot.js';
import type { Accept, Accepted, MultiPaxosMessage } from './messages.js';
import type { MultiPaxosState } from './state.js';
import { entryAt } from './vote-log.js';

function isAnswer({ role, ballot }: MultiPaxosState, message: MultiPaxosMessage): message is Accepted {
  return message.type === 'accepted' && role === 'leader' && compareBallots(message.ballot, ballot) === 0;
}

/** What the messages of Multi-Paxos prove of journals that have lost votes. */
export function evidenceOf(state: MultiPaxosState): Evidence<MultiPaxosMessage> {
  return {
    reign: () => (state.role === 'leader' ? state.ballot!.round : 0),
    committed: () => state.chosenIndex,
    confirms: (message) => {
      if (!isAnswer(state, message)) return 0;
      // What was chosen before this ballot a member may only have learned, and may forget. Behind that it has voted.
      const index = Math.min(message.acceptedIndex, state.acceptedIndex);
      return index > state.startIndex ? index : 0;
    },
    lacks: (message, { index, round }) =>
      isAnswer(state, message) && message.round > round && message.acceptedIndex < index,
    contradicts: (message) => (message.type === 'accept' ? contradicts(state, message) : 0),
  };
}

/** One value is chosen for a place, and it carries the ballot in which it was first proposed. */
function contradicts({ log, chosenIndex }: MultiPaxosState, message: Accept): number {
  const chosen = Math.min(chosenIndex, message.chosenIndex);
  for (const { index, ballot } of message.entries) {
    if (index > chosen) break;
    const own = entryAt(log, index);
    if (own !== null && compareBallots(own.ballot, ballot) !== 0) return index;
  }
  return 0;
}

/**
 * Leaders never send what a member says it has, so it would not notice that its entries are others. This sends each member the
 * last entry that it brought into the ballot, to compare. To the protocol that is an accept that comes twice.
 */
export class Samples {
  readonly #state: MultiPaxosState;
  readonly #send: (to: NodeId, message: Accept) => void;
  /** For each member: what it had when it first answered in this ballot, and the place that it was last sent. */
  readonly #members = new Map<NodeId, { readonly brought: number; sent: number }>();
  #round = 0;

  constructor(state: MultiPaxosState, send: (to: NodeId, message: Accept) => void) {
    this.#state = state;
    this.#send = send;
  }

  received(from: NodeId, message: MultiPaxosMessage): void {
    if (!isAnswer(this.#state, message)) return;
    if (this.#round !== message.ballot.round) this.#members.clear();
    this.#round = message.ballot.round;
    if (!this.#members.has(from)) {
      if (!this.#state.peers.some(({ id }) => id === from)) return;
      this.#members.set(from, { brought: message.acceptedIndex, sent: 0 });
    }
    this.#offer(from);
  }

  /** A connection came or went: a sample may be lost, or its member was started again. */
  sendAgain(): void {
    if (this.#state.role !== 'leader' || this.#state.ballot!.round !== this.#round) return;
    for (const [id, member] of this.#members) {
      member.sent = 0;
      this.#offer(id);
    }
  }

  #offer(to: NodeId): void {
    const { log, ballot, chosenIndex } = this.#state;
    const member = this.#members.get(to)!;
    const index = Math.min(member.brought, chosenIndex);
    if (index <= member.sent) return;
    member.sent = index;
    const entry = entryAt(log, index);
    if (entry !== null)
      this.#send(to, { type: 'accept', ballot: ballot!, entries: [entry], chosenIndex: index, round: 0 });
  }
}
