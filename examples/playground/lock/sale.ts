import { VirtualClock } from 'quorate/testing';
import { Fence, memoryStore, Mutex, type CoordinationStore, type Grant } from 'quorate/coordination';
import { pause } from 'quorate/core';
import { clientOf } from './client.ts';
import { PausingClock } from './pausing-clock.ts';

/** How long an unresponsive owner keeps the lock. */
export const TTL_MS = 2000;
/** How long a sale takes, and the pause after it. */
const SALE_MS = 1200;
const REST_MS = 400;
/** How many tickets there are when a sale begins. */
const TICKETS = 50;
/** The length of history kept for the timeline. */
export const HISTORY_MS = 15_000;

/** A period in which a seller was paused, or believed that it held the lock. `until` is `null` while it lasts. */
export interface Span {
  readonly seller: string;
  readonly type: 'lock' | 'pause';
  readonly from: number;
  until: number | null;
}

/** A write of the number of tickets that are left. */
export interface Write {
  readonly seller: string;
  readonly at: number;
  /** The value written; `null` if the write was rejected. */
  readonly left: number | null;
  /** Whether the write overwrote another seller's sale. */
  readonly overwrote: boolean;
  readonly token: bigint;
}

/** Sellers who share a ticket count, guarded by a `Mutex` from `quorate/coordination`. */
export class Sale {
  readonly spans: Span[] = [];
  readonly writes: Write[] = [];
  /** Whether fencing tokens are checked. */
  fenced: boolean;
  /** The stored ticket count. */
  left = TICKETS;
  #sold = 0;
  readonly #clock = new VirtualClock();
  readonly #clocks = new Map<string, PausingClock>();
  #fence = new Fence();
  #running: Promise<void> = Promise.resolve();

  private constructor(fenced: boolean) {
    this.fenced = fenced;
  }

  /** Opens a store and starts the sellers. */
  static open(sellers: readonly string[], fenced: boolean): Sale {
    const sale = new Sale(fenced);
    const server = memoryStore({ clock: sale.#clock });
    for (const seller of sellers) {
      const clock = new PausingClock(sale.#clock);
      sale.#clocks.set(seller, clock);
      void sale.#sell(seller, clientOf(server, clock));
    }
    return sale;
  }

  /** The correct ticket count, had no update been lost. */
  get shouldBeLeft(): number {
    return TICKETS - this.#sold;
  }

  get now(): number {
    return this.#clock.now();
  }

  isPaused(seller: string): boolean {
    return this.#clocks.get(seller)?.isPaused === true;
  }

  /** Pauses or resumes a seller. */
  togglePause(seller: string): void {
    const clock = this.#clocks.get(seller);
    if (clock === undefined) return;
    if (clock.isPaused) {
      this.#endSpan(seller, 'pause');
      clock.resume();
    } else {
      this.spans.push({ seller, type: 'pause', from: this.now, until: null });
      clock.pause();
    }
  }

  /** Advances simulated time, after earlier calls have finished. */
  run(ms: number): Promise<void> {
    this.#running = this.#running.then(() => this.#clock.run(ms));
    const oldest = this.now - HISTORY_MS;
    while (this.spans[0] !== undefined && (this.spans[0].until ?? Infinity) < oldest) this.spans.shift();
    while (this.writes[0] !== undefined && this.writes[0].at < oldest) this.writes.shift();
    return this.#running;
  }

  async #sell(seller: string, store: CoordinationStore): Promise<void> {
    const mutex = new Mutex(store, 'tickets', { ttlMs: TTL_MS });
    for (;;) {
      const grant = await mutex.lock();
      this.spans.push({ seller, type: 'lock', from: this.now, until: null });
      this.#accepts(grant); // reads present the token too, which fences off all earlier owners
      const { left } = this;
      const sold = this.#sold;
      await pause(store.clock, SALE_MS);
      this.#write(seller, grant, left - 1, sold !== this.#sold);
      this.#endSpan(seller, 'lock');
      await grant.release().catch(() => {}); // the lock may have expired
      await pause(store.clock, REST_MS);
    }
  }

  /** Handles a write as the ticket server would. */
  #write(seller: string, grant: Grant, left: number, overwrote: boolean): void {
    const write = { seller, at: this.now, token: grant.token };
    if (!this.#accepts(grant)) return void this.writes.push({ ...write, left: null, overwrote: false });
    this.left = left;
    this.#sold++;
    this.writes.push({ ...write, left, overwrote });
  }

  /** Whether the ticket server accepts this grant's token. */
  #accepts(grant: Grant): boolean {
    try {
      if (this.fenced) this.#fence.check(grant);
      return true;
    } catch {
      return false;
    }
  }

  #endSpan(seller: string, type: Span['type']): void {
    const span = this.spans.findLast((one) => one.seller === seller && one.type === type);
    if (span !== undefined) span.until = this.now;
  }
}
