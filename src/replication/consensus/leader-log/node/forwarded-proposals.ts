import { copyBytes } from '../../../../base/core/bytes.js';
import type { Cancel, Clock } from '../../../../base/core/clock.js';
import { crc32 } from '../../../../base/core/crc32.js';
import { OverloadedError, TimeoutError } from '../../../../base/core/errors.js';
import type { NodeId } from '../../../../base/core/node-id.js';
import { deferred, unlessAborted, type Deferred } from '../../../../base/waiting/index.js';
import type { CallOptions } from '../../../../io/requests/call-options.js';
import { openCall, type OpenCall } from '../../../../io/requests/open-calls.js';
import { proposalLostError, replacedError } from '../../../log/log-errors.js';
import type { Entry } from '../entry.js';
import { unpackResult } from '../forwarded-result.js';
import { PositionedBody } from '../forwarding-channel.js';
import { MAX_FORWARDED, type Forwarding } from '../forwarding.js';
import type { LeaderLogState } from '../state.js';
import type { Host } from './host.js';
import type { ResolvedNodeOptions } from './options.js';

/** A fingerprint is a hash of this many bytes at the start of a command; see {@link fingerprintOf}. */
const FINGERPRINT_BYTES = 256;

/**
 * After this many call timeouts without a leader, a follower stops waiting for committed entries that it lacks. That
 * outlasts elections and short partitions.
 */
const CUT_OFF_TIMEOUTS = 6;

/** Tells whether this node can still receive entries. */
interface Reception {
  readonly removal: { readonly isRemoved: boolean };
  readonly state: Pick<LeaderLogState, 'role' | 'leaderContact' | 'commitIndex'>;
}

interface Proposal<Result> extends OpenCall<Result> {
  readonly term: number;
  /** The body of the leader's reply; see `packResult`. */
  readonly leaderResult: unknown;
}

interface AppliedEntry<Result> {
  readonly term: number;
  readonly result: Result | undefined;
}

/**
 * Settles the proposals that a follower has forwarded to the leader, with the results of the follower's own state
 * machine. The leader's reply has the log position of the entry. That reply may arrive after the follower has applied
 * the entry, so results are cached while a reply is outstanding.
 *
 * The reply proves that the command is committed, so `callTimeoutMs` does not apply after it: a caller would
 * repeat the command.
 */
export class ForwardedProposals<Result> {
  readonly #clock: Clock;
  readonly #forwarding: Forwarding;
  readonly #log: Host<Result>['log'];
  readonly #reception: Reception | undefined;
  readonly #timeoutMs: number;
  /** The requests without a reply, oldest first, each with the index that was applied when it was sent. */
  readonly #unansweredRequests = new Set<{ readonly appliedIndex: number }>();
  /** How many pending commands have each fingerprint. */
  readonly #fingerprints = new Map<number, number>();
  /** The applied entries that may belong to an unanswered request, by index. */
  readonly #results = new Map<number, AppliedEntry<Result>>();
  /** The answered proposals that are not applied here yet, by index. */
  readonly #awaitingApply = new Map<number, Proposal<Result>>();
  #pendingCount = 0;
  /** Set by `finish`, and resolved when the last pending proposal settles. */
  #allSettled: Deferred | null = null;
  #closeReason: Error | null = null;
  #cancelCheck: Cancel | undefined;
  /** The latest known contact with a leader. The state's own record is erased by `forgetLeader`. */
  #contactAt = -Infinity;

  constructor(
    options: ResolvedNodeOptions<Result>,
    forwarding: Forwarding,
    log: Host<Result>['log'],
    reception?: Reception,
  ) {
    this.#reception = reception;
    this.#timeoutMs = options.callTimeoutMs;
    this.#clock = options.clock;
    this.#forwarding = forwarding;
    this.#log = log;
    log.onResults = (entries, results) => this.#handleApplied(entries, results);
  }

  /** Forwards a command to the leader of `term`, and resolves with the result from the local state machine. */
  async propose(leader: NodeId, term: number, command: Uint8Array, options?: CallOptions): Promise<Result> {
    this.#log.checkCommand(command);
    if (this.#unansweredRequests.size + this.#awaitingApply.size >= MAX_FORWARDED) {
      void this.#forwarding.awaitDrained(leader);
      throw new OverloadedError('forwarded proposals', MAX_FORWARDED);
    }
    const request = { appliedIndex: this.#log.index };
    this.#unansweredRequests.add(request);
    const fingerprint = fingerprintOf(command);
    this.#countFingerprint(fingerprint, 1);
    this.#pendingCount++;
    try {
      const reply = await this.#forwarding.propose(leader, new PositionedBody(copyBytes(command), term), options);
      this.#unansweredRequests.delete(request);
      if (this.#closeReason !== null) throw this.#closeReason;
      if (reply instanceof PositionedBody) {
        return await openCall<Result>(Infinity, options, (call) => this.#awaitEntry(reply, call), this.#clock);
      }
      // A leader that runs an older library version replies with the result instead of a log position. The read waits
      // until this node has applied the command. A failed read is ignored, because the command is already committed.
      await this.#log.reads.read(options).catch(() => options?.signal?.throwIfAborted());
      return reply as Result;
    } finally {
      this.#unansweredRequests.delete(request);
      this.#countFingerprint(fingerprint, -1);
      if (this.#unansweredRequests.size === 0) this.#results.clear();
      if (--this.#pendingCount === 0) this.#allSettled?.resolve();
    }
  }

  #countFingerprint(fingerprint: number, change: number): void {
    const count = (this.#fingerprints.get(fingerprint) ?? 0) + change;
    if (count === 0) this.#fingerprints.delete(fingerprint);
    else this.#fingerprints.set(fingerprint, count);
  }

  #awaitEntry({ term, index, body }: PositionedBody, call: OpenCall<Result>): void {
    const proposal = { term, leaderResult: body, ...call };
    const entry = this.#results.get(index);
    if (entry?.term === term) this.#results.delete(index);
    if (index <= this.#log.index || this.#reception?.removal.isRemoved === true) return settle(proposal, entry);
    // A forced primary-backup failover can reuse an index. An earlier proposal that waits for this index is then lost.
    this.#awaitingApply.get(index)?.reject(proposalLostError());
    this.#awaitingApply.set(index, proposal);
    this.#contactAt = this.#clock.now();
    this.#scheduleCutOffCheck();
  }

  #scheduleCutOffCheck(): void {
    const state = this.#reception?.state;
    if (state === undefined || this.#awaitingApply.size === 0) return;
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

  #handleApplied(entries: readonly Entry[], results: readonly Result[]): void {
    if (this.#pendingCount === 0 && this.#awaitingApply.size === 0) return;
    let next = 0;
    for (const { type, term, index, data } of entries) {
      const entry = { term, result: type === 'command' ? results[next++] : undefined };
      const proposal = this.#awaitingApply.get(index);
      this.#awaitingApply.delete(index);
      if (proposal !== undefined) settle(proposal, entry);
      else if (type === 'command' && this.#fingerprints.has(fingerprintOf(data))) this.#results.set(index, entry);
    }
    // Evict the results that were applied before the oldest unanswered request was sent, and any beyond the size limit.
    const [oldest] = this.#unansweredRequests;
    for (const index of this.#results.keys()) {
      if (oldest !== undefined && index > oldest.appliedIndex && this.#results.size <= MAX_FORWARDED) break;
      this.#results.delete(index);
    }
  }

  /** Reports that this node will not apply the entries up to `index`, as when a snapshot has replaced them. */
  overtaken(index: number): void {
    for (const [waiting, proposal] of this.#awaitingApply) {
      if (waiting > index) continue;
      this.#awaitingApply.delete(waiting);
      settle(proposal, undefined);
    }
  }

  /** Resolves when no proposal is pending, or when the signal aborts. Called once, when the node stops. */
  async finish(signal: AbortSignal): Promise<void> {
    if (this.#pendingCount === 0) return;
    this.#allSettled = deferred();
    await unlessAborted(this.#allSettled.promise, signal).catch(() => {});
  }

  /** Rejects the answered proposals. Closing the {@link Forwarding} rejects the others. */
  close(reason: Error): void {
    this.#closeReason = reason;
    this.#cancelCheck?.();
    for (const proposal of this.#awaitingApply.values()) proposal.reject(reason);
    this.#awaitingApply.clear();
  }
}

/**
 * A cheap hash that is used to recognize applied entries that may be this node's own proposals. A collision is
 * harmless: the result of an unrelated entry is then cached for a while.
 */
function fingerprintOf(command: Uint8Array): number {
  return crc32(command.subarray(0, FINGERPRINT_BYTES), command.length);
}

/** @param entry - `undefined` if this node has no result of its own, so that only the leader's result can be used */
function settle<Result>(proposal: Proposal<Result>, entry: AppliedEntry<Result> | undefined): void {
  if (entry !== undefined && entry.term !== proposal.term) return proposal.reject(replacedError());
  const source = entry ?? unpackResult(proposal.leaderResult);
  if (source === undefined) proposal.reject(proposalLostError());
  else proposal.resolve(source.result as Result);
}
