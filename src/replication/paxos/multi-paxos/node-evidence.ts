import type { NodeId } from '../../../base/core/node-id.js';
import type { Evidence } from '../../log/witness.js';
import { compareBallots } from '../ballot.js';
import type { LogEntry } from './entry.js';
import type { Accept, Accepted, MultiPaxosMessage } from './messages.js';
import type { MultiPaxosState } from './state.js';
import { entryAt, storedBallotAt, votesFrom } from './vote-log.js';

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

/** One value is chosen for a place. It carries the ballot in which it was first proposed, so no vote for it has a lower one. */
function contradicts({ log, chosenIndex, role, peers }: MultiPaxosState, message: Accept): number {
  // A founder that leads alone has lost its journal, and the machine says so.
  if (role === 'leader' && peers.length === 0) return 0;
  const chosen = Math.min(chosenIndex, message.chosenIndex);
  for (const { index, ballot } of message.entries) {
    if (index > chosen) break;
    const own = entryAt(log, index);
    if (own !== null && compareBallots(own.ballot, ballot) !== 0) return index;
    if (compareBallots(storedBallotAt(log, index) ?? ballot, ballot) < 0) return index;
  }
  return 0;
}

/** What {@link Samples} are made with. */
export interface SamplesOptions {
  readonly state: MultiPaxosState;
  readonly send: (to: NodeId, message: Accept) => void;
  /** Hands over the entry of the vote with this number, if the journal still has it. */
  readonly read: (number: number, take: (entry: LogEntry) => void) => void;
}

/** What a leader has compared with a member. */
interface Compared {
  /** What the member had when it first answered in this ballot. */
  readonly brought: number;
  /** The place that it was last sent; 0 when that may be lost. */
  sent: number;
  /** The last heartbeat that it answered. */
  round: number;
}

/**
 * Leaders never send what a member says it has, so it would not notice that its entries are others. This sends each member the
 * last entry that it brought into the ballot, and the last that the leader brought, to compare. To the protocol these are accepts
 * that come twice.
 */
export class Samples {
  readonly #options: SamplesOptions;
  readonly #members = new Map<NodeId, Compared>();
  /** The round of the ballot that this is about, and what was chosen here when the first member answered in it. */
  #reign = { round: 0, brought: 0 };

  constructor(options: SamplesOptions) {
    this.#options = options;
  }

  received(from: NodeId, message: MultiPaxosMessage): void {
    const { state } = this.#options;
    if (!isAnswer(state, message)) return;
    if (this.#reign.round !== message.ballot.round) {
      this.#reign = { round: message.ballot.round, brought: state.chosenIndex };
      this.#members.clear();
    }
    let member = this.#members.get(from);
    if (member === undefined) {
      if (!state.peers.some(({ id }) => id === from)) return;
      this.#members.set(from, (member = { brought: message.acceptedIndex, sent: 0, round: message.round }));
    }
    if (message.round > member.round + 1) member.sent = 0; // it was away
    member.round = Math.max(member.round, message.round);
    const index = Math.min(member.brought, state.chosenIndex);
    if (index <= member.sent) return;
    if (member.sent === 0 && this.#reign.brought < index) this.#send(from, this.#reign.brought);
    member.sent = index;
    this.#send(from, index);
  }

  /** A connection came or went: a sample may be lost, or its member was started again. It gets another when it answers. */
  sendAgain(): void {
    for (const member of this.#members.values()) member.sent = 0;
  }

  #send(to: NodeId, index: number): void {
    const { state, send, read } = this.#options;
    const { log, ballot } = state;
    if (index < log.firstIndex) return;
    const take = (entry: LogEntry): void => {
      if (entry.index !== index || state.role !== 'leader' || state.ballot !== ballot) return;
      send(to, { type: 'accept', ballot: ballot!, entries: [entry], chosenIndex: index, round: 0 });
    };
    const entry = entryAt(log, index);
    if (entry === null) read(votesFrom(log, index).number, take);
    else take(entry);
  }
}
