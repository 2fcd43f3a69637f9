import { setTimeout as sleep } from 'node:timers/promises';
import { ChildProgram } from '../helpers/child-program.js';
import { freeAddresses } from '../helpers/free-addresses.js';
import type { Opinion, Order, Start, View } from './protocol.js';

/** The number of processes started concurrently. Each briefly saturates a core. */
const STARTING = 4;

/** The actual state of a process. */
export type Condition = 'starting' | 'running' | 'paused' | 'dead';

/** A member process and its latest reported view of the group. */
export interface Ship {
  readonly name: string;
  condition: Condition;
  /** The member's side of the network during a partition. */
  side: 0 | 1;
  opinions: string;
}

/** Manages the member processes, and collects their views of each other. */
export class Fleet implements AsyncDisposable {
  /** All member processes. */
  readonly ships: readonly Ship[];
  readonly #programs = new Map<string, ChildProgram>();
  #isOver = false;

  constructor(size: number) {
    const width = String(size).length;
    this.ships = Array.from({ length: size }, (_, i) => ({
      name: `m${String(i + 1).padStart(width, '0')}`,
      condition: 'starting',
      side: i % 2 === 0 ? 0 : 1,
      opinions: '.'.repeat(size),
    }));
  }

  /** Starts all processes, a few at a time. */
  async start(): Promise<void> {
    const names = this.ships.map(({ name }) => name);
    const addresses = await freeAddresses(names.length);
    const seeds = Object.fromEntries(names.slice(0, 3).map((name, i) => [name, addresses[i]!]));
    const waiting = this.ships.map((ship, i): [Ship, Start] => [
      ship,
      { name: ship.name, address: addresses[i]!, names, seeds },
    ]);
    const startSome = async (): Promise<void> => {
      for (let next = waiting.shift(); next !== undefined && !this.#isOver; next = waiting.shift()) {
        const [ship, start] = next;
        const program = new ChildProgram(new URL('./member.ts', import.meta.url), (view) => this.#hear(view as View));
        this.#programs.set(ship.name, program);
        await program.start({ ...start });
        ship.condition = 'running';
      }
    };
    await Promise.all(Array.from({ length: STARTING }, startSome));
  }

  /** Picks `count` running processes at random. */
  some(count: number): readonly Ship[] {
    const running = this.ships.filter(({ condition }) => condition === 'running');
    return running
      .map((ship) => ({ ship, at: Math.random() }))
      .sort((a, b) => a.at - b.at)
      .slice(0, count)
      .map(({ ship }) => ship);
  }

  async kill(ship: Ship): Promise<void> {
    ship.condition = 'dead';
    await this.#programs.get(ship.name)?.stop('SIGKILL');
  }

  /** Pauses a process, and resolves when it resumes. */
  async pause(ship: Ship, ms: number): Promise<void> {
    ship.condition = 'paused';
    this.#order(ship, { type: 'pause', ms });
    await sleep(ms);
    if (ship.condition === 'paused') ship.condition = 'running';
  }

  /** Partitions the network into two halves, or heals it. */
  cut(isCut: boolean): void {
    for (const ship of this.ships) {
      const others = this.ships.filter(({ side }) => isCut && side !== ship.side).map(({ name }) => name);
      this.#order(ship, { type: 'cutOff', names: others });
    }
  }

  /** Whether every running member reports `opinion` for each member selected by `filter`. */
  agree(opinion: Opinion, of: (ship: Ship, by: Ship) => boolean): boolean {
    const judges = this.ships.filter(({ condition }) => condition === 'running');
    return judges.every((by) => this.ships.every((ship, i) => !of(ship, by) || by.opinions[i] === opinion));
  }

  /** Kills all remaining processes. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#isOver = true;
    await Promise.all(Array.from(this.#programs.values(), (program) => program.stop('SIGKILL')));
  }

  #order(ship: Ship, order: Order): void {
    this.#programs.get(ship.name)?.tell(order);
  }

  #hear({ name, opinions }: View): void {
    const ship = this.ships.find((one) => one.name === name);
    if (ship !== undefined) ship.opinions = opinions;
  }
}
