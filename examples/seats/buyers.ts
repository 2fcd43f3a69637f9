import { EventEmitter, once } from 'node:events';
import type { Calls } from 'quorate/state';
import { Crowd } from '../helpers/crowd.ts';
import type { booking } from './booking.ts';

/** A purchase that the cluster has acknowledged. */
export interface Sale {
  readonly seat: string;
  readonly user: string;
}

interface Order extends Sale {
  readonly person: number;
}

/** Call statistics for one phase of the example. */
export interface Tally {
  calls: number;
  sold: number;
  /** Calls rejected by release 2's limit of two seats per user. */
  tooMany: number;
  /** Calls that failed for a reason other than a booking rule. */
  errors: number;
  longestWaitMs: number;
}

/** How long buyers hold a seat, in milliseconds. */
const HOLD_MS = 3000;

/** How many seats each user asks for: more than release 2 allows. */
const ORDERS_PER_USER = 6;

const REFUSALS: readonly unknown[] = ['taken', 'not-held', 'too-many'];

const newTally = (): Tally => ({ calls: 0, sold: 0, tooMany: 0, errors: 0, longestWaitMs: 0 });

/**
 * People who compete for seats. They buy most seats that they hold, and let the other holds expire. This class does not
 * retry calls.
 */
export class Buyers {
  readonly sales: Sale[] = [];
  readonly #crowd: Crowd<Order, void>;
  readonly #events = new EventEmitter();
  #tally = newTally();
  #orders = 0;

  /** @param clients - one for each buyer */
  constructor(clients: readonly Calls<typeof booking>[]) {
    this.#crowd = new Crowd<Order, void>({
      people: clients.length,
      next: (person, count) => ({
        person,
        seat: this.#nextSeat(),
        user: `buyer-${person}-${Math.floor(count / ORDERS_PER_USER)}`,
      }),
      ask: ({ person, seat, user }) => this.#order(clients[person]!, seat, user),
    });
  }

  /** Resolves after `count` more calls have completed. */
  async makeCalls(count: number): Promise<void> {
    for (let left = count; left > 0; left--) await once(this.#events, 'call');
  }

  /** Returns the current statistics and resets them. */
  take(): Tally {
    const tally = this.#tally;
    this.#tally = newTally();
    return tally;
  }

  /** Stops the buyers, and resolves when their last call has completed. */
  stop(): Promise<void> {
    return this.#crowd.stop();
  }

  /** Usually picks a new seat. One order in four picks a seat that was requested before. */
  #nextSeat(): string {
    const newest = ++this.#orders;
    return `seat-${Math.random() < 0.25 ? Math.floor(Math.random() * newest) : newest}`;
  }

  async #order(client: Calls<typeof booking>, seat: string, user: string): Promise<void> {
    if (!(await this.#succeeds(client.hold(seat, user, HOLD_MS))) || Math.random() < 0.2) return;
    if (!(await this.#succeeds(client.buy(seat, user)))) return;
    this.sales.push({ seat, user });
    this.#tally.sold++;
  }

  async #succeeds(call: Promise<unknown>): Promise<boolean> {
    const start = performance.now();
    try {
      await call;
      return true;
    } catch (error) {
      const { code, message } = error as Error & { readonly code?: string };
      if (code === 'too-many') this.#tally.tooMany++;
      if (!REFUSALS.includes(code)) {
        this.#tally.errors++;
        if (code !== 'closed') process.stderr.write(`a call failed: ${message}\n`);
      }
      return false;
    } finally {
      this.#tally.calls++;
      this.#tally.longestWaitMs = Math.max(this.#tally.longestWaitMs, Math.round(performance.now() - start));
      this.#events.emit('call');
    }
  }
}
