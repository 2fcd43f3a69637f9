import type { Clock } from '../../core/clock.ts';
import { soon, waitAtMost } from '../../core/waiting/index.ts';
import { MAX_RECORDS, type NewRecord } from './engine.ts';

/** A call of `append` in an {@link AppendQueue}. */
export interface QueuedAppend {
  readonly records: readonly NewRecord[];
  /** The call's share of a request, where a full request weighs `MAX_RECORDS`. */
  readonly weight: number;
  /** Whether later calls for other partitions may overtake this call. */
  readonly blocksOwnPartitions: boolean;
  /** `held` means that the call waits for a transaction that has locked its key. Only the queue changes the state. */
  state: 'ready' | 'sent' | 'held' | 'done';
}

/** After this long without a response, a call with `blocksOwnPartitions` blocks only its own partitions. */
export const SLOW_MS = 1000;

/**
 * Batches `append` calls into requests, and normally sends one request at a time. To limit head-of-line blocking, calls
 * that cannot proceed are set aside (parked).
 * A call that waits for a transaction's lock blocks no other call. A call whose request is slow blocks later calls for
 * the same partitions, to preserve their order, or all later calls if it lacks `blocksOwnPartitions`.
 */
export class AppendQueue<Call extends QueuedAppend> {
  readonly #clock: Clock;
  readonly #send: (calls: readonly Call[]) => Promise<void>;
  readonly #partitionOf: (record: NewRecord) => number;
  #waiting: Call[] = [];
  readonly #parkedCalls = new Set<Call>();
  /** The partitions that are blocked by parked calls. */
  readonly #blockedPartitions = new Set<number>();
  #isAllBlocked = false;
  #isRunning = false;

  /** @param send - must move each call out of the state `sent`, and must never reject */
  constructor(
    clock: Clock,
    send: (calls: readonly Call[]) => Promise<void>,
    partitionOf: (record: NewRecord) => number,
  ) {
    this.#clock = clock;
    this.#send = send;
    this.#partitionOf = partitionOf;
  }

  add(call: Call): void {
    this.#waiting.push(call);
    if (!this.#isRunning) void this.#run();
  }

  setState(call: Call, state: QueuedAppend['state']): void {
    call.state = state;
    if (this.#parkedCalls.has(call)) this.requeue();
  }

  /** Moves `calls` and the parked calls to the front of the queue, so that the next request reconsiders them. */
  requeue(calls: readonly Call[] = []): void {
    this.#waiting = [...calls, ...this.#parkedCalls, ...this.#waiting];
    this.#parkedCalls.clear();
    this.#blockedPartitions.clear();
    this.#isAllBlocked = false;
    if (!this.#isRunning) void this.#run();
  }

  async #run(): Promise<void> {
    const clock = this.#clock;
    this.#isRunning = true;
    while (this.#waiting.length > 0) {
      await new Promise<void>((resolve) => soon(clock, resolve));
      const calls = this.#takeBatch();
      if (calls.length === 0) continue;
      await waitAtMost({ clock, timeoutMs: SLOW_MS, letsProcessExit: true }, this.#send(calls));
      if (calls.some(({ state }) => state !== 'done')) this.requeue(calls);
    }
    this.#isRunning = false;
  }

  /** Dequeues the calls for the next request. The first call is exempt from the weight limit. */
  #takeBatch(): Call[] {
    const calls: Call[] = [];
    let weight = 0;
    let scanned = 0;
    for (const call of this.#waiting) {
      if (call.state !== 'done' && !this.#parkIfBlocked(call)) {
        weight += call.weight;
        if (weight > MAX_RECORDS && calls.length > 0) break;
        call.state = 'sent';
        calls.push(call);
      }
      scanned++;
    }
    this.#waiting.splice(0, scanned);
    return calls;
  }

  #parkIfBlocked(call: Call): boolean {
    const { state, records } = call;
    const blocked = this.#blockedPartitions;
    if (state === 'ready' && blocked.size === 0) return false;
    const partitions = state === 'held' ? [] : records.map(this.#partitionOf);
    const isBlocked = this.#isAllBlocked || partitions.some((partition) => blocked.has(partition));
    if (state === 'ready' && !isBlocked) return false;
    for (const partition of partitions) blocked.add(partition);
    this.#isAllBlocked ||= state !== 'held' && !call.blocksOwnPartitions;
    this.#parkedCalls.add(call);
    return true;
  }
}
