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
  readonly #web: string;
  readonly #timers = new Map<string, NodeJS.Timeout>();
  readonly #open = new Set<Promise<void>>();
  /** Why orders failed. */
  readonly failures = new Set<string>();
  #counts = noCounts();

  constructor(web: string) {
    this.#web = web;
  }

  /** Adds a customer who places `rate` orders per second. */
  add(name: string, rate: number): void {
    let due = performance.now();
    const order = (): void => {
      for (; due <= performance.now(); due += 1000 / rate) this.#order(name);
    };
    this.#timers.set(name, setInterval(order, 5));
  }

  remove(name: string): void {
    clearInterval(this.#timers.get(name));
    this.#timers.delete(name);
  }

  /** Returns the counts since the previous call. */
  take(): Counts {
    const counts = this.#counts;
    this.#counts = noCounts();
    return counts;
  }

  /** Stops sending, and waits for the orders in flight. */
  async stop(): Promise<void> {
    for (const name of this.#timers.keys()) this.remove(name);
    await Promise.all(this.#open);
  }

  #order(customer: string): void {
    const start = performance.now();
    const item = ITEMS[Math.floor(Math.random() * ITEMS.length)]!;
    const order = this.#send(customer, item)
      .catch((error: unknown) => {
        const { cause = error } = error as Error; // `fetch` puts the real reason in `cause`
        this.failures.add(String(cause));
        return 'failed' as const;
      })
      .then((result) => {
        this.#counts[result]++;
        this.#counts.slowestMs = Math.max(this.#counts.slowestMs, performance.now() - start);
        this.#open.delete(order);
      });
    this.#open.add(order);
  }

  async #send(customer: string, item: string): Promise<'paid' | 'unpaid' | 'limited'> {
    const response = await fetch(`${this.#web}/front/order`, {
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

function noCounts(): Counts {
  return { paid: 0, unpaid: 0, limited: 0, failed: 0, slowestMs: 0 };
}
