import { connectStore } from 'quorate/coordination/node';

/** The outcome of the clients' calls. */
export interface LoadReport {
  readonly calls: number;
  readonly failed: number;
  /** Acknowledged writes that the following read did not return. */
  readonly lost: number;
  readonly slowestMs: number;
}

const CLIENTS = 4;

/** Clients that each continuously write and read their own key. */
export class Load {
  readonly #members: Readonly<Record<string, string>>;
  readonly #work: Promise<void>[] = [];
  #isStopped = false;
  #calls = 0;
  #lost = 0;
  #slowestMs = 0;
  /** Why calls failed. */
  readonly errors: string[] = [];

  constructor(members: Readonly<Record<string, string>>) {
    this.#members = members;
  }

  start(): void {
    for (let client = 0; client < CLIENTS; client++) this.#work.push(this.#run(`client-${client}`));
  }

  async #run(key: string): Promise<void> {
    await using store = await connectStore({ members: this.#members });
    for (let count = 1; !this.#isStopped; count++) {
      const began = performance.now();
      try {
        await store.put(key, String(count));
        const entry = await store.get(key);
        if (entry?.text !== String(count)) this.#lost++;
      } catch (error) {
        this.errors.push(String(error));
      }
      this.#calls += 2;
      this.#slowestMs = Math.max(this.#slowestMs, performance.now() - began);
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
  }

  get report(): LoadReport {
    return {
      calls: this.#calls,
      failed: this.errors.length,
      lost: this.#lost,
      slowestMs: Math.round(this.#slowestMs),
    };
  }

  async stop(): Promise<LoadReport> {
    this.#isStopped = true;
    await Promise.all(this.#work);
    return this.report;
  }
}
