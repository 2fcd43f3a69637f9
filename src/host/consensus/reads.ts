import type { NodeId } from '../../core/node-id.ts';
import { extendLease } from './lease.ts';
import type { PendingRead, ReadContext } from './reading.ts';

/** A follower's request for the log index from which its reads are linearizable. */
interface ReadIndexRequest {
  readonly incarnation: number;
  /** The sequence number of the request within the sender's incarnation. */
  readonly ask: number;
}

/** The protocol-specific parts of {@link ReadRules}. */
export interface ReadProtocol<Node> {
  /** The commit index; `null` while a new leader does not know it yet. */
  readonly committedIndex: (node: Node) => number | null;
  /** The last round of heartbeats that a quorum has answered. */
  readonly confirmedRound: (node: Node) => number;
  readonly startRound: (node: Node) => void;
  /** Whether the leader's lease is valid, so that no heartbeat round is needed. */
  readonly leaseHolds: (node: Node) => boolean;
  /** Flags the pending reads to be processed after the current batch of inputs. */
  readonly changed: (node: Node) => void;
  readonly refuse: (node: Node, id: number, reason?: 'overloaded') => void;
  readonly output: (node: Node, value: { type: 'readable'; id: number; index: number }) => void;
  /** Sends a request for a read index to the leader. */
  readonly ask: (node: Node, leader: NodeId, request: ReadIndexRequest) => void;
  /** Sends the leader's reply to such a request. */
  readonly answer: (node: Node, to: NodeId, answer: ReadIndexRequest & { readonly index: number }) => void;
}

/**
 * Linearizable reads that bypass the log (Ongaro's thesis, section 6.4). On the leader, a read waits for a heartbeat
 * round. Other members queue their reads in `state.asked`, and ask the leader for a read index.
 */
export class ReadRules<Node extends ReadContext> {
  readonly #protocol: ReadProtocol<Node>;

  constructor(protocol: ReadProtocol<Node>) {
    this.#protocol = protocol;
  }

  /** Queues a read that the host requests. */
  read(node: Node, id: number): void {
    const { state, options } = node;
    const isLeader = state.leader === options.id;
    const { length } = isLeader ? state.reads : state.asked;
    if (length >= options.maxPendingReads) return this.#protocol.refuse(node, id, 'overloaded');
    if (isLeader) state.reads.push({ id, from: null, incarnation: 0, index: 0, round: 0 });
    else if (state.leader === null) return this.#protocol.refuse(node, id);
    else state.asked.push({ id, leader: state.leader, ask: 0 });
    this.#protocol.changed(node);
  }

  /** Queues another member's request for a read index. A full queue drops the request, and the member retries. */
  handleRequest(node: Node, from: NodeId, { incarnation, ask }: ReadIndexRequest): void {
    const { state, options } = node;
    if (state.leader !== options.id) return;
    const waiting = state.reads.findLast((pending) => pending.from === from && pending.round === 0);
    if (waiting?.incarnation === incarnation) {
      waiting.id = Math.max(waiting.id, ask); // one reply answers both requests
      return;
    }
    if (state.reads.length >= options.maxPendingReads) return;
    state.reads.push({ id: ask, from, incarnation, index: 0, round: 0 });
    this.#protocol.changed(node);
  }

  /**
   * Leaders: confirms pending reads. A read may be served at the commit index seen when it arrived, provided that this
   * node was still the leader at that time. A quorum's replies to a later heartbeat prove that, and a valid lease
   * proves it at once.
   */
  confirm(node: Node): void {
    const { state, options } = node;
    const { committedIndex, confirmedRound, startRound, leaseHolds } = this.#protocol;
    if (options.leaseReads) extendLease(node, confirmedRound(node));
    const index = state.reads.length > 0 ? committedIndex(node) : null;
    if (index === null) return;
    const newReads = state.reads.filter(({ round }) => round === 0);
    if (newReads.length > 0 && !leaseHolds(node)) startRound(node);
    for (const pending of newReads) Object.assign(pending, { index, round: state.round });
    const confirmed = leaseHolds(node) ? Infinity : confirmedRound(node);
    const waiting = state.reads.findIndex(({ round }) => round > confirmed);
    const ready = state.reads.splice(0, waiting < 0 ? state.reads.length : waiting);
    for (const pending of ready) this.#complete(node, pending);
  }

  #complete(node: Node, { id, from, incarnation, index }: PendingRead): void {
    if (from === null) this.#protocol.output(node, { type: 'readable', id, index });
    else this.#protocol.answer(node, from, { incarnation, ask: id, index });
  }

  /**
   * Sends the leader one request for all reads that arrived since the last request. Reads that waited for a previous
   * leader would never be answered, so they are refused, even if this node is now the leader.
   */
  askLeader(node: Node): void {
    const { state } = node;
    const { leader } = state;
    for (const pending of state.asked) if (pending.leader !== leader) this.#protocol.refuse(node, pending.id);
    state.asked = state.asked.filter((pending) => pending.leader === leader);
    if (leader !== null && state.asked.some(({ ask }) => ask === 0)) this.#ask(node, leader);
  }

  #ask(node: Node, leader: NodeId): void {
    const { state } = node;
    const ask = ++state.askCount;
    for (const pending of state.asked) if (pending.ask === 0) pending.ask = ask;
    state.askedAt = node.now;
    this.#protocol.ask(node, leader, { incarnation: incarnationOf(node), ask });
  }

  /** On a heartbeat: repeats a request that has had no reply for a heartbeat interval, since it may have been lost. */
  retryRequest(node: Node, leader: NodeId): void {
    const { state, options, now } = node;
    if (state.asked.length > 0 && now - state.askedAt >= options.heartbeatIntervalMs) this.#ask(node, leader);
  }

  /** Handles the leader's read index, which is valid for all reads that arrived before the request was sent. */
  handleReply(
    node: Node,
    from: NodeId,
    { incarnation, ask, index }: ReadIndexRequest & { readonly index: number },
  ): void {
    const { state } = node;
    if (from !== state.leader || incarnation !== incarnationOf(node)) return;
    // The reads are in request order. Reads at the end may have no request yet (`ask` is 0).
    const answered = state.asked.findLastIndex((pending) => pending.ask > 0 && pending.ask <= ask) + 1;
    for (const { id } of state.asked.splice(0, answered)) this.#protocol.output(node, { type: 'readable', id, index });
  }
}

/**
 * The number that distinguishes this run of the node from earlier runs, so that replies to their requests are ignored.
 * It must differ between restarts, so without the `incarnation` option it is the time of first use, in microseconds.
 */
function incarnationOf({ state, options, now }: ReadContext): number {
  return options.incarnation || (state.defaultIncarnation ??= (now * 1000) >>> 0);
}
