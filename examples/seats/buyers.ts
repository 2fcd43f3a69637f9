import { EventEmitter, once } from 'node:events';
import type { Calls } from 'quorate/state';
import { Crowd } from '../helpers/crowd.js';
import type { booking } from './booking.js';

/** A purchase that the cluster has acknowledged. */
export interface Sale {
  readonly seat: string;
  readonly user: string;
}

interface Order extends Sale {
  readonly person: number;
}

/** The calls of one part of the story. */
export interface Tally {
  calls: number;
  sold: number;
  /** Refused by the rule of release 2. */
  tooMany: number;
  /** Calls that ended with neither a result nor a refusal of the booking. */
  errors: number;
  longestWaitMs: number;
}

/** How long buyers hold a seat, in milliseconds. */
const HOLD_MS = 3000;

/** How many seats each user asks for: more than release 2 allows. */
const ORDERS_PER_USER = 6;

const REFUSALS: readonly unknown[] = ['taken', 'not-held', 'too-many'];

const newTally = (): Tally => ({ calls: 0, sold: 0, tooMany: 0, errors: 0, longestWaitMs: 0 });

/** People who compete for seats. They buy most seats that they hold, and let the other holds expire. No call is repeated here. */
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

  /** Resolves after so many further calls have ended. */
  async makeCalls(count: number): Promise<void> {
    for (let left = count; left > 0; left--) await once(this.#events, 'call');
  }

  /** The calls that ended since the last time. */
  take(): Tally {
    const tally = this.#tally;
    this.#tally = newTally();
    return tally;
  }

  /** Resolves when the last call has ended. */
  stop(): Promise<void> {
    return this.#crowd.stop();
  }

  /** A new seat, or in one order of four a seat that another buyer has asked for. */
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
