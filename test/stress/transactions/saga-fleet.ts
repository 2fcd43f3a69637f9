/** Coordinators that share a transaction store over links that can fail, in virtual time. */
import { QuorateError } from 'quorate/core';
import { MemoryTransactionStore, openCoordinator, saga } from 'quorate/transaction';
import { Traffic } from '../traffic/harness.js';

/**
 * `slow`: the link has fifty times the latency. `lossy`: it loses a fifth of the responses. `one-way`: every call
 * reaches the store, and times out after three leases. `refuses`: no call reaches the store.
 */
export const FAULTS = ['slow', 'lossy', 'one-way', 'refuses'] as const;

interface Process {
  fault?: (typeof FAULTS)[number] | undefined;
  /** The number of steps that have ended. */
  handled: number;
}

const MAX_RUNNING = 4;
const REMOTE_METHODS = new Set(['create', 'get', 'claim', 'renew', 'update', 'suspend', 'woken']);

export class SagaFleet {
  readonly #traffic = new Traffic();
  readonly #store = new MemoryTransactionStore({ clock: this.#traffic.clock });
  readonly #stepMs: number;
  readonly #leaseMs: number;
  readonly #finished = new Set<number>();
  readonly #start: () => Promise<unknown>;
  #started = 0;
  readonly processes: readonly Process[];
  /** How often a step that had already run ran again. */
  repeats = 0;
  reports = 0;

  constructor({ stepMs, workers }: Record<'stepMs' | 'workers', number>) {
    this.#stepMs = stepMs;
    this.#leaseMs = Math.min(10_000, 100 * stepMs);
    this.processes = Array.from({ length: workers }, () => ({ handled: 0 }));
    for (const process of this.processes) this.#open(process).work([this.#sagaOf(process)]);
    const [web, order] = [this.#open({ handled: 0 }), this.#sagaOf({ handled: 0 })];
    this.#start = () => web.start(order, `order-${++this.#started}`, this.#started);
  }

  /** Starts sagas at a multiple of the capacity. Returns the sagas done meanwhile, as a share of what was possible. */
  async offer(load: number): Promise<number> {
    const [slots, before] = [MAX_RUNNING * this.processes.length, this.#finished.size];
    const rate = { perSecond: (1000 * load * slots) / this.#stepMs, durationMs: 15 * this.#stepMs };
    const { offered } = await this.#traffic.offer(rate, this.#start);
    return (this.#finished.size - before) / Math.min(offered, 15 * slots);
  }

  /** Waits for six leases and for five step durations, and returns the number of sagas that have not committed. */
  async settle(): Promise<number> {
    await this.#traffic.clock.run(6 * this.#leaseMs + 5 * this.#stepMs);
    const all = await Promise.all(Array.from({ length: this.#started }, (_, n) => this.#store.get(`order-${n + 1}`)));
    return all.filter((found) => found?.state !== 'committed').length;
  }

  #sagaOf(process: Process) {
    return saga('order', async (step, order: number) => {
      await step('charge', async () => {
        await this.#traffic.delay(this.#stepMs * (0.5 + this.#traffic.random()));
        process.handled++;
        if (this.#finished.has(order)) this.repeats++;
        this.#finished.add(order);
      });
    });
  }

  #open(process: Process) {
    const store = new Proxy(this.#store, {
      get: (target, name: string) => {
        const member: unknown = Reflect.get(target, name);
        if (typeof member !== 'function') return member;
        const call = member.bind(target) as (...args: unknown[]) => unknown;
        return REMOTE_METHODS.has(name) ? (...args: unknown[]) => this.#send(process, () => call(...args)) : call;
      },
    });
    const { clock, random } = this.#traffic;
    // With the default intervals, a scenario with short steps would end before the first poll.
    const intervals = { pollMs: Math.min(1000, this.#stepMs), leaseMs: this.#leaseMs };
    return openCoordinator({
      store,
      ...intervals,
      clock,
      random,
      maxRunning: MAX_RUNNING,
      onError: () => this.reports++,
    });
  }

  async #send({ fault }: Process, call: () => unknown): Promise<unknown> {
    const ms = Math.min(5, this.#stepMs / 200) * (fault === 'slow' ? 50 : 1);
    await this.#traffic.delay(ms);
    if (fault === 'refuses') throw new QuorateError('unavailable', 'the connection was refused');
    const response = await call();
    await this.#traffic.delay(fault === 'one-way' ? 3 * this.#leaseMs : ms);
    if (fault !== 'one-way' && (fault !== 'lossy' || this.#traffic.random() > 0.2)) return response;
    throw new QuorateError('unavailable', 'the connection was reset', { outcome: 'unknown' });
  }
}
