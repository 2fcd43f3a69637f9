import type { NodeId } from '../../base/core/node-id.js';
import { rejoinRemedy } from './log-errors.js';
import type { MemberProblem } from './problems.js';

/*
 * The protocols assume that a journal never loses what it has confirmed. Messages can prove that one did. The witness only
 * watches them, beside the machine, and changes none of its rules.
 */

/** What a member has confirmed to this leader. */
export interface Confirmed {
  /** The term or ballot in which it did. */
  readonly reign: number;
  /** The highest index. */
  index: number;
  /** The last round of heartbeats that had begun by then: answers to later rounds cannot be older than the confirmation. */
  round: number;
}

/** What the messages of a protocol prove. */
export interface Evidence<Message> {
  /** The term or ballot in which this node leads; 0 if it does not. */
  readonly reign: () => number;
  /** Up to where this node knows the log to be committed. */
  readonly committed: () => number;
  /** Leaders: up to where the sender has this leader's log durably; 0 if the message does not say. */
  readonly confirms: (message: Message) => number;
  /** Leaders: whether the message answers a later round, and shows that the sender lacks what it had confirmed. */
  readonly lacks: (message: Message, confirmed: Confirmed) => boolean;
  /** An index that is committed here, and at which the sender's log has another entry; 0 for none. */
  readonly contradicts: (message: Message, from: NodeId) => number;
}

/** What a {@link Witness} is made with. */
export interface WitnessOptions<Message> {
  readonly evidence: Evidence<Message>;
  readonly state: { readonly leader: NodeId | null; readonly round: number };
  readonly isMember: (id: NodeId) => boolean;
  /** Called once for each member that has lost confirmed entries. */
  readonly reverted: (problem: MemberProblem) => void;
  /** The log of the leader lacks what is committed here at this index. */
  readonly diverged: (leader: NodeId, index: number) => void;
}

/** The question for a read and its answer, which all protocols share. */
interface ReadMessage {
  readonly type: string;
  readonly incarnation: number;
  readonly ask: number;
  readonly index: number;
}

/** Notices a member that came back with less than it had confirmed, and a leader that lacks what is committed here. */
export class Witness<Message> {
  readonly #options: WitnessOptions<Message>;
  readonly #confirmed = new Map<NodeId, Confirmed>();
  readonly #problems = new Map<NodeId, MemberProblem>();
  /** The oldest open request for a read index, and the commit index when it was sent. No answer can be lower. */
  #question: (Pick<ReadMessage, 'incarnation' | 'ask'> & { readonly committed: number }) | null = null;

  constructor(options: WitnessOptions<Message>) {
    this.#options = options;
  }

  /** One for each member that has lost confirmed entries. It stays after catch-up, since votes may be lost too. */
  get problems(): MemberProblem[] {
    return [...this.#problems.values()];
  }

  /** Forgets all but these members: one that is added again begins with nothing. */
  keep(ids: readonly NodeId[]): void {
    for (const known of [this.#confirmed, this.#problems]) {
      for (const id of known.keys()) if (!ids.includes(id)) known.delete(id);
    }
  }

  sent(message: Message): void {
    const read = message as ReadMessage;
    if (read.type !== 'readIndex') return;
    this.#question ??= { incarnation: read.incarnation, ask: read.ask, committed: this.#options.evidence.committed() };
  }

  /** Call it before the machine gets the message. */
  received(from: NodeId, message: Message): void {
    const { evidence, diverged } = this.#options;
    const index = evidence.contradicts(message, from) || this.#missedByRead(from, message as ReadMessage);
    if (index > 0) return diverged(from, index);
    const reign = evidence.reign();
    if (reign > 0) this.#compare(from, message, reign);
  }

  #missedByRead(from: NodeId, answer: ReadMessage): number {
    const question = this.#question;
    if (question === null || answer.type !== 'readIndexReply' || from !== this.#options.state.leader) return 0;
    if (answer.incarnation !== question.incarnation || answer.ask < question.ask) return 0;
    this.#question = null;
    return answer.index < question.committed ? question.committed : 0;
  }

  #compare(from: NodeId, message: Message, reign: number): void {
    const { evidence, state, isMember } = this.#options;
    const known = this.#confirmed.get(from);
    const index = evidence.confirms(message);
    if (known?.reign !== reign) {
      if (index > 0 && isMember(from)) this.#confirmed.set(from, { reign, index, round: state.round });
    } else if (index > known.index) {
      known.index = index;
      known.round = state.round;
    } else if (evidence.lacks(message, known) && !this.#problems.has(from)) {
      this.#report(from, known.index);
    }
  }

  #report(member: NodeId, index: number): void {
    const message = `${member} had confirmed the log up to entry ${index} and came back with less, probably from an old copy of its folder`;
    const problem = { member, reason: 'journal-reverted', message, remedy: rejoinRemedy(member, 'old-copy') } as const;
    this.#problems.set(member, problem);
    this.#options.reverted(problem);
  }
}
