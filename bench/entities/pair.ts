import { Child } from '../child.ts';
import { CURRENT_BUILD } from '../compare/builds.ts';
import type { Sample } from '../harness.ts';
import type { Commands, ContenderName, Load } from './subject.ts';

const program = new URL('./subject.ts', import.meta.url);

class Subject extends Child<unknown[], unknown> {
  run<Name extends keyof Commands>(name: Name, ...args: Parameters<Commands[Name]>) {
    return this.ask([name, ...args]) as Promise<Awaited<ReturnType<Commands[Name]>>>;
  }
}

/** The process that owns the entities, and the process that calls them. */
export class Pair {
  readonly owner: Subject;
  readonly caller: Subject;
  /** The heap bytes of an idle entity. */
  bytesPerEntity = 0;
  readonly #name: ContenderName;
  readonly #open: number;
  #started: Promise<void> | undefined;

  /** @param open - how many entities to open at the start */
  constructor(name: ContenderName, open: number, { flags } = CURRENT_BUILD) {
    this.#name = name;
    this.#open = open;
    this.owner = new Subject(program, flags);
    this.caller = new Subject(program, flags);
  }

  /** The fields of a case that start and end the processes. */
  readonly lifecycle = {
    start: (): Promise<void> => (this.#started ??= this.#start()),
    restart: (): void => this.#close(),
    close: (): void => this.#close(),
  };

  /** Measures calls per second, and the CPU time of both processes, which stays meaningful on a busy machine. */
  async load(load: Load, seconds: number): Promise<Sample> {
    const before = await this.sum('cpuNs');
    const { count, seconds: took } = await this.caller.run('load', load, seconds);
    const value = ((await this.sum('cpuNs')) - before) / count;
    return { value: count / took, details: [{ name: 'CPU time', unit: 'ns/op', value }] };
  }

  /** Adds up a counter of both processes. */
  async sum(counter: 'cpuNs' | 'storeRequests'): Promise<number> {
    return (await this.caller.run(counter)) + (await this.owner.run(counter));
  }

  async #start(): Promise<void> {
    await this.caller.run('connect', this.#name, await this.owner.run('serve', this.#name));
    await this.caller.run('open', 1);
    const before = await this.owner.run('liveBytes');
    await this.caller.run('open', this.#open);
    this.bytesPerEntity = ((await this.owner.run('liveBytes')) - before) / this.#open;
    // V8 collects more often after its first full collection. Force that, to behave like a long-running program.
    await this.caller.run('liveBytes');
    await this.caller.run('warmUp');
  }

  #close(): void {
    this.#started = undefined;
    this.caller.close();
    this.owner.close();
  }
}
