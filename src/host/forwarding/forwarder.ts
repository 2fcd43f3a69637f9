import { isQuorateError, TimeoutError } from '../../core/errors.ts';
import { watchTimeout } from '../../core/waiting/index.ts';
import type { AnyEntry, AppliedLog } from '../log/applied-log.ts';
import { removedMemberError } from '../log/log-errors.ts';
import type { OnAppended } from '../log/proposals.ts';
import { checkCallOptions, type CallOptions } from '../requests/call-options.ts';
import { BlockedCallers } from './blocked-callers.ts';
import { ForwardedProposals, type Delivery } from './forwarded-proposals.ts';
import { ForwardingQueue } from './forwarding-queue.ts';
import { Forwarding } from './forwarding.ts';
import type { ForwardingOptions, LocalLog, ProtocolView } from './protocol-view.ts';
import { establishedLeader, Succession } from './succession.ts';

/** The parts of a node that its {@link Forwarder} uses. */
export interface ForwardingNode<Result> extends ProtocolView {
  /** @throws ClosedError once the node has closed or failed */
  log(): LocalLog<Result> & Pick<AppliedLog<never, AnyEntry, Result>, 'propose' | 'proposals' | 'reads'>;
  /** @throws if the node takes no proposals now, as while it stops */
  requireAccepting(): void;
  /** Whether this node, as the leader, still lacks the capacity for a proposal that it has refused. */
  isFull(): boolean;
  /** Called when there is capacity again after a call was refused as `overloaded`. */
  drained?(): void;
}

/** Takes a node's proposals and reads to the leader, and serves the proposals that other members forward. */
export class Forwarder<Result> {
  /** The callers that were refused as `overloaded`, by this server or by the leader that it forwards to. */
  readonly blockedCallers: BlockedCallers;
  readonly #options: ForwardingOptions;
  readonly #node: ForwardingNode<Result>;
  readonly #forwarding: Forwarding;
  readonly #succession: Succession;
  /** Created when this node first forwards a proposal. */
  #forwarded: ForwardedProposals<Result> | undefined;
  #readsAwaitingLeader = 0;

  constructor(options: ForwardingOptions, node: ForwardingNode<Result>) {
    this.#options = options;
    this.#node = node;
    this.#succession = new Succession(options, node.state);
    this.blockedCallers = new BlockedCallers({
      clock: options.clock,
      isFull: () => node.isFull() || this.#forwarding.isOverloaded(node.state.leader),
      drained: () => node.drained?.(),
    });
    this.#forwarding = new Forwarding(options, this.blockedCallers, {
      propose: (command, callOptions, onAppended) => this.#proposeLocally(command, callOptions, onAppended),
      drained: ({ signal }) => this.blockedCallers.wait({ signal }),
    });
    this.#forwarding.onPeerUp((id) => {
      if (id === node.state.leader) this.#forwarding.leaderReconnectedAt = options.clock.now();
    });
  }

  /** Restricts forwarding to members of the same cluster as `node`. */
  bindTo(node: object): void {
    this.#forwarding.bindTo(node);
  }

  /** Whether proposals of other members may be on their way to this node, if it leads. */
  get isForwardedTo(): boolean {
    return this.#options.forwardProposals || this.#forwarding.hasServed;
  }

  /**
   * Proposes a command here, or through the leader.
   *
   * @param isOfSession - a session's command is always forwarded. The session retries it, so it waits for no election
   */
  async propose(command: Uint8Array, options: CallOptions | undefined, isOfSession: boolean): Promise<Result> {
    checkCallOptions('propose', options, 'signal', this.#options.reporter);
    this.#node.requireAccepting();
    const log = this.#node.log();
    const followsLeader = !isOfSession && this.#options.forwardProposals;
    // Awaited, since an async function that returns a promise takes three more turns of the microtask queue.
    if ((followsLeader || isOfSession) && this.#mustForward(followsLeader))
      return await this.#forward(command, options, { followsLeader });
    try {
      return await log.propose(command, options);
    } catch (error) {
      const undelivered = followsLeader ? log.proposals.takeUndelivered(error) : undefined;
      if (undelivered === undefined) throw error;
      return await this.#forward(undelivered.payload, options, { followsLeader, deadline: undelivered.deadline });
    }
  }

  #mustForward(followsLeader: boolean): boolean {
    const { id } = this.#options.tuning;
    const leader = establishedLeader(this.#node.state, id);
    if (leader === null) return followsLeader || this.#succession.handoverLeftMs > 0;
    return leader !== id || this.#forwarded?.queue.isHolding === true;
  }

  #forward(command: Uint8Array, options: CallOptions | undefined, delivery: Delivery): Promise<Result> {
    const node = this.#node;
    const log = node.log();
    this.#forwarded ??= new ForwardedProposals(
      this.#options,
      new ForwardingQueue(this.#options, node.state, this.#forwarding),
      log,
      (copy, callOptions) => this.#proposeLocally(copy, callOptions),
      node,
    );
    return log.proposals.countForwarded(this.#forwarded.propose(command, options, delivery));
  }

  async #proposeLocally(command: Uint8Array, options?: CallOptions, onAppended?: OnAppended): Promise<Result> {
    this.#node.requireAccepting();
    return this.#node.log().propose(command, options, onAppended);
  }

  /** Makes a linearizable read. It waits through a handover, and with `forwardProposals` through any election. */
  async read(options: CallOptions | undefined): Promise<void> {
    const { clock, callTimeoutMs, forwardProposals } = this.#options;
    const deadline = clock.now() + callTimeoutMs;
    for (;;) {
      try {
        return await this.#node.log().reads.read(options);
      } catch (error) {
        if (!isQuorateError(error, 'not-leader') || error === options?.signal?.reason) throw error;
        if (forwardProposals) return await this.#readFromNextLeader(deadline, options?.signal);
        if (!(await this.#succession.awaitLeader(this.#succession.handoverLeftMs, options?.signal))) throw error;
      }
    }
  }

  async #readFromNextLeader(deadline: number, callerSignal: AbortSignal | undefined): Promise<void> {
    const { clock, callTimeoutMs, tuning } = this.#options;
    if (this.#readsAwaitingLeader >= tuning.maxPendingReads) throw this.#node.log().reads.overloaded();
    const end = new AbortController();
    const { signal } = end;
    const cancel = watchTimeout(
      { clock, timeoutMs: Math.max(0, deadline - clock.now()), signal: callerSignal },
      () => end.abort(new TimeoutError('the wait for a leader to confirm the read', callTimeoutMs)),
      (reason) => end.abort(reason),
    );
    this.#readsAwaitingLeader++;
    try {
      for (;;) {
        this.#node.log(); // a closed node learns of no leader
        if (this.#node.removal.isRemoved) throw removedMemberError();
        await this.#succession.awaitLeader(callTimeoutMs, signal);
        try {
          return await this.#node.log().reads.read({ signal });
        } catch (error) {
          if (signal.aborted || !isQuorateError(error, 'not-leader')) throw error;
        }
      }
    } finally {
      this.#readsAwaitingLeader--;
      cancel();
    }
  }

  /** Call when the role, the term or the leader has changed. `ownTerm` is set if this node now leads. */
  roleChanged(ownTerm: number | undefined): void {
    this.blockedCallers.drained(); // an overload of an earlier term no longer applies
    if (ownTerm !== undefined) this.#forwarding.duplicates.leads(ownTerm);
    this.#succession.update();
    this.#forwarded?.queue.sendWaiting();
  }

  /** Call when a snapshot has replaced the entries up to `index`. */
  installed(index: number): void {
    this.#forwarded?.overtaken(index);
  }

  /** Call when this node learns that it was removed. */
  removed(): void {
    this.#forwarded?.overtaken(Infinity);
    this.#forwarded?.queue.rejectWaiting(removedMemberError);
    this.#succession.endWaits();
  }

  /** Resolves when this node's forwarded proposals have ended, or the signal aborts; `undefined` if it never had any. */
  finish(signal: AbortSignal): Promise<void> | undefined {
    return this.#forwarded?.finish(signal);
  }

  /** Rejects the pending calls, and releases the channel. */
  close(reason: unknown): void {
    this.blockedCallers.close(reason);
    this.#forwarding.close();
    this.#forwarded?.close(reason);
    this.#succession.endWaits();
  }
}
