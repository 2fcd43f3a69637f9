import type { Cancel, Clock } from '../../core/clock.ts';
import { LinkedMap } from '../../core/collections/linked-map.ts';
import { ClosedError, isQuorateError, OverloadedError, TimeoutError, type QuorateError } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { DropReason } from '../../core/transport.ts';
import { Lifetime } from '../../core/waiting/index.ts';
import { NotLeaderError } from '../log/log-errors.ts';
import type { CallOptions } from '../requests/call-options.ts';
import { openCall, type OpenCall } from '../requests/open-calls.ts';
import { RequestError } from '../requests/request.ts';
import { PositionedBody } from './forwarding-channel.ts';
import { ForwardingWindow, type Mark } from './forwarding-window.ts';
import type { Forwarding, OnReceipt } from './forwarding.ts';
import type { ForwardingOptions, LeaderView } from './protocol-view.ts';
import { establishedLeader } from './succession.ts';

/** The limit on the waiting commands, unless `maxUncommittedBytes` is higher: four times a default send queue. */
const MAX_WAITING_BYTES = 64 * 1024 * 1024;

/** Waiting proposals are held back while a commit takes more than this share of `callTimeoutMs`. */
const MAX_COMMIT_DELAY_SHARE = 0.25;

/** A leader that misses this many heartbeats may be cut off, and a proposal sent to it would be lost. */
const MISSED_HEARTBEATS = 3;

/** The arguments of a call of `propose`. */
export interface ForwardedCall {
  readonly command: Uint8Array;
  readonly options: CallOptions | undefined;
  /** Whether the proposal waits for the next leader if this one is unreachable. */
  readonly followsLeader: boolean;
}

interface Proposal extends ForwardedCall {
  readonly onReceipt: OnReceipt;
  /** Called with each leader that the proposal is sent to. */
  readonly onSend: (leader: NodeId) => void;
  /** Called instead of sending, if this node has become the leader. */
  readonly onLeading: () => void;
}

type WaitingProposal = Proposal & OpenCall<unknown>;
type Queue = LinkedMap<WaitingProposal, WaitingProposal>;

/** The connection to the last known leader. */
interface Link {
  readonly leader: NodeId;
  readonly term: number;
  readonly window: ForwardingWindow;
  /** Nothing is sent before this time, because the leader is unreachable, or has refused a proposal during a handover. */
  pausedUntil: number;
  /** When the leader's last receipt arrived. Until the first, probes show how fast the link is. */
  receiptAt: number;
  /** The index in the leader's last reply. */
  repliedIndex: number;
  /** The receipts of the waiting period whose entries may not be committed yet, oldest first. */
  readonly uncommitted: { readonly index: number; readonly sentAt: number }[];
}

/**
 * Sends a follower's proposals in order, as the {@link ForwardingWindow} allows. A proposal that waits has had no
 * effect, so it can go to the next leader, and its errors have the outcome `failed`. That includes a proposal that a
 * leader has refused while it stops or transfers leadership.
 *
 * The wait counts towards `callTimeoutMs`, and ends early if the time that is left is too short for a commit. A lasting
 * overload would otherwise fill the link with proposals that are about to time out.
 */
export class ForwardingQueue {
  readonly #options: ForwardingOptions;
  readonly #clock: Clock;
  readonly #state: LeaderView;
  readonly #forwarding: Forwarding;
  readonly #waiting: Queue = new LinkedMap();
  /** The proposals that a leader has refused. They are older than those in `#waiting`. */
  readonly #refused: Queue = new LinkedMap();
  #former: { readonly window: ForwardingWindow; readonly until: number } | undefined;
  readonly #lifetime = new Lifetime('the node');
  #waitingBytes = 0;
  #lastTicket = 0;
  #link: Link | undefined;
  #cancelTimer: Cancel | undefined;

  constructor(options: ForwardingOptions, state: LeaderView, forwarding: Forwarding) {
    this.#options = options;
    this.#clock = options.clock;
    this.#state = state;
    this.#forwarding = forwarding;
    forwarding.onClose = () => this.#close();
  }

  /** Whether a new proposal must queue behind earlier proposals, even if this node leads by now. */
  get isHolding(): boolean {
    return this.#first !== undefined || this.#awaitsFormerLeader();
  }

  /** Forwards a command to the current or next leader. Resolves with its reply, or `undefined` after `onLeading`. */
  propose(proposal: Proposal): Promise<unknown> {
    const link = this.#currentLink();
    const deadline = this.#clock.now() + this.#options.callTimeoutMs;
    const isOpen = link !== undefined && link.leader !== this.#options.tuning.id && !this.#isPaused(link);
    if (isOpen && this.#first === undefined && this.#canSend(proposal, link)) {
      link.uncommitted.length = 0;
      const reply = this.#send(link, proposal, deadline, this.#options.callTimeoutMs);
      if (reply !== null) return reply;
      // Other traffic has filled the send queue, so no acknowledgement will tell when it has space.
      if (link.window.inflightBytes === 0 && !this.#isPaused(link))
        this.refuse(`the send queue to ${link.leader}`, 'maxQueuedBytes');
    }
    this.#requireSpace(proposal.command.length);
    return this.#wait(this.#waiting, proposal, deadline);
  }

  /** Like `propose`, for a command that an earlier attempt has certainly not applied. It goes before newer commands. */
  proposeAgain(proposal: Proposal, deadline: number): Promise<unknown> {
    this.#lifetime.requireOpen();
    this.#requireSpace(proposal.command.length);
    return this.#wait(this.#refused, proposal, deadline);
  }

  #requireSpace(bytes: number): void {
    const maxBytes = Math.max(MAX_WAITING_BYTES, this.#options.tuning.maxUncommittedBytes);
    if (this.#waitingBytes + bytes > maxBytes) this.refuse('bytes of forwarded proposals', maxBytes);
  }

  /** Rejects the proposals that were not sent. */
  rejectWaiting(toError: () => Error): void {
    this.#rejectWhile(always, toError);
  }

  /** Refuses a proposal as `overloaded`, and holds the callers of `drained` until the leader has capacity. */
  refuse(subject: string, limit: number | string): never {
    void this.#forwarding.awaitDrained(this.#state.leader);
    throw new OverloadedError(subject, limit);
  }

  /** Returns `undefined` while no leader is known. */
  #currentLink(): Link | undefined {
    const { tuning } = this.#options;
    const leader = establishedLeader(this.#state, tuning.id);
    const term = this.#state.currentTerm;
    if (leader === null) return undefined;
    if (leader === this.#link?.leader && term === this.#link.term) return this.#link;
    this.#former = this.#link && { window: this.#link.window, until: this.#clock.now() + tuning.electionTimeoutMs / 4 };
    const window = new ForwardingWindow(tuning);
    return (this.#link = {
      leader,
      term,
      window,
      pausedUntil: -Infinity,
      receiptAt: -Infinity,
      repliedIndex: 0,
      uncommitted: [],
    });
  }

  /** Whether the former leader may still refuse proposals, which must then be sent before the later proposals. */
  #awaitsFormerLeader(): boolean {
    if (this.#former === undefined) return false;
    if (this.#former.window.inflightBytes > 0 && this.#clock.now() < this.#former.until) return true;
    this.#former = undefined;
    return false;
  }

  #isPaused(link: Link): boolean {
    return this.#awaitsFormerLeader() || this.#clock.now() < link.pausedUntil;
  }

  #canSend(proposal: Proposal, link: Link): boolean {
    return link.window.hasCapacity(proposal.command.length) && !this.#awaitsContact(proposal, link);
  }

  /** Whether a proposal should wait for a sign of life from the leader, or else for the next leader. */
  #awaitsContact({ followsLeader }: Proposal, { receiptAt }: Link): boolean {
    if (!followsLeader) return false;
    const { heartbeatIntervalMs, electionTimeoutMs } = this.#options.tuning;
    const contactAt = Math.max(this.#state.leaderContact, receiptAt);
    // A leader that has reconnected may have restarted. It would then take each proposal for a possible duplicate.
    if (contactAt < this.#forwarding.leaderReconnectedAt) return true;
    return this.#clock.now() - contactAt > Math.max(MISSED_HEARTBEATS * heartbeatIntervalMs, electionTimeoutMs / 4);
  }

  get #first(): WaitingProposal | undefined {
    return this.#refused.first ?? this.#waiting.first;
  }

  #wait(queue: Queue, proposal: Proposal, deadline: number): Promise<unknown> {
    let waiting: WaitingProposal;
    const add = (call: OpenCall<unknown>): void => {
      waiting = { ...proposal, ...call };
      queue.set(waiting, waiting);
      this.#waitingBytes += proposal.command.length;
      this.#scheduleCheck();
    };
    const reply = openCall(deadline, proposal.options, add);
    if (proposal.options?.signal !== undefined) reply.catch(() => this.#remove(waiting));
    return reply;
  }

  #remove(proposal: WaitingProposal): void {
    if (this.#waiting.delete(proposal) || this.#refused.delete(proposal)) this.#waitingBytes -= proposal.command.length;
  }

  #rejectWhile(matches: (proposal: WaitingProposal) => boolean, toError: () => Error): void {
    for (let next = this.#first; next !== undefined && matches(next); next = this.#first) {
      this.#remove(next);
      next.reject(toError());
    }
  }

  /** Sends as many waiting proposals as the leader can take. Call it when the leader changes. */
  sendWaiting(): void {
    const link = this.#currentLink();
    if (this.#first === undefined) return;
    const delayMs = link === undefined ? 0 : this.#commitDelayMs(link);
    const earliest = this.#clock.now() + 1.5 * delayMs; // the delay grows during an overload
    this.#rejectWhile(
      ({ deadline }) => deadline <= earliest,
      () => {
        const subject = link === undefined ? 'the wait for a leader' : 'the wait to forward the proposal';
        return new TimeoutError(subject, this.#options.callTimeoutMs, { outcome: 'failed' });
      },
    );
    if (link === undefined || this.#isPaused(link)) return;
    // Several followers can send more than the leader can replicate, and receipts overtake its backlog.
    if (delayMs > MAX_COMMIT_DELAY_SHARE * this.#options.callTimeoutMs) return;
    for (let next: WaitingProposal | undefined = this.#first; next !== undefined; next = this.#first) {
      if (link.leader === this.#options.tuning.id) {
        next.onLeading();
        next.resolve(undefined);
      } else {
        if (!this.#canSend(next, link)) return;
        const reply = this.#send(link, next, next.deadline, Math.max(next.deadline - this.#clock.now(), 1));
        if (reply === null) return;
        reply.then(next.resolve, next.reject);
      }
      this.#remove(next);
    }
  }

  /** Keeps a proposal that the leader has refused because it is handing over. Rethrows any other error. */
  #keepIfRefused(error: unknown, link: Link, proposal: Proposal, deadline: number): Promise<unknown> {
    if (!isHandoverRefusal(error)) throw error;
    this.#lifetime.requireOpen();
    // A transfer may fail, but a leader that is stopping takes no more proposals.
    const pauseMs = error.code === 'closed' ? Infinity : this.#options.tuning.heartbeatIntervalMs;
    link.pausedUntil = Math.max(link.pausedUntil, this.#clock.now() + pauseMs);
    return this.#wait(this.#refused, proposal, deadline);
  }

  /** The time since the oldest appended but uncommitted proposal was sent; 0 if there is none. */
  #commitDelayMs({ uncommitted, repliedIndex }: Link): number {
    const committed = Math.max(this.#state.commitIndex, repliedIndex); // a lagging follower learns it only from replies
    while (uncommitted.length > 0 && uncommitted[0]!.index <= committed) uncommitted.shift();
    return uncommitted.length === 0 ? 0 : this.#clock.now() - uncommitted[0]!.sentAt;
  }

  /** Returns `null` if the proposal must wait, because the send queue is full or the leader is unreachable. */
  #send(link: Link, proposal: Proposal, deadline: number, timeoutMs: number): Promise<unknown> | null {
    const { command, options, onReceipt } = proposal;
    const { leader, term, window } = link;
    const request = new PositionedBody(command, term, ++this.#lastTicket);
    proposal.onSend(leader);
    const reply = this.#forwarding.propose(
      leader,
      request,
      { signal: options?.signal, timeoutMs },
      (position, endRequest, leaderTime) => {
        link.receiptAt = this.#clock.now();
        if (this.#waiting.size > 0 && link.uncommitted.at(-1)?.sentAt !== mark.at)
          link.uncommitted.push({ index: position.index, sentAt: mark.at });
        onReceipt(position, endRequest, leaderTime);
        window.acknowledge(mark, this.#clock.now(), leaderTime);
        this.sendWaiting();
      },
    );
    const drop = this.#forwarding.lastDrop;
    if (drop !== null) return this.#keepIfDropped(drop, link, proposal, reply);
    const mark = window.sent(command.length, this.#clock.now());
    // Before the window is released, so that no later proposal overtakes a refused proposal.
    const answer = reply.then(
      (body) => {
        if (body instanceof PositionedBody) link.repliedIndex = body.index;
        return body;
      },
      (error: unknown) => this.#keepIfRefused(error, link, proposal, deadline),
    );
    this.#releaseOn(reply, window, mark.end, mark);
    if (link.receiptAt === -Infinity && window.isProbeDue) this.#probe(link, mark);
    return answer;
  }

  /** Returns `null` if a proposal that the transport has refused should wait, and otherwise its rejected reply. */
  #keepIfDropped(drop: DropReason, link: Link, proposal: Proposal, reply: Promise<unknown>): Promise<unknown> | null {
    if (drop === 'queue-full') link.window.queueFull();
    else if (proposal.followsLeader && (drop === 'unreachable' || drop === 'dropped'))
      link.pausedUntil = this.#clock.now() + this.#options.tuning.heartbeatIntervalMs;
    else return reply;
    reply.catch(doNothing);
    return null;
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
      this.sendWaiting();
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
    const first = this.#first;
    if (first === undefined || this.#cancelTimer !== undefined) return;
    const { tuning } = this.#options;
    const delayMs = Math.min(tuning.electionTimeoutMs / 10, Math.max(0, first.deadline - this.#clock.now()));
    this.#cancelTimer = this.#clock.after(delayMs, () => {
      this.#cancelTimer = undefined;
      const now = this.#clock.now();
      this.sendWaiting();
      if (this.#first !== undefined && this.#link?.window.isStalled(now) === true) this.#probe(this.#link);
      this.#scheduleCheck();
    });
  }

  #close(): void {
    void this.#lifetime.close();
    this.#cancelTimer?.();
    this.rejectWaiting(() => new ClosedError('the node'));
  }
}

function isHandoverRefusal(error: unknown): error is QuorateError {
  if (error instanceof NotLeaderError) return true;
  return (
    error instanceof RequestError &&
    error.outcome === 'failed' &&
    (error.code === 'closed' || error.code === 'transferring')
  );
}

const doNothing = (): void => {};
const always = (): boolean => true;
