import { setTimeout as sleep } from 'node:timers/promises';
import type { Print } from '../helpers/faults.ts';
import type { Processes } from '../helpers/processes.ts';
import { shop, type Shop } from './contracts.ts';

/** How long a step may take before the example gives up, in milliseconds. */
const TIMEOUT_MS = 60_000;

/** Supervises the shop's processes, restarting any that exits for whatever reason. */
export class Shops implements Disposable {
  readonly #processes: Processes;
  readonly #print: Print;
  readonly #clients: readonly Shop[];
  /** The latest start of each process. */
  readonly #starts = new Map<string, Promise<void>>();
  readonly #timer: NodeJS.Timeout;
  #lastError: unknown;
  #isDisposed = false;

  constructor(processes: Processes, print: Print) {
    this.#processes = processes;
    this.#print = print;
    this.#clients = processes.names.map((name) => processes.client(name, shop));
    for (const name of processes.names) this.#announce(name);
    this.#timer = setInterval(() => processes.names.forEach((name) => this.#restartIfDown(name)), 200);
  }

  any(): Shop {
    return this.#clients[Math.floor(Math.random() * this.#clients.length)]!;
  }

  all(call: (shop: Shop) => Promise<unknown>): Promise<unknown> {
    return Promise.all(this.#clients.map(call));
  }

  /** Retries a call on random processes until it succeeds. */
  insist<Result>(call: (shop: Shop) => Promise<Result>): Promise<Result> {
    const attempt = (): Promise<Result> =>
      call(this.any()).catch((error: unknown) => ((this.#lastError = error), sleep(100).then(attempt)));
    return this.within(attempt());
  }

  /** @throws if the work takes too long */
  within<Result>(work: Promise<Result>): Promise<Result> {
    const timeout = sleep(TIMEOUT_MS, undefined, { ref: false }).then(() => {
      throw new Error(`the shop has not answered for ${TIMEOUT_MS} ms; the last error: ${String(this.#lastError)}`);
    });
    return Promise.race([work, timeout]);
  }

  /** Kills a process with SIGKILL, restarts it, and lets it run briefly. */
  async kill(name: string): Promise<void> {
    this.#print({ event: 'kill', name }, `SIGKILL for ${name}.`);
    await this.#processes.kill(name);
    this.#restartIfDown(name);
    await this.#starts.get(name);
    await sleep(200 + 400 * Math.random());
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
    this.#isDisposed = true;
  }

  #restartIfDown(name: string): void {
    if (this.#isDisposed || this.#processes.pidOf(name) !== undefined) return;
    this.#starts.set(
      name,
      this.#processes.start(name).catch(() => {}),
    ); // it may be killed during startup
    this.#announce(name);
  }

  #announce(name: string): void {
    const pid = this.#processes.pidOf(name);
    this.#print({ event: 'start', name, pid }, `  ${name} runs as process ${pid}.`);
  }
}
