import { setTimeout as sleep } from 'node:timers/promises';
import type { Fleet, Ship } from './fleet.js';
import type { Options } from './options.js';

/** How long the group may take to detect a change. */
const PATIENCE_MS = 90_000;

/** The duration of a pause: long enough for the process to be declared failed. */
const PAUSE_MS = 20_000;

/** The interval between checks for agreement. */
const LOOK_MS = 50;

/** A change, and the time until all members detected it; `ms` is `null` on timeout. */
export interface Step {
  readonly what: string;
  readonly ms: number | null;
}

const runs = ({ condition }: Ship): boolean => condition === 'running';

/** Injects faults into the fleet, and times how long the group takes to detect them. */
export class Script {
  readonly #fleet: Fleet;
  readonly #tell: (step: Step) => void;
  readonly steps: Step[] = [];

  /** @param onStep - called after each step */
  constructor(fleet: Fleet, tell: (step: Step) => void) {
    this.#fleet = fleet;
    this.#tell = tell;
  }

  /** Runs the steps that the options select, in sequence. */
  async play({ kill, pause, cut }: Options): Promise<void> {
    await this.together('all see each other');
    if (kill > 0) await this.kill(kill);
    if (pause > 0) await this.pause(pause);
    if (!cut) return;
    await this.cut();
    await this.join();
  }

  async kill(count: number): Promise<void> {
    const killed = this.#fleet.some(count);
    await Promise.all(killed.map((ship) => this.#fleet.kill(ship)));
    await this.#until(`all see that ${namesOf(killed)} failed`, () =>
      this.#fleet.agree('f', (ship) => killed.includes(ship)),
    );
  }

  async pause(count: number): Promise<void> {
    const paused = this.#fleet.some(count);
    const over = Promise.all(paused.map((ship) => this.#fleet.pause(ship, PAUSE_MS)));
    await this.#until(`all see that ${namesOf(paused)} failed, which stand still`, () =>
      this.#fleet.agree('f', (ship) => paused.includes(ship)),
    );
    await over;
    await this.together('they go on, and all see each other');
  }

  async cut(): Promise<void> {
    this.#fleet.cut(true);
    await this.#until('the network is cut: each half sees that the other one failed', () =>
      this.#fleet.agree('f', (ship, by) => ship.side !== by.side),
    );
  }

  async join(): Promise<void> {
    this.#fleet.cut(false);
    await this.together('the network is whole, and all see each other');
  }

  async together(what: string): Promise<void> {
    await this.#until(what, () => this.#fleet.agree('a', runs));
  }

  async #until(what: string, holds: () => boolean): Promise<void> {
    const startedAt = performance.now();
    const elapsed = (): number => performance.now() - startedAt;
    while (!holds() && elapsed() < PATIENCE_MS) await sleep(LOOK_MS);
    const step = { what, ms: holds() ? Math.round(elapsed()) : null };
    this.steps.push(step);
    this.#tell(step);
  }
}

function namesOf(ships: readonly Ship[]): string {
  return ships.map(({ name }) => name).join(', ');
}
