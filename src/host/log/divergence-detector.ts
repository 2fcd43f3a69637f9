import type { NodeId } from '../../core/node-id.ts';
import { rejoinRemedy } from './log-errors.ts';
import type { MemberProblem } from './problems.ts';

/*
 * The consensus protocols assume that a journal never loses acknowledged entries. That fails if, for example, a member
 * is restored from an old copy of its data. This detector watches a node's messages for proof of such a loss. It does
 * not change the protocol's behaviour.
 */

/** The log position that a member has acknowledged to this leader. */
export interface AckedPosition {
  /** The term or ballot of the acknowledgement. */
  readonly leaderTerm: number;
  /** The highest acknowledged index. */
  index: number;
  /**
   * The leader's heartbeat round when the acknowledgement arrived. A reply to a later round was sent after the
   * acknowledgement, so a shorter log in that reply means data loss and not reordering.
   */
  round: number;
}

/** The protocol-specific checks of a {@link DivergenceDetector}. */
export interface DivergenceChecks<Message> {
  /** The term or ballot in which this node leads; 0 if it is not the leader. */
  readonly leaderTerm: () => number;
  /** The highest index that this node knows to be committed. */
  readonly committed: () => number;
  /**
   * Leaders: the index up to which the message acknowledges this leader's log as durable; 0 if it is not an
   * acknowledgement.
   */
  readonly confirms: (message: Message) => number;
  /**
   * Leaders: whether the message answers a later round, and shows that the sender lacks entries that it had
   * acknowledged.
   */
  readonly lacks: (message: Message, confirmed: AckedPosition) => boolean;
  /** An index that is committed here, and at which the sender's log has a different entry; 0 for none. */
  readonly contradicts: (message: Message, from: NodeId) => number;
}

/** Options of a {@link DivergenceDetector}. */
export interface DivergenceDetectorOptions<Message> {
  /** The protocol-specific checks. */
  readonly divergenceChecks: DivergenceChecks<Message>;
  readonly state: { readonly leader: NodeId | null; readonly round: number };
  readonly isMember: (id: NodeId) => boolean;
  /** Called once for each member that has lost acknowledged entries. */
  readonly reverted: (problem: MemberProblem) => void;
  /** Called when the leader's log lacks the entry that this node has committed at `index`. */
  readonly diverged: (leader: NodeId, index: number) => void;
}

/** The fields of a ReadIndex request or reply, which all protocols share. */
interface ReadMessage {
  readonly type: string;
  readonly incarnation: number;
  /** The sequence number of the request. */
  readonly ask: number;
  readonly index: number;
}

/**
 * Detects a member that has lost acknowledged entries, and a leader that lacks entries that this node has committed.
 */
export class DivergenceDetector<Message> {
  readonly #options: DivergenceDetectorOptions<Message>;
  readonly #ackedPositions = new Map<NodeId, AckedPosition>();
  readonly #problems = new Map<NodeId, MemberProblem>();
  /**
   * The oldest pending ReadIndex request, and the commit index when it was sent. A correct reply cannot have a lower
   * index.
   */
  #pendingRead: (Pick<ReadMessage, 'incarnation' | 'ask'> & { readonly committed: number }) | null = null;

  constructor(options: DivergenceDetectorOptions<Message>) {
    this.#options = options;
  }

  /** On leaders: one problem for each member that has lost acknowledged entries, until it has them again. */
  get problems(): MemberProblem[] {
    if (this.#options.divergenceChecks.leaderTerm() === 0) return [];
    return [...this.#problems.values()];
  }

  /** Forgets all members except `ids`, because a member that is added again starts with an empty log. */
  keep(ids: readonly NodeId[]): void {
    for (const map of [this.#ackedPositions, this.#problems]) {
      for (const id of map.keys()) if (!ids.includes(id)) map.delete(id);
    }
  }

  sent(message: Message): void {
    const read = message as ReadMessage;
    if (read.type !== 'readIndex') return;
    this.#pendingRead ??= {
      incarnation: read.incarnation,
      ask: read.ask,
      committed: this.#options.divergenceChecks.committed(),
    };
  }

  /** Checks an incoming message. Must be called before the machine processes the message. */
  received(from: NodeId, message: Message): void {
    const { divergenceChecks: checks, diverged } = this.#options;
    const index = checks.contradicts(message, from) || this.#checkReadIndex(from, message as ReadMessage);
    if (index > 0) return diverged(from, index);
    const term = checks.leaderTerm();
    if (term > 0) this.#checkFollower(from, message, term);
  }

  #checkReadIndex(from: NodeId, reply: ReadMessage): number {
    const request = this.#pendingRead;
    if (request === null || reply.type !== 'readIndexReply' || from !== this.#options.state.leader) return 0;
    if (reply.incarnation !== request.incarnation || reply.ask < request.ask) return 0;
    this.#pendingRead = null;
    return reply.index < request.committed ? request.committed : 0;
  }

  #checkFollower(from: NodeId, message: Message, term: number): void {
    const { divergenceChecks: checks, state, isMember } = this.#options;
    const acked = this.#ackedPositions.get(from);
    const index = checks.confirms(message);
    if (acked !== undefined && index >= acked.index) this.#problems.delete(from);
    if (acked?.leaderTerm !== term) {
      if (index > 0 && isMember(from)) this.#ackedPositions.set(from, { leaderTerm: term, index, round: state.round });
    } else if (index > acked.index) {
      acked.index = index;
      acked.round = state.round;
    } else if (checks.lacks(message, acked) && !this.#problems.has(from)) {
      this.#report(from, acked.index);
    }
  }

  #report(member: NodeId, index: number): void {
    const message = `${member} had confirmed the log up to entry ${index} and came back with less: it lost its journal, or runs on an old copy`;
    const remedy = `it may have forgotten its votes too, so ${rejoinRemedy('old-copy')}`;
    const problem = { member, reason: 'journal-reverted', message, remedy } as const;
    this.#problems.set(member, problem);
    this.#options.reverted(problem);
  }
}
