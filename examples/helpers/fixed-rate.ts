const TICK_MS = 5;

/** Requests that are later than this are skipped. Otherwise a machine that is too slow for the rate never catches up. */
const MAX_LATE_MS = 100;

/** An open-loop load: it sends requests on schedule, however many are in flight. */
export class FixedRate {
  readonly #inFlight = new Set<Promise<void>>();
  readonly #timer: NodeJS.Timeout;

  /**
   * @param rate - requests per second
   * @param send - sends one request, and must not reject
   */
  constructor(rate: number, send: () => Promise<void>) {
    let due = performance.now();
    this.#timer = setInterval(() => {
      const now = performance.now();
      for (due = Math.max(due, now - MAX_LATE_MS); due <= now; due += 1000 / rate) {
        const request = send().finally(() => this.#inFlight.delete(request));
        this.#inFlight.add(request);
      }
    }, TICK_MS);
  }

  /** Stops sending, and waits for the requests in flight. */
  async stop(): Promise<void> {
    clearInterval(this.#timer);
    await Promise.all(this.#inFlight);
  }
}
