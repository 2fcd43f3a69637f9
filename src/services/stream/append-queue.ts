import type { Clock } from '../../base/core/clock.js';
import { soon, waitAtMost } from '../../base/waiting/index.js';
import { MAX_RECORDS, type NewRecord } from './engine.js';

/** A call of `append` in an {@link AppendQueue}. */
export interface Queued {
  readonly records: readonly NewRecord[];
  /** How much of a request it takes, of `MAX_RECORDS`. */
  readonly weight: number;
  /** As in `Append`. */
  readonly mayBePassed?: boolean | undefined;
  /** It is `held` while it waits for a transaction that has its key. Only the queue changes the state. */
  state: 'ready' | 'sent' | 'held' | 'done';
}

/** After this time without an answer, a call that may be passed holds up only its own partitions. */
export const SLOW_MS = 1000;

/**
 * Joins calls into requests, and sends one request after another. A held call steps aside alone. The calls of a slow
 * request step aside with all later calls for their partitions. One that may not be passed holds up all later calls.
 */
export class AppendQueue<Call extends Queued> {
  readonly #clock: Clock;
  readonly #send: (calls: readonly Call[]) => Promise<void>;
  readonly #partitionOf: (record: NewRecord) => number;
  #waiting: Call[] = [];
  readonly #aside = new Set<Call>();
  /** The partitions that the calls aside block. */
  readonly #blocked = new Set<number>();
  #isAllBlocked = false;
  #isRunning = false;

  /** @param send - moves each call on from `sent`, and never rejects */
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

  move(call: Call, state: Queued['state']): void {
    call.state = state;
    if (this.#aside.has(call)) this.requeue();
  }

  /** Puts these calls and those aside back at the front, so that the next request looks at them again. */
  requeue(calls: readonly Call[] = []): void {
    this.#waiting = [...calls, ...this.#aside, ...this.#waiting];
    this.#aside.clear();
    this.#blocked.clear();
    this.#isAllBlocked = false;
    if (!this.#isRunning) void this.#run();
  }

  async #run(): Promise<void> {
    const clock = this.#clock;
    this.#isRunning = true;
    while (this.#waiting.length > 0) {
      await new Promise<void>((resolve) => soon(clock, resolve));
      const calls = this.#take();
      if (calls.length === 0) continue;
      await waitAtMost({ clock, timeoutMs: SLOW_MS, letsProcessEnd: true }, this.#send(calls));
      if (calls.some(({ state }) => state !== 'done')) this.requeue(calls);
    }
    this.#isRunning = false;
  }

  /** The calls of the next request. The first one may have any weight. */
  #take(): Call[] {
    const calls: Call[] = [];
    let weight = 0;
    let seen = 0;
    for (const call of this.#waiting) {
      if (call.state !== 'done' && !this.#stepsAside(call)) {
        weight += call.weight;
        if (weight > MAX_RECORDS && calls.length > 0) break;
        call.state = 'sent';
        calls.push(call);
      }
      seen++;
    }
    this.#waiting.splice(0, seen);
    return calls;
  }

  #stepsAside(call: Call): boolean {
    const { state, records } = call;
    const blocked = this.#blocked;
    if (state === 'ready' && blocked.size === 0) return false;
    const partitions = state === 'held' ? [] : records.map(this.#partitionOf);
    const isBlocked = this.#isAllBlocked || partitions.some((partition) => blocked.has(partition));
    if (state === 'ready' && !isBlocked) return false;
    for (const partition of partitions) blocked.add(partition);
    this.#isAllBlocked ||= state !== 'held' && call.mayBePassed !== true;
    this.#aside.add(call);
    return true;
  }
}
