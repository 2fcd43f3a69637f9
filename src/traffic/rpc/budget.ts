import type { Cancel, Clock } from '../../base/core/clock.js';
import { onDeadline } from '../../base/waiting/index.js';

/** Messages up to this size need no room in a budget: the limit on open calls bounds their memory. */
export const SMALL_BYTES = 64 << 10;

/** A message has stalled if less than `PROGRESS_BYTES` of it moved in `STALL_CHECKS` checks in a row. */
const PROGRESS_BYTES = 16 << 10;
const STALL_CHECKS = 5;
const CHECK_MS = 1000;

/** A connection that holds `HEAVY_SHARE` of the budget gets only `HEAVY_LIMIT` of each limit. The rest is for others. */
const HEAVY_SHARE = 1 / 16;
const HEAVY_LIMIT = 3 / 4;

/** Messages that cannot wait may fill this many budgets. */
const OVERDRAFT = 4;

/** The length of a long queue. */
const MANY_WAITING = 2048;

/** A call, which holds room for one message at a time. */
export interface Holder {
  readonly connection: object;
  /** Its message has stalled, and others need its room. */
  stalled(): void;
}

interface Held {
  readonly bytes: number;
  movedBytes: number;
  idleChecks: number;
}

/**
 * The memory for large messages in one direction. Calls wait for room. While room is short, calls whose message has
 * stalled lose theirs.
 */
export class Budget {
  readonly #maxBytes: number;
  readonly #clock: Clock;
  readonly #held = new Map<Holder, Held>();
  readonly #waiting = new Map<Holder, { readonly bytes: number; readonly resolve: () => void }>();
  readonly #byConnection = new WeakMap<object, number>();
  #bytes = 0;
  #servesNewest = false;
  #cancelCheck: Cancel | undefined;

  constructor(maxBytes: number, clock: Clock) {
    this.#maxBytes = maxBytes;
    this.#clock = clock;
  }

  /** Whether the connection of a call holds more than its share. */
  isHeavy({ connection }: Holder): boolean {
    return (this.#byConnection.get(connection) ?? 0) >= this.#maxBytes * HEAVY_SHARE;
  }

  /**
   * Any room is enough for a message of any size, so that smaller ones cannot starve it. The last part is for
   * connections that hold nothing, so that one that keeps up does not wait for a crowd that is behind.
   */
  hasRoom({ connection }: Holder): boolean {
    return this.#bytes < this.#maxBytes * (this.#byConnection.get(connection) ? HEAVY_LIMIT : 1);
  }

  mayOverdraw(call: Holder): boolean {
    return this.#bytes - (this.#held.get(call)?.bytes ?? 0) < this.#limit(call, OVERDRAFT * this.#maxBytes);
  }

  hasLongQueue(call: Holder): boolean {
    return !this.hasRoom(call) && this.#waiting.size >= this.#limit(call, MANY_WAITING);
  }

  /** Resolves when the call has the room, or is released. */
  async reserve(call: Holder, bytes: number): Promise<void> {
    if (this.hasRoom(call)) this.take(call, bytes);
    else await new Promise<void>((resolve) => this.#waiting.set(call, { bytes, resolve }));
  }

  /** Gives up the room that the call had, and reserves another. Returns a promise only if the call must wait. */
  exchange(call: Holder, bytes: number): Promise<void> | undefined {
    this.release(call);
    return this.hasRoom(call) ? void this.take(call, bytes) : this.reserve(call, bytes);
  }

  /** Takes room at once, in place of the room that the call had. */
  take(call: Holder, bytes: number): void {
    this.#count(call, bytes);
    this.#held.set(call, { bytes, movedBytes: 0, idleChecks: 0 });
    this.#checkLater();
  }

  /** Notes that a part of the call's message was received or sent. */
  moved(call: Holder, bytes: number): void {
    const held = this.#held.get(call);
    if (held === undefined) return;
    held.movedBytes += bytes;
    if (held.movedBytes >= PROGRESS_BYTES) held.movedBytes = held.idleChecks = 0;
  }

  /** Ends the call's wait, and passes its room on. */
  release(call: Holder): void {
    this.#endWait(call);
    if (!this.#held.has(call)) return;
    this.#count(call, 0);
    this.#held.delete(call);
    this.#serveWaiting();
    if (this.#held.size > 0) return;
    this.#cancelCheck?.();
    this.#cancelCheck = undefined;
  }

  #limit(call: Holder, whole: number): number {
    return this.isHeavy(call) ? whole * HEAVY_LIMIT : whole;
  }

  #count(call: Holder, bytes: number): void {
    const change = bytes - (this.#held.get(call)?.bytes ?? 0);
    this.#bytes += change;
    this.#byConnection.set(call.connection, (this.#byConnection.get(call.connection) ?? 0) + change);
  }

  #endWait(call: Holder): void {
    this.#waiting.get(call)?.resolve();
    this.#waiting.delete(call);
  }

  /** Serves both ends of the queue in turn, so that a new call need not wait for a whole crowd of stalled ones. */
  #serveWaiting(): void {
    const calls = [...this.#waiting.keys()];
    for (const call of this.#servesNewest ? calls.reverse() : calls) {
      if (!this.hasRoom(call)) continue;
      this.take(call, this.#waiting.get(call)!.bytes);
      this.#endWait(call);
    }
    if (this.#waiting.size < calls.length) this.#servesNewest = !this.#servesNewest;
  }

  /** Counts checks and not time, so that a pause of this process is not blamed on its clients. */
  #checkLater(): void {
    this.#cancelCheck ??= onDeadline(this.#clock, CHECK_MS, () => {
      this.#cancelCheck = undefined;
      this.#checkLater();
      for (const [call, held] of [...this.#held]) {
        const isShort = this.#waiting.size > 0 || this.#bytes - held.bytes >= this.#maxBytes;
        if (++held.idleChecks <= STALL_CHECKS || !isShort) continue;
        call.stalled();
        this.release(call);
      }
    });
  }
}
