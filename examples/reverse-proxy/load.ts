import { FixedRate } from '../helpers/fixed-rate.ts';

/** Sends requests at a fixed rate, and counts the outcomes. */
export class Load {
  /** The number of responses per server. */
  readonly answers = new Map<string, number>();
  readonly failures: string[] = [];
  readonly #url: string;
  readonly #load: FixedRate;

  constructor(url: string, rate: number) {
    this.#url = url;
    this.#load = new FixedRate(rate, () =>
      this.#request().catch((error: unknown) => void this.failures.push(String(error))),
    );
  }

  get requests(): number {
    return [...this.answers.values()].reduce((a, b) => a + b, this.failures.length);
  }

  /** Stops sending, and waits for the requests in flight. */
  stop(): Promise<void> {
    return this.#load.stop();
  }

  async #request(): Promise<void> {
    const response = await fetch(this.#url);
    const text = await response.text();
    if (!response.ok) throw new Error(`status ${response.status}`);
    this.answers.set(text, (this.answers.get(text) ?? 0) + 1);
  }
}
