import { copyBytes } from '../../core/bytes.ts';
import type { Clock } from '../../core/clock.ts';
import { OverloadedError, type QuorateError } from '../../core/errors.ts';
import { Histogram } from '../../core/histogram.ts';
import { inMicrotask } from '../../core/microtask.ts';
import type { CallOptions } from '../requests/call-options.ts';
import { openCall, OpenCalls, type OpenCall } from '../requests/open-calls.ts';
import { BacklogLimit } from './backlog-limit.ts';
import { isUndelivered, proposalLostError, replacedError } from './log-errors.ts';
import { LATENCY_BUCKETS_SECONDS } from './round-trips.ts';

/** Receives the position of a proposal's entry, which is not committed yet. @internal */
export type OnAppended = (index: number, term: number) => void;

interface Proposal<Result> extends OpenCall<Result> {
  /**
   * The term or ballot round of the proposal's entry. It distinguishes the entry from another leader's at the same
   * index.
   */
  term: number;
  payload: Uint8Array;
  onAppended: OnAppended | undefined;
}

/** Proposals of one turn of the event loop. */
interface Batch<Result> {
  readonly payloads: Uint8Array[];
  readonly proposals: Proposal<Result>[];
  readonly lastRefused: number;
  bytes: number;
}

/** Options of {@link Proposals}. @group Inner */
export interface ProposalsOptions {
  readonly clock: Clock;
  readonly timeoutMs: number;
  /** The maximum total bytes of the proposals made in one turn of the event loop. */
  readonly maxBytes: number;
  /** The size in bytes of the entry for a payload. */
  readonly bytesOf: (payload: Uint8Array) => number;
  /** Called when a proposal is refused because the queue is full. */
  readonly overloaded?: () => void;
  /** Returns the error for a command of this size that a new leader has replaced. @internal */
  readonly replaced?: (bytes: number) => QuorateError;
  /** Returns the id of the next request to the machine. */
  readonly nextId: () => number;
  /** Gives the machine a batch. The answer comes through {@link Proposals.accepted} or {@link Proposals.refused}. */
  readonly submit: (id: number, payloads: readonly Uint8Array[], lastRefused: number) => void;
  /** Called when proposals are refused for any reason. @internal */
  readonly onRefused?: () => void;
}

/**
 * The pending proposals of a replicated log node. All proposals of one event loop turn go to the machine as one
 * command. Each proposal then waits until an entry is applied at its log index.
 *
 * @group Inner
 */
export class Proposals<Result> {
  readonly #options: ProposalsOptions;
  readonly #waiting: OpenCalls<number, Proposal<Result>>;
  readonly #batches = new Map<number, Batch<Result>>();
  readonly #backlog: BacklogLimit;
  /** The proposals that another leader may take, by the error that rejected them. */
  readonly #undelivered = new WeakMap<object, Proposal<Result>>();
  #openBatch: Batch<Result> | null = null;
  /** How long successful proposals took, in seconds. */
  readonly seconds = new Histogram(LATENCY_BUCKETS_SECONDS);
  /** The id of the last batch that the machine has refused. */
  #lastRefused = 0;
  #startedCount = 0;
  #forwardedCount = 0;

  constructor(options: ProposalsOptions) {
    this.#options = options;
    this.#waiting = new OpenCalls(options.clock, 'the proposal', options.timeoutMs);
    this.#backlog = new BacklogLimit(options.timeoutMs);
  }

  /** How many proposals wait for an answer. */
  get size(): number {
    return this.#waiting.size + this.#forwardedCount;
  }

  /** How many proposals are unanswered, including those that the machine has not accepted yet. */
  get open(): number {
    return this.size + this.#unaccepted().length;
  }

  /** How many proposals were rejected. */
  get failed(): number {
    return this.#startedCount - this.open - this.seconds.status().count;
  }

  /** Proposes a payload. `onAppended` receives the position of its entry. */
  propose(
    payload: Uint8Array,
    options?: CallOptions,
    onAppended?: (index: number, term: number) => void,
  ): Promise<Result> {
    const add = (call: OpenCall<Result>): void => this.#addToBatch(payload, call as Proposal<Result>, onAppended);
    return openCall(this.#waiting.deadline(), options, add, this.#options.clock);
  }

  /** Includes a proposal that this node forwards to the leader in `size`, `failed` and `seconds`. @internal */
  async countForwarded(proposal: Promise<Result>): Promise<Result> {
    const { clock } = this.#options;
    const startedAt = clock.now();
    this.#startedCount++;
    this.#forwardedCount++;
    try {
      const result = await proposal;
      this.seconds.add((clock.now() - startedAt) / 1000);
      return result;
    } finally {
      this.#forwardedCount--;
    }
  }

  #addToBatch(payload: Uint8Array, proposal: Proposal<Result>, onAppended?: OnAppended): void {
    this.#startedCount++;
    const batch = this.#openBatch ?? this.#startBatch();
    const bytes = batch.bytes + this.#options.bytesOf(payload);
    const { maxBytes, timeoutMs } = this.#options;
    const isAlone = batch.payloads.length === 0;
    if (!isAlone && bytes > maxBytes) this.#refuse(maxBytes);
    if (!(isAlone && this.#backlog.backlogBytes === 0) && !this.#backlog.admits(bytes, proposal.deadline - timeoutMs))
      this.#refuse(this.#backlog.limitBytes);
    batch.bytes = bytes;
    proposal.term = 0;
    proposal.payload = copyBytes(payload); // copied, because the log keeps it for lagging followers
    batch.payloads.push(proposal.payload);
    proposal.onAppended = onAppended;
    batch.proposals.push(proposal);
  }

  #refuse(limitBytes: number): never {
    this.#options.onRefused?.();
    throw this.overloaded(limitBytes);
  }

  #unaccepted(): Proposal<Result>[] {
    return [this.#openBatch, ...this.#batches.values()].flatMap((batch) => batch?.proposals ?? []);
  }

  #startBatch(): Batch<Result> {
    const batch: Batch<Result> = { payloads: [], proposals: [], lastRefused: this.#lastRefused, bytes: 0 };
    this.#openBatch = batch;
    inMicrotask(() => {
      if (this.#openBatch !== batch) return;
      this.#openBatch = null;
      if (batch.payloads.length === 0) return;
      const id = this.#options.nextId();
      this.#batches.set(id, batch);
      this.#options.submit(id, batch.payloads, batch.lastRefused);
    });
    return batch;
  }

  /** Reports that the machine has appended a batch to its log. */
  accepted(id: number, index: number, term: number): void {
    const batch = this.#batches.get(id);
    if (batch === undefined) return;
    this.#batches.delete(id);
    const { proposals, bytes } = batch;
    this.#backlog.appended(index + proposals.length - 1, term, bytes, proposals[0]!.deadline - this.#options.timeoutMs);
    proposals.forEach((proposal, i) => {
      // An earlier proposal may still wait at this index, although its entry was overwritten here. Reject it with an
      // unknown outcome, because another server may have a copy and still commit it.
      this.#waiting.take(index + i)?.reject(proposalLostError());
      proposal.term = term;
      this.#waiting.add(index + i, proposal);
      proposal.onAppended?.(index + i, term);
    });
  }

  /** Reports that the machine refused a batch. Ids of other requests are ignored. */
  refused(id: number, reason: () => QuorateError): void {
    const batch = this.#batches.get(id);
    if (batch === undefined) return;
    this.#batches.delete(id);
    this.#lastRefused = Math.max(this.#lastRefused, id);
    this.#options.onRefused?.();
    for (const proposal of batch.proposals) this.#fail(proposal, reason());
  }

  #fail(proposal: Proposal<Result>, error: QuorateError): void {
    if (isUndelivered(error)) this.#undelivered.set(error, proposal);
    proposal.reject(error);
  }

  /**
   * Returns the proposal that was rejected with this error, if the next leader may take it. It then no longer counts as
   * failed. The caller thus needs no copy of a command in advance.
   *
   * @internal
   */
  takeUndelivered(error: unknown): { readonly payload: Uint8Array; readonly deadline: number } | undefined {
    const proposal = this.#undelivered.get(error as object);
    if (this.#undelivered.delete(error as object)) this.#startedCount--;
    return proposal;
  }

  /** Returns the error for a proposal that is refused because the queue is full. */
  overloaded(limitBytes = this.#options.maxBytes): OverloadedError {
    this.#options.overloaded?.();
    return new OverloadedError('bytes of uncommitted proposals', limitBytes);
  }

  /**
   * Reports that an entry was applied, and settles the proposal that waits for its index.
   *
   * @param term - the term of the entry if it is a command; `null` for other entries
   * @param now - the current time on the node's clock; if omitted, the duration of the proposal is not recorded
   */
  applied(index: number, term: number | null, result: Result | undefined, now?: number): void {
    const proposal = this.#waiting.take(index);
    if (proposal === undefined) return;
    if (proposal.term !== term)
      return this.#fail(proposal, this.#options.replaced?.(proposal.payload.length) ?? replacedError());
    // The proposal started at `deadline - timeoutMs`.
    if (now !== undefined) this.seconds.add((now - proposal.deadline + this.#options.timeoutMs) / 1000);
    proposal.resolve(result as Result);
  }

  /** Reports that all entries up to `index` are applied. @internal */
  appliedUpTo(index: number, now: number): void {
    this.#backlog.applied(index, now);
  }

  /** Reports that a snapshot replaced the log up to `index`. The outcome of proposals up to that index is unknown. */
  overtaken(index: number): void {
    this.#waiting.rejectAll(proposalLostError(), (waiting) => waiting <= index);
  }

  /** Rejects all pending proposals. `reason` must have the outcome `unknown`. */
  close(reason: unknown): void {
    for (const proposal of this.#unaccepted()) proposal.reject(reason);
    this.#openBatch = null;
    this.#batches.clear();
    this.#waiting.rejectAll(reason);
    this.#waiting.close();
  }
}
