import type { Clock } from '../../../base/core/clock.js';
import { OverloadedError } from '../../../base/core/errors.js';
import type { Report } from '../../../base/core/report.js';
import { deferred, doubled, soon, waitAtMost, type Deferred } from '../../../base/waiting/index.js';
import { RefusedError } from '../policy.js';
import { debtAfter, passing, type Charge, type LimitStore } from './limit-store.js';

/** What the store says of one call. */
export interface Answer {
  readonly allowed: boolean;
  /** Of its key, with the call if that is allowed. */
  readonly debt: number;
}

interface Settings {
  readonly store: LimitStore;
  readonly capacity: number;
  readonly timeoutMs: number;
  readonly retryMs: number;
  readonly clock: Clock;
  readonly report: Report;
}

interface WaitingCharge extends Charge {
  times: number;
  /** The debt before it; undefined if the store is away. */
  readonly debt: Deferred<number | undefined>;
}

const MAX_WAITING_KEYS = 10_000;
const MAX_RETRY_MS = 300_000;

/** Joins the calls of one turn into one request to a store, and knows whether the store is away. */
export class JoinedRequests {
  readonly #settings: Settings;
  /** What is not sent yet, by key and cost. */
  readonly #waiting = new Map<string, Map<number, WaitingCharge>>();
  #isDue = false;
  /** Requests that are awaited, and those that were given up and have not ended. */
  #open = 0;
  #hanging = 0;
  /** When the last request failed, or began while the store was away. */
  #triedAt = 0;
  isAway = false;
  lastError: unknown;

  constructor(settings: Settings) {
    this.#settings = settings;
  }

  /** Charges a key for a call. Resolves with undefined while the store is away. @throws OverloadedError */
  async ask(key: string, cost: number): Promise<Answer | undefined> {
    const { clock, capacity } = this.#settings;
    if (this.isAway && clock.now() < this.#triedAt + this.#retryMs()) return undefined;
    const charge = this.#chargeOf(key, cost);
    const upToThis = { key, cost, times: ++charge.times };
    const debt = await charge.debt.promise;
    if (debt === undefined) return undefined;
    return { allowed: passing(debt, upToThis, capacity) === upToThis.times, debt: debtAfter(debt, upToThis, capacity) };
  }

  /** Requests that hang, as behind a lock, must not use up a pool: each doubles the pause. */
  #retryMs(): number {
    const { store, retryMs } = this.#settings;
    return store.isPooled && this.#hanging > 1 ? doubled(retryMs, this.#hanging - 1, MAX_RETRY_MS) : retryMs;
  }

  #chargeOf(key: string, cost: number): WaitingCharge {
    let charges = this.#waiting.get(key);
    if (charges === undefined) {
      if (this.#waiting.size >= MAX_WAITING_KEYS) this.#send();
      if (this.#waiting.size >= MAX_WAITING_KEYS) throw new OverloadedError('the rate limiter', MAX_WAITING_KEYS);
      this.#waiting.set(key, (charges = new Map<number, WaitingCharge>()));
    }
    let charge = charges.get(cost);
    if (charge === undefined) charges.set(cost, (charge = { key, cost, times: 0, debt: deferred() }));
    this.#sendSoon();
    return charge;
  }

  #sendSoon(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    soon(this.#settings.clock, () => {
      this.#isDue = false;
      this.#send();
    });
  }

  #send(): void {
    const { store } = this.#settings;
    while (this.#waiting.size > 0 && !(store.isPooled && this.#open > 0)) void this.#request(this.#takeBatch());
  }

  /** The oldest charge of each of the oldest keys. A key with more goes to the end, so that it holds up no other. */
  #takeBatch(): WaitingCharge[] {
    const batch: WaitingCharge[] = [];
    const size = Math.min(this.#waiting.size, this.#settings.store.batchSize);
    for (const [key, charges] of this.#waiting) {
      const charge = charges.values().next().value!;
      charges.delete(charge.cost);
      this.#waiting.delete(key);
      if (charges.size > 0) this.#waiting.set(key, charges);
      if (batch.push(charge) === size) break;
    }
    return batch;
  }

  async #request(batch: readonly WaitingCharge[]): Promise<void> {
    const isProbe = this.isAway;
    if (isProbe) this.#triedAt = this.#settings.clock.now(); // later calls do not wait for it
    this.#open++;
    try {
      const debts = await this.#inTime(batch);
      if (isProbe) this.isAway = false;
      for (const [at, { debt }] of batch.entries()) debt.resolve(debts[at]);
    } catch (error) {
      this.#fail(batch, error);
    }
    this.#open--;
    if (this.#waiting.size > 0) this.#sendSoon();
  }

  async #inTime(batch: readonly Charge[]): Promise<readonly number[]> {
    const { store, capacity, clock, timeoutMs } = this.#settings;
    const asked = store.charge(batch, capacity);
    const debts = await waitAtMost({ clock, timeoutMs, letsProcessEnd: true }, asked); // the callers hold the process
    if (debts !== undefined) return debts;
    this.#hanging++;
    const end = (): void => void this.#hanging--;
    asked.then(end, end);
    throw new RefusedError('limit-unavailable', `${store.name} had no answer within ${timeoutMs} ms`);
  }

  #fail(batch: readonly WaitingCharge[], error: unknown): void {
    const wasAway = this.isAway;
    this.isAway = true;
    this.lastError = error;
    this.#triedAt = this.#settings.clock.now();
    for (const charges of [batch, ...this.#waiting.values()])
      for (const { debt } of charges.values()) debt.resolve(undefined);
    this.#waiting.clear();
    if (!wasAway) this.#settings.report(error);
  }
}
