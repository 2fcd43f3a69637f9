import { sleepInBackground } from '../../../../src/core/waiting/index.ts';
import type { CoordinationStore, Grant } from '../../../../src/entries/coordination.ts';
import { isQuorateError, seededRandom } from '../../../../src/entries/core.ts';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { createStore } from '../../../../src/services/coordination/create-store.ts';
import { MemoryEngine } from '../../../../src/services/coordination/memory-engine.ts';
import { SimulatedProcess } from '../simulated-process.ts';
import { Network, type FaultRates } from './network.ts';

/** The resources of one simulated process. */
export interface ProcessContext {
  readonly name: string;
  readonly store: CoordinationStore;
  /** The process's own clock. */
  readonly clock: SimulatedProcess;
  /** Carries requests to resources outside the store. */
  readonly network: Network;
}

/** The TTL of every session. */
export const TTL_MS = 1000;

/** No new faults start after this time. */
const FAULTS_UNTIL_MS = 10_000;
/** A process that has not finished by this time counts as stuck. */
const DEADLINE_MS = 90_000;
const NO_FAULTS: FaultRates = { lost: 0, late: 0 };

/**
 * Simulates processes that share a store, and injects faults: lost and late messages, process pauses, partitions, and
 * clocks that drift, jump or stop. The seed fully determines a run.
 */
export class World {
  readonly random: () => number;
  /**
   * Whether clocks also jump and stop, rather than only drift. If so, an owner may believe it holds a lock that it has
   * lost.
   */
  readonly hasBadClocks: boolean;
  readonly #clock = new VirtualClock();
  readonly #engine = new MemoryEngine(this.#clock);
  readonly #faultRates: FaultRates;
  readonly #working = new Set<string>();

  constructor(seed: number) {
    this.random = seededRandom(seed);
    this.#faultRates = { lost: this.random() * 0.1, late: this.random() * 0.1 };
    this.hasBadClocks = this.random() < 0.5;
  }

  /** Starts a process that repeats `work` until it has succeeded `times` times. */
  start(name: string, times: number, work: (context: ProcessContext) => Promise<void>): void {
    const clock = new SimulatedProcess(this.#clock, 0.992 + this.random() * 0.016);
    const faultRates = (): FaultRates => (this.#clock.now() < FAULTS_UNTIL_MS ? this.#faultRates : NO_FAULTS);
    const network = new Network(this.#clock, clock, this.random, faultRates);
    const context = { name, clock, network, store: createStore(network.wrapEngine(this.#engine)) };
    this.#working.add(name);
    void this.#injectFaults(clock);
    void this.#work(context, times, work);
  }

  async #work(context: ProcessContext, times: number, work: (context: ProcessContext) => Promise<void>): Promise<void> {
    for (let done = 0; done < times;) {
      try {
        await work(context);
        done++;
      } catch (error) {
        if (!isQuorateError(error)) throw error;
        await sleepInBackground(context.clock, 100);
      }
    }
    this.#working.delete(context.name);
  }

  /** Injects random faults into a process, one at a time. */
  async #injectFaults(process: SimulatedProcess): Promise<void> {
    const faults = [
      [() => process.pause(), () => process.resume()],
      [() => void (process.isCutOff = true), () => void (process.isCutOff = false)],
      [() => process.stopClock(), () => process.startClock()],
      [() => process.jump(this.random() * 2 * TTL_MS), () => {}],
    ] as const;
    for (;;) {
      await sleepInBackground(this.#clock, this.random() * 2000);
      if (this.#clock.now() >= FAULTS_UNTIL_MS) return;
      const [begin, end] = faults[Math.floor(this.random() * (this.hasBadClocks ? 4 : 2))]!;
      begin();
      await sleepInBackground(this.#clock, this.random() * 3 * TTL_MS);
      end();
    }
  }

  /** Advances time until all processes finish or the deadline passes. Resolves with the names of stuck processes. */
  async run(): Promise<string[]> {
    while (this.#working.size > 0 && this.#clock.now() < DEADLINE_MS) await this.#clock.run(500);
    await new Promise(setImmediate); // WeakRef targets cannot be collected until the event loop turns
    return [...this.#working];
  }

  /** Whether the owner can be certain that it holds the lock. Always false if clocks can jump or stop. */
  isHeld(grant: Pick<Grant, 'requireHeld'>): boolean {
    if (this.hasBadClocks) return false;
    try {
      grant.requireHeld();
      return true;
    } catch (error) {
      if (!isQuorateError(error)) throw error;
      return false;
    }
  }
}
