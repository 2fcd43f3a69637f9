/**
 * The leader's answers to forwarded proposals. A proposal is answered twice: with a receipt when
 * its entry is appended, and with a reply when the leader has applied it. Both travel in batches, so that thousands of
 * answers do not fill the send queue.
 */
import type { Cancel, Clock } from '../../core/clock.ts';
import { inMicrotask } from '../../core/microtask.ts';
import type { NodeId } from '../../core/node-id.ts';
import { isCount } from '../../core/parsing.ts';
import { trySend, type Channel, type ChannelListener, type DropReason } from '../../core/transport.ts';
import type { Position } from '../consensus/joining.ts';
import type { Envelope } from '../requests/request-envelope.ts';
import { PositionedBody } from './forwarding-channel.ts';

type Receipt = readonly [run: number, ticket: number, term: number, index: number];
type Reply = readonly [run: number, id: number, term: number, index: number, body: unknown];

const MAX_BATCH_ANSWERS = 128;

/** The limit on unsent answers to one follower: a receipt and a reply for each proposal that it may have pending. */
const MAX_UNSENT_ANSWERS = 524_288;

/** How long answers wait after a full send queue. */
const FLUSH_DELAY_MS = 10;

interface Outbox {
  readonly batched: (Receipt | Reply)[];
  /** The answers that need a message of their own, and found the send queue full. */
  readonly single: Envelope[];
  lastSentAt: number;
}

/** Options of {@link AnswerChannel}. */
export interface AnswerChannelOptions {
  readonly clock: Clock;
  /** Answers are dropped once the send queue has been full for this long. */
  readonly timeoutMs: number;
  readonly onReceipt: (ticket: number, position: Position, leaderTime: number) => void;
}

/** A channel for requests that batches the answers, and keeps them while the send queue is full. */
export class AnswerChannel implements Channel {
  readonly name: string;
  readonly supports: Channel['supports'];
  /** Why the transport dropped the last request; `null` if it was sent. */
  lastDrop: DropReason | null = null;
  /** The id of the last request. */
  lastId = 0;
  readonly #channel: Channel;
  readonly #options: AnswerChannelOptions;
  readonly #outboxes = new Map<NodeId, Outbox>();
  /** The incarnation id of this node's requests. A receipt with another id is from before a restart. */
  #run: number | undefined;
  #listener: ChannelListener | undefined;
  #isFlushQueued = false;
  #cancelTimer: Cancel | undefined;

  constructor(channel: Channel, options: AnswerChannelOptions) {
    this.name = channel.name;
    this.supports = channel.supports;
    this.#channel = channel;
    this.#options = options;
  }

  maxBytesTo(to: NodeId): number | undefined {
    return this.#channel.maxBytesTo?.(to);
  }

  send(to: NodeId, message: unknown): boolean {
    return this.trySend(to, message) === null;
  }

  trySend(to: NodeId, message: unknown): DropReason | null {
    const envelope = message as Envelope;
    if (envelope.type === 'reply' && envelope.body instanceof PositionedBody) {
      const { term, index, body } = envelope.body;
      this.sendAnswer(to, [envelope.run, envelope.id, term, index, body]);
      return null;
    }
    const reason = trySend(this.#channel, to, message);
    if (envelope.type === 'request') {
      this.#run = envelope.run;
      this.lastId = envelope.id;
      this.lastDrop = reason;
    } else if (reason === 'queue-full' && envelope.type !== 'cancel') {
      this.#outboxOf(to)?.single.push(envelope);
      this.#flushLater();
      return null;
    }
    return reason;
  }

  /** Sends an answer at the end of this turn. */
  sendAnswer(to: NodeId, answer: Receipt | Reply): void {
    this.#outboxOf(to)?.batched.push(answer);
    if (this.#isFlushQueued) return;
    this.#isFlushQueued = true;
    inMicrotask(() => this.#flush());
  }

  /** Returns `undefined` if the outbox is full. */
  #outboxOf(to: NodeId): Outbox | undefined {
    const outbox = this.#outboxes.get(to) ?? { batched: [], single: [], lastSentAt: this.#options.clock.now() };
    this.#outboxes.set(to, outbox);
    return outbox.batched.length + outbox.single.length < MAX_UNSENT_ANSWERS ? outbox : undefined;
  }

  #flushLater(): void {
    this.#cancelTimer ??= this.#options.clock.after(FLUSH_DELAY_MS, () => {
      this.#cancelTimer = undefined;
      this.#flush();
    });
  }

  #flush(): void {
    this.#isFlushQueued = false;
    const now = this.#options.clock.now();
    for (const [to, outbox] of this.#outboxes) {
      const { batched, single } = outbox;
      const sent =
        this.#sendAll(to, batched, MAX_BATCH_ANSWERS, (answers) => ({ type: 'answers', at: now, answers })) +
        this.#sendAll(to, single, 1, ([envelope]) => envelope);
      if (sent > 0) outbox.lastSentAt = now;
      const isDone = batched.length + single.length === 0 || now - outbox.lastSentAt >= this.#options.timeoutMs;
      if (isDone) this.#outboxes.delete(to);
      else this.#flushLater();
    }
  }

  /** Sends and removes answers until the send queue is full. Returns how many were removed. */
  #sendAll<Answer>(to: NodeId, answers: Answer[], count: number, toMessage: (batch: Answer[]) => unknown): number {
    let sent = 0;
    while (sent < answers.length) {
      const batch = answers.slice(sent, sent + count);
      let reason: DropReason | null = 'too-large';
      try {
        reason = trySend(this.#channel, to, toMessage(batch));
      } catch {
        // A custom codec has refused a result. Splitting the batch saves the other answers.
      }
      if (reason === 'queue-full') break;
      if (reason === 'too-large' && batch.length > 1) count = batch.length >> 1;
      else sent += batch.length;
    }
    answers.splice(0, sent);
    return sent;
  }

  listen(listener: ChannelListener): () => void {
    this.#listener = listener;
    return this.#channel.listen({ ...listener, message: (from, message) => this.#receive(from, message, listener) });
  }

  /** Ends a request whose reply is no longer needed. A cancellation would cost a message. */
  endRequest(to: NodeId, id: number): void {
    this.#listener?.message(to, { type: 'reply', run: this.#run, id, body: null });
  }

  #receive(from: NodeId, message: unknown, listener: ChannelListener): void {
    const { type, at, answers } = (message ?? {}) as Record<string, unknown>;
    if (type !== 'answers' || !Number.isFinite(at) || !Array.isArray(answers)) return listener.message(from, message);
    for (const answer of answers as unknown[]) {
      const [run, id, term, index, body] = Array.isArray(answer) ? (answer as unknown[]) : [];
      if (run !== this.#run || !isCount(id) || !isCount(term) || !isCount(index)) continue;
      if (body === undefined) this.#options.onReceipt(id, { term, index }, at as number);
      else listener.message(from, { type: 'reply', run, id, body: new PositionedBody(body, term, index) });
    }
  }

  /** Sends the answers that the transport still accepts, and drops the others. */
  close(): void {
    this.#flush();
    this.#outboxes.clear();
    this.#cancelTimer?.();
  }
}
