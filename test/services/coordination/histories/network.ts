import { onAbort } from '../../../../src/core/waiting/index.ts';
import type { StoreEngine } from '../../../../src/entries/coordination.ts';
import { TimeoutError } from '../../../../src/entries/core.ts';
import type { VirtualClock } from '../../../../src/entries/testing.ts';
import type { SimulatedProcess } from '../simulated-process.ts';

/** How long a process waits for an answer. */
const TIMEOUT_MS = 300;

/** The probabilities that a message is lost or delayed. */
export interface FaultRates {
  readonly lost: number;
  /** Late messages may arrive long after the sender has timed out. */
  readonly late: number;
}

/** The simulated network of one process. Requests and responses are delayed, and may be lost. */
export class Network {
  readonly #world: VirtualClock;
  readonly #process: SimulatedProcess;
  readonly #random: () => number;
  readonly #faultRates: () => FaultRates;

  constructor(world: VirtualClock, process: SimulatedProcess, random: () => number, faultRates: () => FaultRates) {
    this.#world = world;
    this.#process = process;
    this.#random = random;
    this.#faultRates = faultRates;
  }

  /** Runs `request` as a remote call over this network. */
  ask<Result>(request: () => Result | Promise<Result>, signal?: AbortSignal): Promise<Result> {
    return new Promise((resolve, reject) => {
      const unwatch = signal === undefined ? () => {} : onAbort(signal, () => reject(signal.reason as Error));
      const cancel = this.#process.after(TIMEOUT_MS, () => reject(new TimeoutError('a request', TIMEOUT_MS)));
      const settle = (end: () => void): void => {
        this.#send(() =>
          this.#process.receive(() => {
            cancel();
            unwatch();
            end();
          }),
        );
      };
      const execute = async (): Promise<Result> => request();
      this.#send(() => {
        execute().then(
          (result) => settle(() => resolve(result)),
          (error: Error) => settle(() => reject(error)),
        );
      });
    });
  }

  #send(arrive: () => void): void {
    const { lost, late } = this.#faultRates();
    if (this.#process.isCutOff || this.#random() < lost) return;
    const delayMs = this.#random() < late ? this.#random() * 3000 : 1 + this.#random() * 10;
    this.#world.after(delayMs, arrive);
  }

  /** Wraps an engine so that its calls go through this network. */
  wrapEngine(engine: StoreEngine): StoreEngine {
    const { name, caps } = engine;
    return {
      name,
      caps,
      clock: this.#process,
      openSession: async (ttlMs, signal) => {
        const session = await this.ask(() => engine.openSession(ttlMs), signal);
        const renew = (until: AbortSignal): Promise<boolean> => this.ask(() => session.renew(until), until);
        return { id: session.id, ttlMs: session.ttlMs, renew, end: () => this.ask(() => session.end()) };
      },
      get: (key, signal) => this.ask(() => engine.get(key), signal),
      put: (key, value, conditions, signal) => this.ask(() => engine.put(key, value, conditions), signal),
      delete: (key, conditions, signal) => this.ask(() => engine.delete(key, conditions), signal),
      list: (prefix, signal) => this.ask(() => engine.list(prefix), signal),
      subscribe: (prefix, push, gap) => this.#subscribe(engine, prefix, push, gap),
      close: async () => {},
    };
  }

  /** Delivers changes in order. A lost change ends the subscription, as a broken connection would. */
  async #subscribe(
    engine: StoreEngine,
    prefix: string,
    ...[push, gap]: [Parameters<NonNullable<StoreEngine['subscribe']>>[1], () => void]
  ): Promise<() => void> {
    let lastAt = 0;
    let isClosed = false;
    const arrive = (delayMs: number, event: () => void): void => {
      lastAt = Math.max(lastAt, this.#world.now() + delayMs);
      this.#world.after(lastAt - this.#world.now(), () => this.#process.receive(event));
    };
    const end = await this.ask(() =>
      engine.subscribe!(
        prefix,
        (change) => {
          if (isClosed) return;
          const isLost = this.#process.isCutOff || this.#random() < this.#faultRates().lost;
          if (!isLost) return arrive(1 + this.#random() * 10, () => push(change));
          isClosed = true;
          arrive(TIMEOUT_MS, gap);
        },
        gap,
      ),
    );
    return () => {
      isClosed = true;
      end();
    };
  }
}
