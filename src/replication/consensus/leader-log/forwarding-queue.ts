import { LinkedMap } from '../../../base/collections/linked-map.ts';
import type { Cancel, Clock } from '../../../base/core/clock.ts';
import { ClosedError, isQuorateError, OverloadedError, TimeoutError } from '../../../base/core/errors.ts';
import type { NodeId } from '../../../base/core/node-id.ts';
import type { CallOptions } from '../../../io/requests/call-options.ts';
import { openCall, type OpenCall } from '../../../io/requests/open-calls.ts';
import { RequestError } from '../../../io/requests/request.ts';
import { NotLeaderError } from '../../log/log-errors.ts';
import { PositionedBody } from './forwarding-channel.ts';
import { ForwardingWindow, type Mark } from './forwarding-window.ts';
import type { Forwarding, OnReceipt } from './forwarding.ts';
import type { ResolvedNodeOptions } from './node/options.ts';
import type { LeaderLogState } from './state.ts';

/** The limit on the waiting commands, unless `maxUncommittedBytes` is higher: four times a default send queue. */
const MAX_WAITING_BYTES = 64 * 1024 * 1024;

interface Proposal {
  readonly command: Uint8Array;
  readonly options: CallOptions | undefined;
  readonly onReceipt: OnReceipt;
}

type WaitingProposal = Proposal & OpenCall<unknown>;

/** The connection to the last known leader. */
interface Link {
  readonly leader: NodeId;
  readonly term: number;
  readonly window: ForwardingWindow;
  /**
   * Whether the leader has sent a receipt. Compatibility: older versions send none, and reply only once they have
   * applied.
   */
  sendsReceipts: boolean;
  /** Whether the leader has replied to a proposal. */
  hasReplied: boolean;
  /** The index in the leader's last reply. */
  repliedIndex: number;
  /** The receipts of the waiting period whose entries may not be committed yet, oldest first. */
  readonly uncommitted: { readonly index: number; readonly sentAt: number }[];
}

/**
 * Sends a follower's proposals in order, as the {@link ForwardingWindow} allows. A proposal that waits has had no
 * effect, so it can go to the next leader, and its errors have the outcome `failed`.
 *
 * The wait counts towards `callTimeoutMs`, and ends early if the time that is left is too short for a commit. A lasting
 * overload would otherwise fill the link with proposals that are about to time out.
 */
export class ForwardingQueue {
  readonly #options: ResolvedNodeOptions<unknown>;
  readonly #clock: Clock;
  readonly #state: Pick<LeaderLogState, 'leader' | 'currentTerm' | 'commitIndex'>;
  readonly #forwarding: Forwarding;
  readonly #waiting = new LinkedMap<WaitingProposal, WaitingProposal>();
  #waitingBytes = 0;
  #lastTicket = 0;
  #link: Link | undefined;
  #cancelTimer: Cancel | undefined;

  constructor(options: ResolvedNodeOptions<unknown>, state: LeaderLogState, forwarding: Forwarding) {
    this.#options = options;
    this.#clock = options.clock;
    this.#state = state;
    this.#forwarding = forwarding;
    forwarding.onClose = () => this.#close();
  }

  /** Forwards a command to the leader of `term`, and resolves with the leader's reply. */
  propose(leader: NodeId, term: number, proposal: Proposal): Promise<unknown> {
    const link = this.#linkTo(leader, term);
    const bytes = proposal.command.length;
    if (this.#waiting.size === 0 && link.window.hasCapacity(bytes)) {
      link.uncommitted.length = 0;
      const reply = this.#send(link, proposal);
      if (reply !== null) return reply;
      // Other traffic has filled the send queue, so no acknowledgement will tell when it has space.
      if (link.window.inflightBytes === 0) this.#refuse(leader, `the send queue to ${leader}`, 'maxQueuedBytes');
    }
    const maxBytes = Math.max(MAX_WAITING_BYTES, this.#options.tuning.maxUncommittedBytes);
    if (this.#waitingBytes + bytes > maxBytes) this.#refuse(leader, 'bytes of forwarded proposals', maxBytes);
    return this.#wait(proposal);
  }

  /** See {@link Forwarding.awaitDrained}. */
  awaitDrained(leader: NodeId): Promise<void> {
    return this.#forwarding.awaitDrained(leader);
  }

  #refuse(leader: NodeId, subject: string, limit: number | string): never {
    void this.awaitDrained(leader);
    throw new OverloadedError(subject, limit);
  }

  #linkTo(leader: NodeId, term: number): Link {
    if (leader !== this.#link?.leader || term !== this.#link.term)
      this.#link = {
        leader,
        term,
        window: new ForwardingWindow(this.#options.tuning, this.#options.callTimeoutMs),
        sendsReceipts: false,
        hasReplied: false,
        repliedIndex: 0,
        uncommitted: [],
      };
    return this.#link;
  }

  #wait(proposal: Proposal): Promise<unknown> {
    let waiting: WaitingProposal;
    const add = (call: OpenCall<unknown>): void => {
      waiting = { ...proposal, ...call };
      this.#waiting.set(waiting, waiting);
      this.#waitingBytes += proposal.command.length;
      this.#scheduleCheck();
    };
    const reply = openCall(this.#clock.now() + this.#options.callTimeoutMs, proposal.options, add);
    if (proposal.options?.signal !== undefined) reply.catch(() => this.#remove(waiting));
    return reply;
  }

  #remove(proposal: WaitingProposal): void {
    if (this.#waiting.delete(proposal)) this.#waitingBytes -= proposal.command.length;
  }

  #rejectWhile(matches: (proposal: WaitingProposal) => boolean, toError: () => Error): void {
    for (const proposal of this.#waiting.values()) {
      if (!matches(proposal)) return;
      this.#remove(proposal);
      proposal.reject(toError());
    }
  }

  #sendWaiting(): void {
    if (this.#waiting.size === 0) return;
    const { leader, currentTerm } = this.#state;
    // While no leader is known, the last one may still lead.
    const link = leader === null ? this.#link! : this.#linkTo(leader, currentTerm);
    // The former leader would have given the same answer.
    if (link.leader === this.#options.tuning.id)
      return this.#rejectWhile(always, () => new NotLeaderError(link.leader));
    const earliest = this.#clock.now() + 1.5 * this.#commitDelayMs(link); // the delay grows during an overload
    this.#rejectWhile(
      ({ deadline }) => deadline <= earliest,
      () => new TimeoutError('the wait to forward the proposal', this.#options.callTimeoutMs, { outcome: 'failed' }),
    );
    for (let next = this.#waiting.first; next !== undefined; next = this.#waiting.first) {
      const leftMs = Math.max(next.deadline - this.#clock.now(), 1);
      const reply = this.#maySend(link, next) ? this.#send(link, next, leftMs) : null;
      if (reply === null) return;
      this.#remove(next);
      reply.then(next.resolve, next.reject);
    }
  }

  /** The time since the oldest appended but uncommitted proposal was sent; 0 if there is none. */
  #commitDelayMs({ uncommitted, repliedIndex }: Link): number {
    const committed = Math.max(this.#state.commitIndex, repliedIndex); // a lagging follower learns it only from replies
    while (uncommitted.length > 0 && uncommitted[0]!.index <= committed) uncommitted.shift();
    return uncommitted.length === 0 ? 0 : this.#clock.now() - uncommitted[0]!.sentAt;
  }

  /**
   * Without receipts, the window mistakes a queue on the way back for its own, and may be far too small. Compatibility:
   * a leader of an older version therefore gets every proposal that has waited for half of its time.
   */
  #maySend({ window, hasReplied, sendsReceipts }: Link, proposal: WaitingProposal): boolean {
    if (window.hasCapacity(proposal.command.length)) return true;
    return hasReplied && !sendsReceipts && proposal.deadline - this.#clock.now() <= this.#options.callTimeoutMs / 2;
  }

  /** Returns `null` if the send queue is full. */
  #send(
    link: Link,
    { command, options, onReceipt }: Proposal,
    timeoutMs = this.#options.callTimeoutMs,
  ): Promise<unknown> | null {
    const { leader, term, window } = link;
    const request = new PositionedBody(command, term, ++this.#lastTicket);
    const reply = this.#forwarding.propose(
      leader,
      request,
      { signal: options?.signal, timeoutMs },
      (position, endRequest, leaderTime) => {
        link.sendsReceipts = true;
        if (this.#waiting.size > 0 && link.uncommitted.at(-1)?.sentAt !== mark.at)
          link.uncommitted.push({ index: position.index, sentAt: mark.at });
        onReceipt(position, endRequest, leaderTime);
        window.acknowledge(mark, this.#clock.now(), leaderTime);
        this.#sendWaiting();
      },
    );
    if (this.#forwarding.lastDrop === 'queue-full') {
      reply.catch(doNothing);
      window.queueFull();
      return null;
    }
    if (this.#forwarding.lastDrop !== null) return reply;
    const mark = window.sent(command.length, this.#clock.now());
    this.#releaseOn(reply, window, mark.end, mark);
    reply.then((body) => {
      link.hasReplied = true;
      if (body instanceof PositionedBody) link.repliedIndex = body.index;
    }, doNothing);
    if (!link.sendsReceipts && window.isProbeDue) this.#probe(link, mark);
    return reply;
  }

  /** @param mark - of the last request, if the probe follows it at once and so takes the same time */
  #probe({ leader, window }: Link, mark?: Mark): void {
    this.#releaseOn(this.#forwarding.probe(leader), window, window.probed(), mark);
  }

  /** A timeout or an abort releases nothing, since the request may still be on the link. */
  #releaseOn(answer: Promise<unknown>, window: ForwardingWindow, end: number, mark: Mark | undefined): void {
    const release = (isAnswered: boolean): void => {
      if (isAnswered && mark !== undefined) window.acknowledge(mark, this.#clock.now());
      else window.release(end, this.#clock.now());
      this.#sendWaiting();
    };
    answer.then(
      () => release(true),
      (error: unknown) => {
        if (error instanceof RequestError || error instanceof NotLeaderError) release(true);
        else if (isQuorateError(error) && /^(?:connection-lost|unreachable|closed)$/.test(error.code)) release(false);
      },
    );
  }

  /** While proposals wait, a timer notices their deadlines, a new leader, and the loss of all requests in flight. */
  #scheduleCheck(): void {
    const { first } = this.#waiting;
    if (first === undefined || this.#cancelTimer !== undefined) return;
    const { tuning } = this.#options;
    const delayMs = Math.min(tuning.electionTimeoutMs / 10, Math.max(0, first.deadline - this.#clock.now()));
    this.#cancelTimer = this.#clock.after(delayMs, () => {
      this.#cancelTimer = undefined;
      const now = this.#clock.now();
      this.#sendWaiting();
      if (this.#waiting.size > 0 && this.#link!.window.isStalled(now)) this.#probe(this.#link!);
      this.#scheduleCheck();
    });
  }

  /** Rejects the proposals that were not sent. */
  #close(): void {
    this.#cancelTimer?.();
    this.#rejectWhile(always, () => new ClosedError('the node'));
  }
}

const doNothing = (): void => {};
const always = (): boolean => true;
