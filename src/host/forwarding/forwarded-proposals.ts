import { copyBytes } from '../../core/bytes.ts';
import type { Cancel, Clock } from '../../core/clock.ts';
import { crc32 } from '../../core/crc32.ts';
import { isQuorateError, TimeoutError } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import { unlessAborted } from '../../core/waiting/index.ts';
import type { Position } from '../consensus/joining.ts';
import type { AnyEntry } from '../log/applied-log.ts';
import { isUndelivered, proposalLostError, removedMemberError, replacedError } from '../log/log-errors.ts';
import type { CallOptions } from '../requests/call-options.ts';
import { openCall, type OpenCall } from '../requests/open-calls.ts';
import { AppendedProposals } from './appended-proposals.ts';
import { AwaitedReplies } from './awaited-replies.ts';
import { unpackResult } from './forwarded-result.ts';
import { PositionedBody } from './forwarding-channel.ts';
import type { ForwardedCall, ForwardingQueue } from './forwarding-queue.ts';
import { MAX_FORWARDED, type OnReceipt } from './forwarding.ts';
import type { EntryPosition, ForwardingOptions, LocalLog, ProtocolView } from './protocol-view.ts';

/** A fingerprint is a hash of this many bytes at the start of a command; see {@link fingerprintOf}. */
const FINGERPRINT_BYTES = 256;

/**
 * After this many call timeouts without a leader, a follower stops waiting for committed entries that it lacks. That
 * outlasts elections and short partitions.
 */
const CUT_OFF_TIMEOUTS = 6;

/** How a command reaches the leader. */
export interface Delivery {
  /**
   * Whether the command goes to the next leader if it was certainly not applied. Unset for a session, which retries by
   * itself. Only the leader checks a session's command, since it would wait for a command that was rejected here.
   */
  readonly followsLeader: boolean;
  /** Set if an earlier attempt has failed: the deadline of the call. */
  readonly deadline?: number;
}

/** One attempt to get a command applied. */
interface Proposal<Result> extends OpenCall<Result> {
  /** The index that was applied when the call was made. */
  readonly appliedIndex: number;
  /** From the leader's receipt or reply. */
  position: EntryPosition | undefined;
  /** The leader that the command was last sent to, if an {@link EntryPosition} needs it. */
  proposer: NodeId | undefined;
  /** The body of the leader's reply; see `packResult`. */
  leaderResult: unknown;
  /** Set if the request has ended with an unknown outcome after its receipt, so that only the local log can decide. */
  failure: { readonly error: unknown; readonly cancelTimer: Cancel } | undefined;
  /** Set by the leader's receipt. */
  endRequest: (() => void) | undefined;
  isSettled: boolean;
}

/** Proposes a waiting command on this node, which has become the leader. */
type ProposeLocally<Result> = (command: Uint8Array, options?: CallOptions) => Promise<Result>;

interface AppliedEntry<Result> {
  readonly position: EntryPosition;
  readonly result: Result | undefined;
}

/**
 * Settles the proposals that a follower has forwarded to the leader, with the results of the follower's own state
 * machine. The leader's receipt has the log position of the entry. It may arrive after the follower has applied the
 * entry, so results are cached while a position is unknown.
 *
 * The leader's later reply repeats the position. It proves that the command is committed, so `callTimeoutMs` does not
 * apply after it: a caller would repeat the command. While replies keep coming, a call also waits for its own, so that
 * a follower's callers cannot outrun the leader's state machine.
 */
export class ForwardedProposals<Result> {
  readonly #clock: Clock;
  readonly queue: ForwardingQueue;
  readonly #log: LocalLog<Result>;
  readonly #proposeLocally: ProposeLocally<Result>;
  readonly #protocol: ProtocolView;
  readonly #timeoutMs: number;
  /** The proposals without a position, oldest first. */
  readonly #unansweredRequests = new Set<Proposal<Result>>();
  /** How many pending commands have each fingerprint. */
  readonly #fingerprints = new Map<number, number>();
  /** The applied entries that may belong to an unanswered request, by index. */
  readonly #results = new Map<number, AppliedEntry<Result>>();
  readonly #appended = new AppendedProposals<Proposal<Result>>();
  /** The committed proposals that are not applied here yet, by index. */
  readonly #awaitingApply = new Map<number, Proposal<Result>>();
  readonly #awaitingReply: AwaitedReplies<Proposal<Result>>;
  #pendingCount = 0;
  /** Set by `finish`, and resolved when the last pending proposal settles. */
  #allSettled: PromiseWithResolvers<void> | null = null;
  #closeReason: unknown = null;
  #cancelCheck: Cancel | undefined;
  /** The latest known contact with a leader. The state's own record is erased by `forgetLeader`. */
  #contactAt = -Infinity;

  constructor(
    options: ForwardingOptions,
    forwarding: ForwardingQueue,
    log: LocalLog<Result>,
    proposeLocally: ProposeLocally<Result>,
    protocol: ProtocolView,
  ) {
    this.#proposeLocally = proposeLocally;
    this.#protocol = protocol;
    this.#timeoutMs = options.callTimeoutMs;
    this.#clock = options.clock;
    this.queue = forwarding;
    this.#log = log;
    this.#awaitingReply = new AwaitedReplies(options.clock, options.callTimeoutMs / 2);
    log.onResults = (entries, results) => this.#handleApplied(entries, results);
  }

  /** Forwards a command to the leader, and resolves with the result from the local state machine. */
  async propose(command: Uint8Array, options: CallOptions | undefined, delivery: Delivery): Promise<Result> {
    const { followsLeader, deadline = this.#clock.now() + this.#timeoutMs } = delivery;
    if (followsLeader) this.#log.checkCommand(command);
    else this.#log.checkSize(command);
    if (Math.max(this.#pendingCount, this.#awaitingApply.size) >= MAX_FORWARDED)
      this.queue.refuse('forwarded proposals', MAX_FORWARDED);
    const copy = copyBytes(command);
    const fingerprint = fingerprintOf(command);
    this.#countFingerprint(fingerprint, 1);
    this.#pendingCount++;
    let proposal: Proposal<Result> | undefined;
    const attempt = (call: OpenCall<Result>): void => {
      if (this.#protocol.removal.isRemoved) throw removedMemberError();
      const isRepeat = proposal !== undefined || delivery.deadline !== undefined;
      proposal = createProposal(call, this.#log.index);
      this.#enqueue(proposal, { command: copy, options, followsLeader }, isRepeat);
    };
    try {
      for (;;) {
        try {
          return await openCall(deadline, options, attempt, this.#clock);
        } catch (error) {
          const canRepeat = followsLeader && options?.signal?.aborted !== true && !this.#protocol.removal.isRemoved;
          if (!canRepeat || !isUndelivered(error)) throw error;
        } finally {
          if (proposal !== undefined) this.#forget(proposal);
        }
      }
    } finally {
      this.#countFingerprint(fingerprint, -1);
      if (this.#unansweredRequests.size === 0) this.#results.clear();
      if (--this.#pendingCount === 0) {
        this.#allSettled?.resolve();
        this.#allSettled = null;
      }
    }
  }

  #enqueue(proposal: Proposal<Result>, call: ForwardedCall, isRepeat: boolean): void {
    const { command, options, followsLeader } = call;
    const onSend = (leader: NodeId): void => {
      if (this.#protocol.ballotOf !== undefined) proposal.proposer = leader;
    };
    const onReceipt: OnReceipt = (position, endRequest) => this.#handleReceipt(proposal, position, endRequest);
    const onLeading = (): void => this.#proposeAsLeader(proposal, call);
    const queued = { command, options, followsLeader, onSend, onReceipt, onLeading };
    this.#unansweredRequests.add(proposal);
    (isRepeat ? this.queue.proposeAgain(queued, proposal.deadline) : this.queue.propose(queued)).then(
      (reply) => reply !== undefined && this.#handleReply(proposal, reply),
      (error: unknown) => this.#handleError(proposal, error),
    );
  }

  /** The local log would start `callTimeoutMs` again, so a timer keeps the deadline of the call. */
  #proposeAsLeader(proposal: Proposal<Result>, { command, options }: ForwardedCall): void {
    this.#unansweredRequests.delete(proposal);
    const expire = (): void => proposal.reject(new TimeoutError('the proposal', this.#timeoutMs));
    const cancelTimer = this.#clock.after(proposal.deadline - this.#clock.now(), expire);
    void this.#proposeLocally(command, options).then(proposal.resolve, proposal.reject).finally(cancelTimer);
  }

  #forget(proposal: Proposal<Result>): void {
    proposal.isSettled = true;
    proposal.endRequest?.();
    proposal.failure?.cancelTimer();
    this.#unansweredRequests.delete(proposal);
    this.#awaitingReply.delete(proposal);
    if (proposal.position !== undefined) this.#appended.take(proposal.position);
  }

  /** Whether this node may still apply the entry at an index. */
  #mayApply(index: number): boolean {
    return index > this.#log.index && !this.#protocol.removal.isRemoved;
  }

  /** Records a proposal's position, and returns the entry there if its result is cached. */
  #locate(proposal: Proposal<Result>, { term, index }: Position): AppliedEntry<Result> | undefined {
    proposal.position = { term, index, proposer: proposal.proposer };
    this.#unansweredRequests.delete(proposal);
    const entry = this.#results.get(index);
    if (entry !== undefined && isEntryOf(proposal, entry)) this.#results.delete(index);
    return entry;
  }

  #handleReceipt(proposal: Proposal<Result>, position: Position, endRequest: () => void): void {
    if (proposal.isSettled) return;
    proposal.endRequest = endRequest;
    const entry = this.#locate(proposal, position);
    if (this.#mayApply(position.index)) this.#appended.add(proposal.position!, proposal);
    else if (entry !== undefined) this.#settleAfterReply(proposal, entry);
  }

  /** Settles a proposal whose index is applied here, at once if its reply can no longer confirm it. */
  #settleAfterReply(proposal: Proposal<Result>, entry: AppliedEntry<Result>): void {
    if (proposal.failure !== undefined || !isEntryOf(proposal, entry)) settle(proposal, entry);
    else this.#awaitingReply.add(proposal, entry.position.term, () => settle(proposal, entry));
  }

  #handleReply(proposal: Proposal<Result>, reply: unknown): void {
    if (reply instanceof PositionedBody) this.#awaitingReply.heardReply();
    if (proposal.isSettled || this.#awaitingReply.releaseUpTo(proposal)) return;
    if (this.#closeReason !== null) return proposal.reject(this.#closeReason);
    if (!(reply instanceof PositionedBody)) return proposal.reject(proposalLostError());
    proposal.leaderResult = reply.body;
    const entry = this.#locate(proposal, reply);
    this.#appended.take(proposal.position!);
    if (!this.#mayApply(reply.index)) return settle(proposal, entry);
    // A forced primary-backup failover can reuse an index. An earlier proposal that waits for this index is then lost.
    this.#awaitingApply.get(reply.index)?.reject(proposalLostError());
    this.#awaitingApply.set(reply.index, proposal);
    this.#contactAt = this.#clock.now();
    this.#scheduleCutOffCheck();
  }

  /** An appended entry can outlive its leader, so the local log has until the deadline to decide an unknown outcome. */
  #handleError(proposal: Proposal<Result>, error: unknown): void {
    if (proposal.isSettled || this.#awaitingReply.release(proposal)) return;
    const { position, deadline } = proposal;
    const leftMs = deadline - this.#clock.now();
    const isUndecided = isQuorateError(error) && error.outcome === 'unknown' && this.#closeReason === null;
    if (!isUndecided || leftMs <= 0 || position === undefined || !this.#mayApply(position.index))
      return proposal.reject(error);
    proposal.failure = { error, cancelTimer: this.#clock.after(leftMs, () => proposal.reject(error)) };
  }

  #countFingerprint(fingerprint: number, change: number): void {
    const count = (this.#fingerprints.get(fingerprint) ?? 0) + change;
    if (count === 0) this.#fingerprints.delete(fingerprint);
    else this.#fingerprints.set(fingerprint, count);
  }

  #scheduleCutOffCheck(): void {
    const { state } = this.#protocol;
    if (this.#awaitingApply.size === 0) return;
    this.#cancelCheck ??= this.#clock.after(this.#timeoutMs, () => {
      this.#cancelCheck = undefined;
      const limitMs = CUT_OFF_TIMEOUTS * this.#timeoutMs;
      this.#contactAt = Math.max(this.#contactAt, state.leaderContact);
      if (state.role !== 'leader' && this.#clock.now() - this.#contactAt >= limitMs)
        for (const [index, proposal] of this.#awaitingApply)
          if (index > state.commitIndex && this.#awaitingApply.delete(index))
            proposal.reject(new TimeoutError('the wait for a leader to send the committed proposal', limitMs));
      this.#scheduleCutOffCheck();
    });
  }

  #handleApplied(entries: readonly AnyEntry[], results: readonly Result[]): void {
    if (this.#pendingCount === 0 && this.#awaitingApply.size === 0) return;
    let next = 0;
    for (const applied of entries) {
      const { type, index, data } = applied;
      const entry = { position: this.#positionOf(applied), result: type === 'command' ? results[next++] : undefined };
      const proposal = this.#awaitingApply.get(index);
      this.#awaitingApply.delete(index);
      const appended = this.#appended.take(entry.position);
      if (appended !== undefined) this.#settleAfterReply(appended, entry);
      if (proposal !== undefined) settle(proposal, entry);
      else if (
        appended === undefined &&
        type === 'command' &&
        this.#fingerprints.has(fingerprintOf(data as Uint8Array))
      )
        this.#results.set(index, entry);
    }
    this.#settleOutdated(this.#positionOf(entries.at(-1)!));
    // Evict the results that were applied before the oldest unanswered request was sent, and any beyond the size limit.
    const [oldest] = this.#unansweredRequests;
    for (const index of this.#results.keys()) {
      if (oldest !== undefined && index > oldest.appliedIndex && this.#results.size <= MAX_FORWARDED) break;
      this.#results.delete(index);
    }
  }

  #positionOf(entry: AnyEntry): EntryPosition {
    const ballot = this.#protocol.ballotOf?.(entry);
    const { term, index } = entry as AnyEntry & Position;
    return { term: ballot?.round ?? term, index, proposer: ballot?.proposer };
  }

  /** Settles the proposals that are decided by the log up to `last`, although the log does not have their entries. */
  #settleOutdated(last: EntryPosition): void {
    // Where terms never decrease along a log, the remaining entries of earlier terms can no longer be committed. With
    // ballots, a later leader may still recover such an entry, until another entry is chosen at its index.
    const termsRise = this.#protocol.ballotOf === undefined;
    const replaced = this.#appended.takeAll(termsRise ? last.term : Infinity, termsRise ? Infinity : last.index);
    for (const proposal of replaced) proposal.reject(replacedError());
    // A former leader may never apply its last entries.
    this.#awaitingReply.releaseBefore(termsRise ? last.term : this.#protocol.state.currentTerm);
  }

  /** Reports that this node will not apply the entries up to `index`, as when a snapshot has replaced them. */
  overtaken(index: number): void {
    // Those without a failure still get the leader's reply.
    for (const { failure, reject } of this.#appended.takeAll(Infinity, index)) if (failure) reject(failure.error);
    for (const [waiting, proposal] of this.#awaitingApply) {
      if (waiting > index) continue;
      this.#awaitingApply.delete(waiting);
      settle(proposal, undefined);
    }
  }

  /** Resolves when no proposal is pending, or when the signal aborts. */
  async finish(signal: AbortSignal): Promise<void> {
    if (this.#pendingCount === 0) return;
    this.#allSettled ??= Promise.withResolvers<void>();
    await unlessAborted(this.#allSettled.promise, signal).catch(() => {});
  }

  /** Rejects the answered proposals. Closing the {@link Forwarding} rejects the others. */
  close(reason: unknown): void {
    this.#closeReason = reason;
    this.#cancelCheck?.();
    this.#awaitingReply.releaseBefore(Infinity);
    for (const proposal of this.#appended.takeAll(Infinity, Infinity)) proposal.reject(reason);
    for (const proposal of this.#awaitingApply.values()) proposal.reject(reason);
    this.#awaitingApply.clear();
  }
}

function createProposal<Result>(call: OpenCall<Result>, appliedIndex: number): Proposal<Result> {
  const { resolve, reject, deadline } = call;
  return {
    resolve,
    reject,
    deadline,
    appliedIndex,
    position: undefined,
    proposer: undefined,
    leaderResult: undefined,
    failure: undefined,
    endRequest: undefined,
    isSettled: false,
  };
}

/**
 * A cheap hash that is used to recognize applied entries that may be this node's own proposals. A collision is
 * harmless: the result of an unrelated entry is then cached for a while.
 */
function fingerprintOf(command: Uint8Array): number {
  return crc32(command.subarray(0, FINGERPRINT_BYTES), command.length);
}

/** Whether the entry at a proposal's index is the proposal's own. */
function isEntryOf<Result>({ position }: Proposal<Result>, entry: AppliedEntry<Result>): boolean {
  return entry.position.term === position!.term && entry.position.proposer === position!.proposer;
}

/** @param entry - `undefined` if this node has no result of its own, so that only the leader's result can be used */
function settle<Result>(proposal: Proposal<Result>, entry: AppliedEntry<Result> | undefined): void {
  if (entry !== undefined && !isEntryOf(proposal, entry)) return proposal.reject(replacedError());
  const source = entry ?? unpackResult(proposal.leaderResult);
  if (source === undefined) proposal.reject(proposalLostError());
  else proposal.resolve(source.result as Result);
}
