import { FixedRate } from '../helpers/fixed-rate.ts';

/** The outcomes of one second's orders. */
export interface Counts {
  paid: number;
  /** Accepted, to be paid later. */
  unpaid: number;
  /** Rejected by a rate limit. */
  limited: number;
  failed: number;
  slowestMs: number;
}

const ITEMS = ['book', 'lamp', 'chair'];

/** Sends orders at a fixed rate, and counts the outcomes. */
export class Customers {
  readonly #url: string;
  readonly #loads = new Map<string, FixedRate>();
  /** Resolves once the orders of removed customers have ended. */
  #removed: Promise<unknown> = Promise.resolve();
  /** Why orders failed. */
  readonly failures = new Set<string>();
  #counts = emptyCounts();

  constructor(url: string) {
    this.#url = url;
  }

  /** Adds a customer who places `rate` orders per second. */
  add(name: string, rate: number): void {
    this.#loads.set(name, new FixedRate(rate, () => this.#order(name)));
  }

  remove(name: string): void {
    this.#removed = Promise.all([this.#removed, this.#loads.get(name)?.stop()]);
    this.#loads.delete(name);
  }

  /** Returns the counts since the previous call. */
  take(): Counts {
    const counts = this.#counts;
    this.#counts = emptyCounts();
    return counts;
  }

  /** Stops sending, and waits for the orders in flight. */
  async stop(): Promise<void> {
    for (const name of this.#loads.keys()) this.remove(name);
    await this.#removed;
  }

  async #order(customer: string): Promise<void> {
    const start = performance.now();
    const item = ITEMS[Math.floor(Math.random() * ITEMS.length)]!;
    const result = await this.#send(customer, item).catch((error: unknown) => {
      const { cause = error } = error as Error; // `fetch` puts the real reason in `cause`
      this.failures.add(String(cause));
      return 'failed' as const;
    });
    this.#counts[result]++;
    this.#counts.slowestMs = Math.max(this.#counts.slowestMs, performance.now() - start);
  }

  async #send(customer: string, item: string): Promise<'paid' | 'unpaid' | 'limited'> {
    const response = await fetch(`${this.#url}/front/order`, {
      method: 'POST',
      redirect: 'manual',
      headers: { 'content-type': 'application/json', customer },
      body: JSON.stringify({ customer, item }),
    });
    const answer = (await response.json()) as { readonly paid: boolean; readonly message: string };
    if (response.status === 429) return 'limited';
    if (!response.ok) throw new Error(`${response.status}: ${answer.message}`);
    return answer.paid ? 'paid' : 'unpaid';
  }
}

function emptyCounts(): Counts {
  return { paid: 0, unpaid: 0, limited: 0, failed: 0, slowestMs: 0 };
}
