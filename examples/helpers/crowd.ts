import { setTimeout as sleep } from 'node:timers/promises';

/** The pause of each person between two orders, and before an order is repeated, in milliseconds. */
const PAUSE_MS = 100;

/** What a {@link Crowd} does. */
export interface CrowdOptions<Order, Answer> {
  readonly people: number;
  /** The next order of a person. */
  readonly next: (person: number, count: number) => Order;
  /** Carries out an order, once however often it is called. */
  readonly ask: (order: Order) => Promise<Answer>;
}

/** People who each give one order after another. They repeat an order until it has an answer, and keep both. */
export class Crowd<Order, Answer> {
  readonly #options: CrowdOptions<Order, Answer>;
  readonly #answered: { readonly order: Order; readonly answer: Answer }[] = [];
  readonly #work: readonly Promise<void>[];
  #taken = 0;
  #isOver = false;

  constructor(options: CrowdOptions<Order, Answer>) {
    this.#options = options;
    this.#work = Array.from({ length: options.people }, (_, person) => this.#act(person));
  }

  /** All orders that have an answer. */
  get answered(): readonly { readonly order: Order; readonly answer: Answer }[] {
    return this.#answered;
  }

  /** The answers since the last call. */
  take(): readonly Answer[] {
    const answers = this.#answered.slice(this.#taken).map(({ answer }) => answer);
    this.#taken = this.#answered.length;
    return answers;
  }

  /** Resolves once each of them has the answer to the last order. */
  async stop(): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#work);
  }

  async #act(person: number): Promise<void> {
    for (let count = 1; !this.#isOver; count++) {
      const order = this.#options.next(person, count);
      this.#answered.push({ order, answer: await this.#answerTo(order) });
      await sleep(PAUSE_MS);
    }
  }

  async #answerTo(order: Order): Promise<Answer> {
    for (;;) {
      try {
        return await this.#options.ask(order);
      } catch {
        await sleep(PAUSE_MS); // the service is away
      }
    }
  }
}
