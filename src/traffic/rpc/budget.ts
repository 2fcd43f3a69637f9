import type { Cancel, Clock } from '../../base/core/clock.js';
import { onDeadline } from '../../base/waiting/index.js';

/** The size of a server's budget for each direction. */
export const BUDGET_BYTES = 256 << 20;

/** Messages up to this size are not counted: the limit on open calls bounds their memory. */
export const SMALL_BYTES = 64 << 10;

/** The fraction that one connection may use of the capacity left by the other connections. */
const SHARE = 3 / 4;

/** Responses that are already encoded may use this multiple of the budget, since waiting would free no memory. */
const OVERDRAFT = 4;

/** A message has stalled if less than `PROGRESS_BYTES` of it moved in this time. Readers may pause between items. */
const STALL_SECONDS = { receiving: 5, sending: 60, overdrawn: 5 };
const PROGRESS_BYTES = 16 << 10;

/**
 * After a backlog, one waiting handler starts per finished call, plus this many per second so that long polls cannot
 * block the rest.
 */
const STARTS_PER_SECOND = 64;

/** A call, which holds one message at a time. */
export interface Holder {
  /**
   * The call's connection, or the call itself if that is unknown. In that case all its bytes count against other calls.
   */
  readonly connection: object;
  /** Called when the call's message has stalled and other calls need the memory. */
  stalled(): void;
}

/** Counts the bytes of large messages in one direction, and makes calls wait for space. See decision 46. */
export class Budget {
  readonly maxBytes: number;
  readonly #clock: Clock;
  readonly #stallSeconds: number;
  /** Each call's reservation, oldest first. */
  readonly #held = new Map<Holder, { bytes: number; movedBytes: number; idleSeconds: number }>();
  readonly #waiting = new Map<Holder, { readonly bytes: number; readonly resolve: () => void }>();
  readonly #byConnection = new WeakMap<object, number>();
  #bytes = 0;
  /** The total with each connection capped at its share, so that one connection's excess does not block the others. */
  #sharedBytes = 0;
  #cancelCheck: Cancel | undefined;

  constructor(direction: 'receiving' | 'sending', clock: Clock, maxBytes = BUDGET_BYTES) {
    this.maxBytes = maxBytes;
    this.#clock = clock;
    this.#stallSeconds = STALL_SECONDS[direction];
  }

  get waiting(): number {
    return this.#waiting.size;
  }

  heldBy(call: Holder): number {
    return this.#held.get(call)?.bytes ?? 0;
  }

  /**
   * Any free capacity admits a message of any size, so that small messages cannot starve large ones. The oldest call
   * can always proceed.
   */
  hasRoom(call: Holder): boolean {
    return this.#isWithinShare(call, this.maxBytes - this.#sharedBytes) || this.#held.keys().next().value === call;
  }

  mayOverdraw(call: Holder): boolean {
    return this.heldBy(call) > 0 || this.#isWithinShare(call, OVERDRAFT * this.maxBytes - this.#bytes);
  }

  /** Whether the call's connection alone holds a whole budget. */
  isBehind(call: Holder): boolean {
    return this.#bytes >= this.maxBytes && this.#ofConnection(call) >= this.maxBytes;
  }

  /**
   * Reserves bytes once capacity is free. A request for 0 bytes waits only until the connection's backlog clears.
   * Returns a promise only if the call must wait. `release` also ends the wait.
   */
  reserve(call: Holder, bytes: number): Promise<void> | undefined {
    if (this.#admits(call, bytes)) return void this.take(call, bytes);
    return new Promise((resolve) => this.#waiting.set(call, { bytes, resolve }));
  }

  /** Sets how many bytes the call holds. */
  take(call: Holder, bytes: number): void {
    this.#count(call, bytes - this.heldBy(call));
    this.#held.set(call, { movedBytes: 0, idleSeconds: 0, ...this.#held.get(call), bytes });
    this.#checkLater();
  }

  /** Records that a part of the call's message was received or sent. */
  moved(call: Holder, bytes: number): void {
    const held = this.#held.get(call);
    if (held === undefined) return;
    held.movedBytes += bytes;
    if (held.movedBytes >= PROGRESS_BYTES) held.movedBytes = held.idleSeconds = 0;
  }

  /** Ends the call's wait, and frees its bytes for waiting calls. */
  release(call: Holder): void {
    this.#endWait(call);
    if (!this.#held.has(call)) return;
    this.#count(call, -this.heldBy(call));
    this.#held.delete(call);
    this.#serveWaiting();
    if (this.#held.size > 0) return;
    this.#cancelCheck?.();
    this.#cancelCheck = undefined;
  }

  #admits(call: Holder, bytes: number): boolean {
    return bytes === 0 ? !this.isBehind(call) : this.hasRoom(call);
  }

  #ofConnection({ connection }: Holder): number {
    return this.#byConnection.get(connection) ?? 0;
  }

  #isWithinShare(call: Holder, freeBytes: number): boolean {
    const own = this.#ofConnection(call);
    return own < SHARE * (own + freeBytes);
  }

  #count(call: Holder, change: number): void {
    const own = this.#ofConnection(call);
    const share = call.connection === call ? Infinity : SHARE * this.maxBytes;
    this.#bytes += change;
    this.#sharedBytes += Math.min(own + change, share) - Math.min(own, share);
    this.#byConnection.set(call.connection, own + change);
  }

  #endWait(call: Holder): void {
    this.#waiting.get(call)?.resolve();
    this.#waiting.delete(call);
  }

  /** @param starts - how many handlers may start: all at once would overdraw the budget again */
  #serveWaiting(starts = 1): void {
    for (const [call, { bytes }] of this.#waiting) {
      if (!this.#admits(call, bytes) || (bytes === 0 && starts-- <= 0)) continue;
      this.take(call, bytes);
      this.#endWait(call);
    }
  }

  #isInTheWay(call: Holder, idleSeconds: number): boolean {
    if (this.#bytes > SHARE * OVERDRAFT * this.maxBytes) return idleSeconds > STALL_SECONDS.overdrawn;
    if (idleSeconds <= this.#stallSeconds) return false;
    return [...this.#waiting.keys()].some(({ connection }) => connection !== call.connection);
  }

  /**
   * Schedules the stall check. It counts ticks, not elapsed time, so that a pause of this process is not blamed on
   * clients.
   */
  #checkLater(): void {
    this.#cancelCheck ??= onDeadline(this.#clock, 1000, () => {
      this.#cancelCheck = undefined;
      this.#checkLater();
      this.#serveWaiting(STARTS_PER_SECOND);
      for (const [call, held] of [...this.#held]) {
        if (held.bytes === 0 || this.#waiting.has(call) || !this.#isInTheWay(call, ++held.idleSeconds)) continue;
        call.stalled();
        this.release(call);
      }
    });
  }
}
