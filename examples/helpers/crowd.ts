import { setTimeout as sleep } from 'node:timers/promises';

/** The delay between a user's orders, and before a retry, in milliseconds. */
const PAUSE_MS = 100;

/** The options of a {@link Crowd}. */
export interface CrowdOptions<Order, Answer> {
  readonly people: number;
  /** Creates a user's next order. */
  readonly next: (person: number, count: number) => Order;
  /** Submits an order. Must be idempotent, because failures are retried. */
  readonly ask: (order: Order) => Promise<Answer>;
}

/**
 * Simulated users who each submit one order at a time. They retry until an order is answered, and record the answer.
 */
export class Crowd<Order, Answer> {
  readonly #options: CrowdOptions<Order, Answer>;
  readonly #answered: { readonly order: Order; readonly answer: Answer }[] = [];
  readonly #userLoops: readonly Promise<void>[];
  #taken = 0;
  #isStopped = false;

  constructor(options: CrowdOptions<Order, Answer>) {
    this.#options = options;
    this.#userLoops = Array.from({ length: options.people }, (_, person) => this.#runUser(person));
  }

  /** All orders that have an answer. */
  get answered(): readonly { readonly order: Order; readonly answer: Answer }[] {
    return this.#answered;
  }

  /** Returns the answers received since the previous call. */
  take(): readonly Answer[] {
    const answers = this.#answered.slice(this.#taken).map(({ answer }) => answer);
    this.#taken = this.#answered.length;
    return answers;
  }

  /** Stops submitting orders, and resolves once all pending orders are answered. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#userLoops);
  }

  async #runUser(person: number): Promise<void> {
    for (let count = 1; !this.#isStopped; count++) {
      const order = this.#options.next(person, count);
      this.#answered.push({ order, answer: await this.#submitWithRetry(order) });
      await sleep(PAUSE_MS);
    }
  }

  async #submitWithRetry(order: Order): Promise<Answer> {
    for (;;) {
      try {
        return await this.#options.ask(order);
      } catch {
        await sleep(PAUSE_MS); // the service is unavailable
      }
    }
  }
}
