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
  readonly #timers = new Map<string, NodeJS.Timeout>();
  readonly #inFlight = new Set<Promise<void>>();
  /** Why orders failed. */
  readonly failures = new Set<string>();
  #counts = emptyCounts();

  constructor(url: string) {
    this.#url = url;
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
    this.#counts = emptyCounts();
    return counts;
  }

  /** Stops sending, and waits for the orders in flight. */
  async stop(): Promise<void> {
    for (const name of this.#timers.keys()) this.remove(name);
    await Promise.all(this.#inFlight);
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
        this.#inFlight.delete(order);
      });
    this.#inFlight.add(order);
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
