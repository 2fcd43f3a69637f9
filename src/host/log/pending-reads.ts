import type { Clock } from '../../core/clock.ts';
import { EventQueue } from '../../core/collections/event-queue.ts';
import { OverloadedError, type QuorateError } from '../../core/errors.ts';
import type { CallOptions } from '../requests/call-options.ts';
import { openCall, OpenCalls, type OpenCall } from '../requests/open-calls.ts';

/** Options of {@link PendingReads}. @group Inner */
export interface PendingReadsOptions {
  readonly clock: Clock;
  readonly timeoutMs: number;
  readonly maxPendingReads: number;
  /** Called when a read is refused because too many are pending. */
  readonly overloaded?: () => void;
  /** Returns the id of the next request to the machine. */
  readonly nextId: () => number;
  /**
   * Gives the machine a read. The answer comes through {@link PendingReads.readable} or {@link PendingReads.refused}.
   */
  readonly submit: (id: number) => void;
}

/** The pending reads of a node. The machine confirms each read, which then waits for the state machine to catch up. */
export class PendingReads {
  readonly #options: PendingReadsOptions;
  readonly #pending: OpenCalls<number, OpenCall<void>>;
  /** The ids of confirmed reads, ordered by the read index that the state machine has yet to apply. */
  readonly #unapplied = new EventQueue<number>();

  constructor(options: PendingReadsOptions) {
    this.#options = options;
    this.#pending = new OpenCalls(options.clock, 'the read', options.timeoutMs);
  }

  /** How many reads wait for an answer. */
  get size(): number {
    return this.#pending.size;
  }

  /** Resolves when a read of the state machine is linearizable. */
  read(options?: CallOptions): Promise<void> {
    const begin = (call: OpenCall<void>): void => {
      if (this.#pending.size >= this.#options.maxPendingReads) throw this.overloaded();
      const id = this.#options.nextId();
      this.#pending.add(id, call);
      this.#options.submit(id);
    };
    return openCall(this.#pending.deadline(), options, begin, this.#options.clock);
  }

  /** Resolves when the state machine has applied everything up to `index`. */
  reached(index: number, appliedIndex: number, options?: CallOptions): Promise<void> {
    const begin = (call: OpenCall<void>): void => {
      if (index <= appliedIndex) return call.resolve();
      const id = this.#options.nextId();
      this.#pending.add(id, call);
      this.#waitForIndex(id, index);
    };
    return openCall(this.#pending.deadline(), options, begin, this.#options.clock);
  }

  /** Reports that the machine confirmed a read at an index. `appliedIndex` is the last applied index. */
  readable(id: number, index: number, appliedIndex: number): void {
    if (index <= appliedIndex) this.#pending.take(id)?.resolve();
    else this.#waitForIndex(id, index);
  }

  /** Reports that the machine cannot confirm a read. Ids of other requests are ignored. */
  refused(id: number, reason: () => QuorateError): void {
    this.#pending.take(id)?.reject(reason());
  }

  /** Queues a read until `index` is applied. Prunes abandoned reads, so that the queue stays bounded. */
  #waitForIndex(id: number, index: number): void {
    if (this.#unapplied.size >= 2 * this.#options.maxPendingReads)
      this.#unapplied.retain((read) => this.#pending.has(read));
    this.#unapplied.add(index, id);
  }

  /** Returns the error for a read that is refused because too many are pending. */
  overloaded(): OverloadedError {
    this.#options.overloaded?.();
    return new OverloadedError('pending reads', this.#options.maxPendingReads);
  }

  /** Reports that the state machine has applied everything up to `appliedIndex`. */
  applied(appliedIndex: number): void {
    while (this.#unapplied.nextAt <= appliedIndex) this.#pending.take(this.#unapplied.take()!)?.resolve();
  }

  /** Rejects all pending reads. */
  close(reason: unknown): void {
    this.#pending.rejectAll(reason);
    this.#pending.close();
  }
}
