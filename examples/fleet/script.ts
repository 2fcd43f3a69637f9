import { setTimeout as sleep } from 'node:timers/promises';
import type { Fleet, FleetMember } from './fleet.ts';
import type { Options } from './options.ts';

/** How long the group may take to detect a change. */
const TIMEOUT_MS = 90_000;

/** The duration of a pause: long enough for the process to be declared failed. */
const PAUSE_MS = 20_000;

/** The interval between checks for agreement. */
const POLL_MS = 50;

/** A change, and the time until all members detected it; `ms` is `null` on timeout. */
export interface Step {
  readonly what: string;
  readonly ms: number | null;
}

const runs = ({ condition }: FleetMember): boolean => condition === 'running';

/** Injects faults into the fleet, and times how long the group takes to detect them. */
export class Script {
  readonly #fleet: Fleet;
  readonly #onStep: (step: Step) => void;
  readonly steps: Step[] = [];

  /** @param onStep - called after each step */
  constructor(fleet: Fleet, onStep: (step: Step) => void) {
    this.#fleet = fleet;
    this.#onStep = onStep;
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
    await Promise.all(killed.map((member) => this.#fleet.kill(member)));
    await this.#until(`all see that ${namesOf(killed)} failed`, () =>
      this.#fleet.agree('f', (member) => killed.includes(member)),
    );
  }

  async pause(count: number): Promise<void> {
    const paused = this.#fleet.some(count);
    const resumed = Promise.all(paused.map((member) => this.#fleet.pause(member, PAUSE_MS)));
    await this.#until(`all see that ${namesOf(paused)} failed, which stand still`, () =>
      this.#fleet.agree('f', (member) => paused.includes(member)),
    );
    await resumed;
    await this.together('they go on, and all see each other');
  }

  async cut(): Promise<void> {
    this.#fleet.cut(true);
    await this.#until('the network is cut: each half sees that the other one failed', () =>
      this.#fleet.agree('f', (member, observer) => member.side !== observer.side),
    );
  }

  async join(): Promise<void> {
    this.#fleet.cut(false);
    await this.together('the network is whole, and all see each other');
  }

  async together(what: string): Promise<void> {
    await this.#until(what, () => this.#fleet.agree('a', runs));
  }

  async #until(what: string, condition: () => boolean): Promise<void> {
    const startedAt = performance.now();
    const elapsed = (): number => performance.now() - startedAt;
    while (!condition() && elapsed() < TIMEOUT_MS) await sleep(POLL_MS);
    const step = { what, ms: condition() ? Math.round(elapsed()) : null };
    this.steps.push(step);
    this.#onStep(step);
  }
}

function namesOf(members: readonly FleetMember[]): string {
  return members.map(({ name }) => name).join(', ');
}
