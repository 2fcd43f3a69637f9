import { setTimeout as sleep } from 'node:timers/promises';
import { ChildProgram } from '../helpers/child-program.ts';
import { freeAddresses } from '../helpers/free-addresses.ts';
import type { Opinion, Order, Start, View } from './protocol.ts';

/** The number of processes started concurrently. Each briefly saturates a core. */
const START_CONCURRENCY = 4;

/** The actual state of a process. */
export type Condition = 'starting' | 'running' | 'paused' | 'dead';

/** A member process and its latest reported view of the group. */
export interface FleetMember {
  readonly name: string;
  condition: Condition;
  /** The member's side of the network during a partition. */
  side: 0 | 1;
  opinions: string;
}

/** Manages the member processes, and collects their views of each other. */
export class Fleet implements AsyncDisposable {
  /** All member processes. */
  readonly ships: readonly FleetMember[];
  readonly #programs = new Map<string, ChildProgram>();
  #isDisposed = false;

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
    const waiting = this.ships.map((member, i): [FleetMember, Start] => [
      member,
      { name: member.name, address: addresses[i]!, names, seeds },
    ]);
    const startSome = async (): Promise<void> => {
      for (let next = waiting.shift(); next !== undefined && !this.#isDisposed; next = waiting.shift()) {
        const [member, start] = next;
        const program = new ChildProgram(new URL('./member.ts', import.meta.url), (view) =>
          this.#updateView(view as View),
        );
        this.#programs.set(member.name, program);
        await program.start({ ...start });
        member.condition = 'running';
      }
    };
    await Promise.all(Array.from({ length: START_CONCURRENCY }, startSome));
  }

  /** Picks `count` running processes at random. */
  some(count: number): readonly FleetMember[] {
    const running = this.ships.filter(({ condition }) => condition === 'running');
    return running
      .map((member) => ({ ship: member, at: Math.random() }))
      .sort((a, b) => a.at - b.at)
      .slice(0, count)
      .map(({ ship: member }) => member);
  }

  async kill(member: FleetMember): Promise<void> {
    member.condition = 'dead';
    await this.#programs.get(member.name)?.stop('SIGKILL');
  }

  /** Pauses a process, and resolves when it resumes. */
  async pause(member: FleetMember, ms: number): Promise<void> {
    member.condition = 'paused';
    this.#send(member, { type: 'pause', ms });
    await sleep(ms);
    if (member.condition === 'paused') member.condition = 'running';
  }

  /** Partitions the network into two halves, or heals it. */
  cut(isCut: boolean): void {
    for (const member of this.ships) {
      const others = this.ships.filter(({ side }) => isCut && side !== member.side).map(({ name }) => name);
      this.#send(member, { type: 'cutOff', names: others });
    }
  }

  /** Whether every running member reports `opinion` for each member selected by `filter`. */
  agree(opinion: Opinion, filter: (member: FleetMember, observer: FleetMember) => boolean): boolean {
    const observers = this.ships.filter(({ condition }) => condition === 'running');
    return observers.every((observer) =>
      this.ships.every((member, i) => !filter(member, observer) || observer.opinions[i] === opinion),
    );
  }

  /** Kills all remaining processes. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#isDisposed = true;
    await Promise.all(Array.from(this.#programs.values(), (program) => program.stop('SIGKILL')));
  }

  #send(member: FleetMember, command: Order): void {
    this.#programs.get(member.name)?.tell(command);
  }

  #updateView({ name, opinions }: View): void {
    const member = this.ships.find((one) => one.name === name);
    if (member !== undefined) member.opinions = opinions;
  }
}
