/**
 * Batches the requests of a shared rate limiter to its store (Redis or SQL). To "charge" a key is to count calls
 * against it, and a key's "debt" is the time until its full limit is available again. A "pooled" store uses connections
 * from the user's pool, so it gets only one request at a time.
 */
import { RefusedError } from '../../../core/calls/policy.ts';
import type { Clock } from '../../../core/clock.ts';
import { OverloadedError } from '../../../core/errors.ts';
import type { Report } from '../../../core/report.ts';
import {
  Deadlines,
  exponentialMs,
  holdProcess,
  holdProcessUntil,
  longLivedController,
  soon,
  unlessAborted,
} from '../../../core/waiting/index.ts';
import { DEBT_CEILING, debtAfter, allowedCalls, type Charge, type LimitStore } from './limit-store.ts';

/** The store's decision on one call. */
export interface LimitDecision {
  readonly allowed: boolean;
  /** The key's debt (the time until its full limit is back), including this call if it is allowed. */
  readonly debt: number;
}

interface BatcherSettings {
  readonly store: LimitStore;
  readonly capacity: number;
  readonly timeoutMs: number;
  readonly retryMs: number;
  readonly clock: Clock;
  readonly report: Report;
}

interface WaitingCharge extends Charge {
  cost: number;
  times: number;
  /** Resolves to the key's debt before this charge; undefined if the store is unavailable. */
  readonly debt: PromiseWithResolvers<number | undefined>;
}

type Batch = readonly WaitingCharge[];

const MAX_WAITING_CHARGES = 10_000;
const MAX_RETRY_MS = 300_000;
/** Takes the place of the cost in the queue, for the sum of a key's forced charges. */
const FORCED = Infinity;

/**
 * Batches the calls of one event loop turn into one store request, and tracks whether the store is unavailable. A
 * charge is `times` calls of one key, each with the same cost.
 */
export class ChargeBatcher {
  readonly #settings: BatcherSettings;
  /** The unsent charges, by key and cost. */
  readonly #waiting = new Map<string, Map<number, WaitingCharge>>();
  #waitingCharges = 0;
  #isSendScheduled = false;
  /**
   * Whether the last request carried a single call while no other request was in flight, which indicates light load.
   */
  #lastRequestWasSingle = false;
  /** The requests in flight. Timed-out requests to a pooled store move to `#timedOut` until they finish. */
  readonly #inFlight = new Set<Batch>();
  readonly #timedOut = new Set<Batch>();
  readonly #deadlines: Deadlines<Batch>;
  /**
   * Aborts a request that has timed out, and is then replaced. A single controller is enough, because a pooled store
   * has only one request in flight at a time.
   */
  #abortController = longLivedController();
  /** When the last request failed, or the last probe of an unavailable store began. */
  #triedAt = 0;
  /** Whether the store is unavailable. */
  isStoreUnavailable = false;
  lastError: unknown;

  constructor(settings: BatcherSettings) {
    const { store, clock, timeoutMs } = settings;
    this.#settings = settings;
    this.#deadlines = new Deadlines({
      clock,
      count: () => this.#inFlight.size,
      isOpen: (batch) => this.#inFlight.has(batch),
      expire: (batch) => {
        if (store.isPooled) this.#timedOut.add(batch);
        this.#fail(batch, new RefusedError('limit-unavailable', `${store.name} had no answer within ${timeoutMs} ms`));
        this.#abortController.abort(this.lastError);
        this.#abortController = longLivedController();
      },
    });
  }

  /**
   * Charges a key for a call. Resolves with undefined while the store is unavailable.
   *
   * @throws OverloadedError; the reason of the signal
   */
  async charge(key: string, cost: number, signal?: AbortSignal): Promise<LimitDecision | undefined> {
    const { clock, capacity } = this.#settings;
    if (this.#skipsStore()) return undefined;
    const charge = this.#chargeOf(key, cost);
    const cumulativeCharge = { key, cost, times: ++charge.times };
    const release = holdProcess(clock);
    try {
      const debt = await unlessAborted(charge.debt.promise, signal);
      if (debt === undefined) return undefined;
      return {
        allowed: allowedCalls(debt, cumulativeCharge, capacity) === cumulativeCharge.times,
        debt: debtAfter(debt, cumulativeCharge, capacity),
      };
    } finally {
      release();
    }
  }

  /**
   * Adds a cost to a key's debt, even beyond the capacity. Resolves with false while the store is unavailable.
   *
   * @throws OverloadedError
   */
  async force(key: string, cost: number): Promise<boolean> {
    if (this.#skipsStore()) return false;
    const charge = this.#chargeOf(key, FORCED);
    const sum = charge.times === 0 ? cost : cost - charge.cost;
    charge.cost = -Math.min(sum, DEBT_CEILING);
    charge.times = -1;
    return (await holdProcessUntil(this.#settings.clock, charge.debt.promise)) !== undefined;
  }

  #skipsStore(): boolean {
    return this.isStoreUnavailable && this.#settings.clock.now() < this.#triedAt + this.#retryMs();
  }

  /**
   * How long to wait before probing an unavailable store. The delay doubles with each timed-out request that still
   * holds a connection, so that probes do not exhaust the pool.
   */
  #retryMs(): number {
    const { retryMs } = this.#settings;
    return Math.max(retryMs, exponentialMs(retryMs, this.#timedOut.size - 1, MAX_RETRY_MS));
  }

  #chargeOf(key: string, cost: number): WaitingCharge {
    let charge = this.#waiting.get(key)?.get(cost);
    if (charge !== undefined) return charge;
    if (this.#waitingCharges >= MAX_WAITING_CHARGES) this.#send();
    if (this.#waitingCharges >= MAX_WAITING_CHARGES) throw new OverloadedError('the rate limiter', MAX_WAITING_CHARGES);
    charge = { key, cost, times: 0, debt: Promise.withResolvers() };
    this.#waiting.getOrInsertComputed(key, () => new Map()).set(cost, charge);
    this.#waitingCharges++;
    this.#sendSoon();
    return charge;
  }

  #sendSoon(): void {
    if (this.#isSendScheduled) return;
    this.#isSendScheduled = true;
    const { clock, store } = this.#settings;
    const send = (): void => {
      this.#isSendScheduled = false;
      this.#send();
    };
    // Under light load, send without waiting for the end of the turn. A pooled store always waits, because it allows
    // one request at a time, and an early request would delay the other calls of this turn.
    if (this.#lastRequestWasSingle && this.#inFlight.size === 0 && !store.isPooled) void Promise.resolve().then(send);
    else soon(clock, send);
  }

  #send(): void {
    const { store } = this.#settings;
    while (this.#waiting.size > 0 && !(store.isPooled && this.#inFlight.size > 0))
      void this.#request(this.#takeBatch());
  }

  /** Takes each key's oldest charge in round-robin order, so that a busy key does not delay other keys. */
  #takeBatch(): Batch {
    const batch: WaitingCharge[] = [];
    for (const [key, charges] of this.#waiting) {
      const [cost, charge] = charges.entries().next().value!;
      charges.delete(cost);
      this.#waiting.delete(key);
      if (charges.size > 0) this.#waiting.set(key, charges);
      if (batch.push(charge) === this.#settings.store.batchSize) break;
    }
    this.#waitingCharges -= batch.length;
    return batch;
  }

  async #request(batch: Batch): Promise<void> {
    const { store, capacity, clock, timeoutMs } = this.#settings;
    const [isProbe, now] = [this.isStoreUnavailable, clock.now()];
    if (isProbe) this.#triedAt = now; // restart the backoff, so that later calls skip the store during this probe
    this.#lastRequestWasSingle = this.#inFlight.size === 0 && batch.length === 1 && batch[0]!.times === 1;
    this.#inFlight.add(batch);
    this.#deadlines.add(batch, now + timeoutMs);
    try {
      const debts = await store.charge(batch, capacity, this.#abortController.signal);
      if (!this.#inFlight.delete(batch)) return;
      if (isProbe) this.isStoreUnavailable = false;
      for (const [at, { debt }] of batch.entries()) debt.resolve(debts[at]);
      if (this.#waiting.size > 0) this.#sendSoon();
    } catch (error) {
      this.#fail(batch, error);
    } finally {
      this.#timedOut.delete(batch);
      this.#deadlines.delete(batch);
    }
  }

  /** Marks the store as unavailable, and settles this request's calls and all queued calls. */
  #fail(batch: Batch, error: unknown): void {
    if (!this.#inFlight.delete(batch)) return;
    const wasUnavailable = this.isStoreUnavailable;
    this.isStoreUnavailable = true;
    this.lastError = error;
    this.#triedAt = this.#settings.clock.now();
    for (const charges of [batch, ...this.#waiting.values()])
      for (const { debt } of charges.values()) debt.resolve(undefined);
    this.#waiting.clear();
    this.#waitingCharges = 0;
    if (!wasUnavailable) this.#settings.report(error);
  }
}
