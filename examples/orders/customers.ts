import { Crowd } from '../helpers/crowd.ts';
import type { Books, Shop } from './contracts.ts';
import type { OrderCommand } from './order.ts';

interface Purchase {
  readonly order: string;
  readonly customer: string;
  readonly cents: number;
  readonly count: number;
}

/**
 * Simulated customers who track their own purchases. They retry with the same command ids until they get a response.
 */
export class Customers {
  /** Read-your-writes checks after a payment: the total, and those that did not see the payment. */
  readonly looks = { all: 0, wrong: 0 };
  readonly #anyShop: () => Shop;
  readonly #crowd: Crowd<Purchase, { readonly isPaid: boolean }>;

  constructor(anyShop: () => Shop) {
    this.#anyShop = anyShop;
    const next = (person: number, count: number): Purchase => {
      const cents = 100 + Math.floor(Math.random() * 9900);
      return { order: `order-${person}-${count}`, customer: `customer-${person}`, cents, count };
    };
    this.#crowd = new Crowd({ people: 12, next, ask: (purchase) => this.#buy(purchase) });
  }

  get orders(): number {
    return this.#crowd.answered.length;
  }

  stop(): Promise<void> {
    return this.#crowd.stop();
  }

  /** Sums the paid purchases of one customer, or of all customers. */
  paid(customer?: string): { readonly cents: number; readonly orders: number } {
    const paid = this.#crowd.answered.filter(
      ({ order, answer }) => answer.isPaid && order.customer === (customer ?? order.customer),
    );
    return { cents: paid.reduce((sum, { order }) => sum + order.cents, 0), orders: paid.length };
  }

  /** Counts the customers whose totals in the projection are wrong. */
  wrongIn({ totals }: Books): number {
    const all = new Set([...totals, ...this.#crowd.answered.map(({ order }) => order)].map(({ customer }) => customer));
    return [...all].filter((customer) => {
      const { cents = 0, orders = 0 } = totals.find((row) => row.customer === customer) ?? {};
      return cents !== this.paid(customer).cents || orders !== this.paid(customer).orders;
    }).length;
  }

  async #buy({ order, customer, cents, count }: Purchase): Promise<{ readonly isPaid: boolean }> {
    const send = (command: OrderCommand): Promise<string | null> =>
      this.#anyShop().execute({ order, command, id: command.type });
    await send({ type: 'place', customer, cents });
    // Sometimes a cancellation races with the payment, usually in another process. Only one of them may succeed.
    const [position] = await Promise.all([send({ type: 'pay' }), count % 4 === 0 && send({ type: 'cancel' })]);
    if (position !== null && Math.random() < 0.1) {
      const isSeen = await this.#anyShop().isPaid({ order, position });
      this.looks.all++;
      if (!isSeen) this.looks.wrong++;
    }
    return { isPaid: position !== null };
  }
}
