import { pauseInBackground } from '../../../../src/base/waiting/index.js';
import type { CoordinationStore, Grant } from '../../../../src/entries/coordination.js';
import { isQuorateError, seededRandom } from '../../../../src/entries/core.js';
import { VirtualClock } from '../../../../src/entries/testing.js';
import { createStore } from '../../../../src/services/coordination/create-store.js';
import { MemoryEngine } from '../../../../src/services/coordination/memory-engine.js';
import { SimulatedProcess } from '../simulated-process.js';
import { Network, type Weather } from './network.js';

/** What a process of a history has. */
export interface Place {
  readonly name: string;
  readonly store: CoordinationStore;
  /** Its clock. */
  readonly clock: SimulatedProcess;
  /** Its way to what is not in the store. */
  readonly network: Network;
}

/** Of all sessions. */
export const TTL_MS = 1000;

/** Faults begin no later. */
const CALM_AFTER_MS = 10_000;
/** Who is not done by then never will be. */
const MOST_MS = 90_000;
const CALM: Weather = { lost: 0, late: 0 };

/**
 * Processes that share a store, and what goes wrong between them: requests and answers are lost or late, processes are paused and cut off,
 * and their clocks run too fast or too slowly, jump and stand. All of it depends on a seed alone.
 */
export class World {
  readonly random: () => number;
  /** Whether clocks do more than run a little too fast or too slowly: then an owner can believe that it has what it has lost. */
  readonly hasBadClocks: boolean;
  readonly #clock = new VirtualClock();
  readonly #engine = new MemoryEngine(this.#clock);
  readonly #weather: Weather;
  readonly #working = new Set<string>();

  constructor(seed: number) {
    this.random = seededRandom(seed);
    this.#weather = { lost: this.random() * 0.1, late: this.random() * 0.1 };
    this.hasBadClocks = this.random() < 0.5;
  }

  /** Starts a process that does something again and again, until it has succeeded so many times. */
  start(name: string, times: number, work: (place: Place) => Promise<void>): void {
    const clock = new SimulatedProcess(this.#clock, 0.992 + this.random() * 0.016);
    const weather = (): Weather => (this.#clock.now() < CALM_AFTER_MS ? this.#weather : CALM);
    const network = new Network(this.#clock, clock, this.random, weather);
    const place = { name, clock, network, store: createStore(network.reach(this.#engine)) };
    this.#working.add(name);
    void this.#trouble(clock);
    void this.#work(place, times, work);
  }

  async #work(place: Place, times: number, work: (place: Place) => Promise<void>): Promise<void> {
    for (let done = 0; done < times;) {
      try {
        await work(place);
        done++;
      } catch (error) {
        if (!isQuorateError(error)) throw error;
        await pauseInBackground(place.clock, 100);
      }
    }
    this.#working.delete(place.name);
  }

  /** Lets one fault after another happen to a process. */
  async #trouble(process: SimulatedProcess): Promise<void> {
    const faults = [
      [() => process.pause(), () => process.resume()],
      [() => void (process.isCutOff = true), () => void (process.isCutOff = false)],
      [() => process.stopClock(), () => process.startClock()],
      [() => process.jump(this.random() * 2 * TTL_MS), () => {}],
    ] as const;
    for (;;) {
      await pauseInBackground(this.#clock, this.random() * 2000);
      if (this.#clock.now() >= CALM_AFTER_MS) return;
      const [begin, end] = faults[Math.floor(this.random() * (this.hasBadClocks ? 4 : 2))]!;
      begin();
      await pauseInBackground(this.#clock, this.random() * 3 * TTL_MS);
      end();
    }
  }

  /** Lets time pass until all are done. Resolves with those that never are, though all faults are over. */
  async run(): Promise<string[]> {
    while (this.#working.size > 0 && this.#clock.now() < MOST_MS) await this.#clock.run(500);
    await new Promise(setImmediate); // what weak references point to stays in memory until then
    return [...this.#working];
  }

  /** Whether an owner can be sure to hold a lock: never by a clock that jumps or stands. */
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
