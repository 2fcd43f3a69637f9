/** Coordinators that share a transaction store over links that can fail, in virtual time. */
import { QuorateError } from 'quorate/core';
import { MemoryTransactionStore, openCoordinator, saga } from 'quorate/transaction';
import { setWakeChannel, wakeChannelOf } from '../../../src/services/transaction/store/wakes.ts';
import { Traffic } from '../traffic/harness.ts';

/**
 * `slow`: the link has fifty times the latency. `lossy`: it loses a fifth of the responses. `one-way`: every call
 * reaches the store, and times out after three leases. `refuses`: no call reaches the store. `hung`: no call or step
 * ends while the fault lasts. `crash-loop`: the process is killed and restarted every three step durations.
 */
export const FAULTS = ['slow', 'lossy', 'one-way', 'refuses', 'hung', 'crash-loop'] as const;

interface Process {
  fault?: (typeof FAULTS)[number] | undefined;
  /** The number of steps that have ended. */
  handled: number;
}

/** One life of a process, from its start to its crash. */
interface Life {
  readonly process: Process;
  isOver?: boolean;
}

const MAX_RUNNING = 4;
/** The default `leaseMs`. */
const LEASE_MS = 10_000;
const REMOTE_METHODS = new Set(['create', 'get', 'claim', 'renew', 'update', 'suspend', 'woken']);

export class SagaFleet {
  readonly #traffic = new Traffic();
  readonly #store = new MemoryTransactionStore({ clock: this.#traffic.clock });
  readonly #stepMs: number;
  readonly #finished = new Set<number>();
  readonly #start: () => Promise<unknown>;
  readonly #lives: Life[];
  #started = 0;
  readonly processes: readonly Process[];
  /** How often a step that had already run ran again. */
  repeats = 0;
  reports = 0;

  constructor({ stepMs, workers }: Record<'stepMs' | 'workers', number>) {
    this.#stepMs = stepMs;
    this.processes = Array.from({ length: workers }, () => ({ handled: 0 }));
    this.#lives = this.processes.map((process) => this.#boot(process));
    const life = { process: { handled: 0 } };
    const [web, order] = [this.#open(life), this.#sagaOf(life)];
    this.#start = () => web.start(order, `order-${++this.#started}`, this.#started);
  }

  /** Starts sagas at a multiple of the capacity. Returns the sagas done meanwhile, as a share of what was possible. */
  async offer(load: number): Promise<number> {
    const [slots, before] = [MAX_RUNNING * this.processes.length, this.#finished.size];
    const rate = { perSecond: (1000 * load * slots) / this.#stepMs, durationMs: 15 * this.#stepMs };
    for (const steps of [3, 6, 9, 12]) this.#traffic.clock.after(steps * this.#stepMs, () => this.#crash());
    const { offered } = await this.#traffic.offer(rate, this.#start);
    return (this.#finished.size - before) / Math.min(offered, 15 * slots);
  }

  /** Waits for six leases and for five step durations, and returns the number of sagas that have not committed. */
  async settle(): Promise<number> {
    await this.#traffic.clock.run(6 * LEASE_MS + 5 * this.#stepMs);
    const all = await Promise.all(Array.from({ length: this.#started }, (_, n) => this.#store.get(`order-${n + 1}`)));
    return all.filter((found) => found?.state !== 'committed').length;
  }

  #boot(process: Process): Life {
    const life = { process };
    this.#open(life).work([this.#sagaOf(life)]);
    return life;
  }

  #crash(): void {
    for (const [index, life] of this.#lives.entries()) {
      if (life.process.fault !== 'crash-loop') continue;
      life.isOver = true;
      this.#lives[index] = this.#boot(life.process);
    }
  }

  /** A delay that lasts while the process hangs, and forever once it has crashed. */
  async #delay(life: Life, ms: number): Promise<void> {
    await this.#traffic.delay(ms);
    while (life.process.fault === 'hung') await this.#traffic.delay(this.#stepMs);
    if (life.isOver === true) await new Promise(() => {});
  }

  #sagaOf(life: Life) {
    return saga('order', async (step, order: number) => {
      await step('charge', async () => {
        await this.#delay(life, this.#stepMs * (0.5 + this.#traffic.random()));
        life.process.handled++;
        if (this.#finished.has(order)) this.repeats++;
        this.#finished.add(order);
      });
    });
  }

  #open(life: Life) {
    const store = new Proxy(this.#store, {
      get: (target, name: string) => {
        const member: unknown = Reflect.get(target, name);
        if (typeof member !== 'function') return member;
        const call = member.bind(target) as (...args: unknown[]) => unknown;
        return REMOTE_METHODS.has(name) ? (...args: unknown[]) => this.#send(life, () => call(...args)) : call;
      },
    });
    const { clock, random } = this.#traffic;
    setWakeChannel(store, wakeChannelOf(this.#store));
    return openCoordinator({
      store,

      clock,
      random,
      maxRunning: MAX_RUNNING,
      onError: () => this.reports++,
    });
  }

  async #send(life: Life, call: () => unknown): Promise<unknown> {
    const { fault } = life.process;
    const ms = Math.min(5, this.#stepMs / 200) * (fault === 'slow' ? 50 : 1);
    await this.#delay(life, ms);
    if (fault === 'refuses') throw new QuorateError('unavailable', 'the connection was refused');
    const response = await call();
    await this.#delay(life, fault === 'one-way' ? 3 * LEASE_MS : ms);
    if (fault !== 'one-way' && (fault !== 'lossy' || this.#traffic.random() > 0.2)) return response;
    throw new QuorateError('unavailable', 'the connection was reset', { outcome: 'unknown' });
  }
}
