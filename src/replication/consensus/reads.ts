import type { NodeId } from '../../base/core/node-id.js';
import { extendLease } from './lease.js';
import type { PendingRead, Reading } from './reading.js';

interface Question {
  readonly incarnation: number;
  readonly ask: number;
}

/** What a protocol does in its own way. */
export interface ReadProtocol<Node> {
  /** Up to where the log is committed; `null` while a new leader does not know. */
  readonly committedIndex: (node: Node) => number | null;
  /** The last round of heartbeats that a quorum has answered. */
  readonly confirmedRound: (node: Node) => number;
  readonly startRound: (node: Node) => void;
  /** Whether nobody else can lead, so that no round is needed. */
  readonly leaseHolds: (node: Node) => boolean;
  /** There is something to do at the end of the turn. */
  readonly changed: (node: Node) => void;
  readonly refuse: (node: Node, id: number, reason?: 'overloaded') => void;
  readonly output: (node: Node, value: { type: 'readable'; id: number; index: number }) => void;
  readonly ask: (node: Node, leader: NodeId, question: Question) => void;
  readonly answer: (node: Node, to: NodeId, answer: Question & { readonly index: number }) => void;
}

/**
 * Linearizable reads without the log (Ongaro's thesis, section 6.4): leaders have them wait for a round of heartbeats, others ask
 * their leader.
 */
export class ReadRules<Node extends Reading> {
  readonly #protocol: ReadProtocol<Node>;

  constructor(protocol: ReadProtocol<Node>) {
    this.#protocol = protocol;
  }

  /** The host wants to read. */
  read(node: Node, id: number): void {
    const { state, options } = node;
    const leads = state.leader === options.id;
    const { length } = leads ? state.reads : state.asked;
    if (length >= options.maxPendingReads) return this.#protocol.refuse(node, id, 'overloaded');
    if (leads) state.reads.push({ id, from: null, incarnation: 0, index: 0, round: 0 });
    else if (state.leader === null) return this.#protocol.refuse(node, id);
    else state.asked.push({ id, leader: state.leader, ask: 0 });
    this.#protocol.changed(node);
  }

  /** Another member asks for an index. If there is no room it asks again. */
  handleQuestion(node: Node, from: NodeId, { incarnation, ask }: Question): void {
    const { state, options } = node;
    if (state.leader !== options.id) return;
    const waiting = state.reads.findLast((pending) => pending.from === from && pending.round === 0);
    if (waiting?.incarnation === incarnation) {
      waiting.id = Math.max(waiting.id, ask); // one answer will do for both
      return;
    }
    if (state.reads.length >= options.maxPendingReads) return;
    state.reads.push({ id: ask, from, incarnation, index: 0, round: 0 });
    this.#protocol.changed(node);
  }

  /**
   * Leaders: a read is linearizable at what is committed when it comes, if this node still leads after that: if a quorum answers
   * a heartbeat that was sent later; or at once while a lease holds.
   */
  confirm(node: Node): void {
    const { state, options } = node;
    const { committedIndex, confirmedRound, startRound, leaseHolds } = this.#protocol;
    if (options.leaseReads) extendLease(node, confirmedRound(node));
    const index = state.reads.length > 0 ? committedIndex(node) : null;
    if (index === null) return;
    const unasked = state.reads.filter(({ round }) => round === 0);
    if (unasked.length > 0 && !leaseHolds(node)) startRound(node);
    for (const pending of unasked) Object.assign(pending, { index, round: state.round });
    const confirmed = leaseHolds(node) ? Infinity : confirmedRound(node);
    const waiting = state.reads.findIndex(({ round }) => round > confirmed);
    const ready = state.reads.splice(0, waiting < 0 ? state.reads.length : waiting);
    for (const pending of ready) this.#confirmed(node, pending);
  }

  #confirmed(node: Node, { id, from, incarnation, index }: PendingRead): void {
    if (from === null) this.#protocol.output(node, { type: 'readable', id, index });
    else this.#protocol.answer(node, from, { incarnation, ask: id, index });
  }

  /**
   * Nodes that do not lead: one question for all reads since the last one. Those that were meant for another leader are refused,
   * also where this node leads now: nobody will answer them.
   */
  askLeader(node: Node): void {
    const { state } = node;
    const { leader } = state;
    for (const pending of state.asked) if (pending.leader !== leader) this.#protocol.refuse(node, pending.id);
    state.asked = state.asked.filter((pending) => pending.leader === leader);
    if (leader !== null && state.asked.some(({ ask }) => ask === 0)) this.#ask(node, leader);
  }

  #ask(node: Node, leader: NodeId): void {
    const { state, options } = node;
    const ask = ++state.askCount;
    for (const pending of state.asked) if (pending.ask === 0) pending.ask = ask;
    state.askedAt = node.now;
    this.#protocol.ask(node, leader, { incarnation: options.incarnation, ask });
  }

  /** A heartbeat came, so the leader is there; a question that it has not answered since the one before may be lost. */
  askAgain(node: Node, leader: NodeId): void {
    const { state, options, now } = node;
    if (state.asked.length > 0 && now - state.askedAt >= options.heartbeatIntervalMs) this.#ask(node, leader);
  }

  /** The leader confirmed an index: good for all reads that came before the question. */
  handleAnswer(node: Node, from: NodeId, { incarnation, ask, index }: Question & { readonly index: number }): void {
    const { state, options } = node;
    if (from !== state.leader || incarnation !== options.incarnation) return;
    // They are in the order of the questions; for the last ones none was sent yet.
    const answered = state.asked.findLastIndex((pending) => pending.ask > 0 && pending.ask <= ask) + 1;
    for (const { id } of state.asked.splice(0, answered)) this.#protocol.output(node, { type: 'readable', id, index });
  }
}
