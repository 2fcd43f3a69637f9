/** Sends requests at a fixed rate, and counts the outcomes. */
export class Load {
  /** The number of responses per server. */
  readonly answers = new Map<string, number>();
  readonly failures: string[] = [];
  readonly #url: string;
  readonly #inFlight = new Set<Promise<void>>();
  readonly #timer: NodeJS.Timeout;

  constructor(url: string, rate: number) {
    this.#url = url;
    let due = performance.now();
    this.#timer = setInterval(() => {
      for (; due <= performance.now(); due += 1000 / rate) this.#send();
    }, 5);
  }

  get requests(): number {
    return [...this.answers.values()].reduce((a, b) => a + b, this.failures.length);
  }

  /** Stops sending, and waits for the requests in flight. */
  async stop(): Promise<void> {
    clearInterval(this.#timer);
    await Promise.all(this.#inFlight);
  }

  #send(): void {
    const request = this.#request().catch((error: unknown) => void this.failures.push(String(error)));
    this.#inFlight.add(request);
    void request.then(() => this.#inFlight.delete(request));
  }

  async #request(): Promise<void> {
    const response = await fetch(this.#url);
    const text = await response.text();
    if (!response.ok) throw new Error(`status ${response.status}`);
    this.answers.set(text, (this.answers.get(text) ?? 0) + 1);
  }
}
