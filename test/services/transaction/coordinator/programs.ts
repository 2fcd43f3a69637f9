import { sleepInBackground } from '../../../../src/core/waiting/index.ts';
import { TimeoutError, type Clock } from '../../../../src/entries/core.ts';
import { FinalError, saga, type BranchContext, type Saga, type SagaStep } from '../../../../src/entries/transaction.ts';
import { asBuiltIn } from '../../../../src/services/transaction/branch.ts';

/** One call of `step`. The `id` identifies the work; several calls may share a `name`. */
export interface Call {
  readonly id: number;
  readonly name: string;
  readonly kind: 'undo' | 'reserve' | 'prepare' | 'recall' | 'pivot';
  readonly ms: number;
  /** `mute` means that the work is done but the response never arrives. */
  readonly fault: 'none' | 'once' | 'refused' | 'mute';
}

/**
 * A sleep or an event wait. The event arrives (`sent`), races with its timeout (`late`), or never arrives and has no
 * timeout (`never`).
 */
interface Wait {
  readonly type: 'sleep' | 'sent' | 'late' | 'never';
  readonly name: string;
  readonly ms: number;
}

export type Program =
  | Call
  | { readonly race: readonly Wait[] }
  | { readonly sequence: readonly Program[] }
  | { readonly parallel: readonly Program[] }
  | { readonly attempt: Call; readonly otherwise: Program };

class SoldOut extends FinalError {}

/** Generates a random program of parallel chains, loops, fallbacks and races between waits, sometimes with a pivot. */
export function generateProgram(random: () => number): Program {
  const pick = <Item>(...items: Item[]): Item => items[Math.floor(random() * items.length)]!;
  let id = 0;
  const call = (fault: Call['fault'], name = pick('a', 'b')): Call => ({
    ...{ id: ++id, name, fault, ms: pick(0, 0, 10, 40) },
    // A recall would reveal the result of a mute call.
    kind: pick('undo', 'reserve', 'prepare', fault === 'mute' ? 'undo' : 'recall'),
  });
  const usual = (name?: string): Call => call(pick('none', 'none', 'none', 'once'), name);
  const part = (depth: number): Program =>
    pick<() => Program>(
      () => (random() < 0.15 ? call(pick('refused', 'mute')) : usual()),
      () => ({ attempt: call(pick('refused', 'mute', 'none')), otherwise: usual() }),
      () => ({ sequence: [usual('loop'), usual('loop')] }),
      () => (depth > 0 ? { parallel: [chain(depth - 1), chain(depth - 1)] } : usual()),
    )();
  const wait = (...types: Wait['type'][]): Wait => ({
    type: pick(...types),
    name: `w${++id}`,
    ms: pick(0, 30, 1500, 3000),
  });
  const race = (): Program => ({
    race: [wait('sleep', 'sent', 'late'), ...pick([], [wait('sleep', 'sent', 'late', 'never')])],
  });
  const chain = (depth: number): Program => ({ sequence: [usual(), ...pick([], [race()]), part(depth)] });
  const pivot = (): Call => ({ ...call(pick('none', 'refused', 'once'), 'pay'), kind: 'pivot' });
  return {
    sequence: [
      { parallel: [chain(1), chain(0)] },
      ...(random() < 0.4 ? [pivot(), ...pick([], [race()]), usual()] : []),
    ],
  };
}

export function waitsOf(program: Program): readonly Wait[] {
  if ('race' in program) return program.race;
  if ('sequence' in program) return program.sequence.flatMap(waitsOf);
  return 'parallel' in program ? program.parallel.flatMap(waitsOf) : [];
}

/** The model: the work that a program commits, or `null` if it aborts. */
export function expectedWork(program: Program): number[] | null {
  if ('id' in program) return program.fault === 'refused' || program.fault === 'mute' ? null : [program.id];
  if ('race' in program) return [];
  if ('attempt' in program) return expectedWork(program.attempt) ?? expectedWork(program.otherwise);
  const parts = ('sequence' in program ? program.sequence : program.parallel).map(expectedWork);
  return parts.includes(null) ? null : (parts as number[][]).flat();
}

/** Simulates a later release by adding, removing, renaming or moving a step in one sequence. */
export function mutateProgram(program: Program, random: () => number): Program {
  if ('parallel' in program)
    return { parallel: program.parallel.map((one, at) => (at ? one : mutateProgram(one, random))) };
  if (!('sequence' in program)) return program;
  const [first, ...rest] = program.sequence as [Program, ...Program[]];
  if (!('id' in first)) return { sequence: [mutateProgram(first, random), ...rest] };
  const added: Call = { id: 0, name: 'new', kind: 'undo', ms: 20, fault: 'none' };
  const changes = [[added, first, ...rest], rest, [{ ...first, name: 'renamed' }, ...rest], [...rest, first]];
  return { sequence: changes[Math.floor(random() * changes.length)]! };
}

/** Fake services with a branch fence: each branch takes effect at most once, and never after its undo. */
export class Services {
  readonly branches = new Map<string, { id: number; state: 'held' | 'done' | 'undone' }>();
  /** Descriptions of violated invariants. */
  readonly wrongs: string[] = [];
  /** The outcomes seen by each execution of the saga function. */
  readonly runs: string[][] = [];
  /** Whether each event arrived in time. `send` and every execution of the saga function must agree on this. */
  readonly #arrivals = new Map<string, boolean>();
  readonly #failed = new Set<number>();
  readonly #clock: Clock;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  idsIn(state: 'held' | 'done'): number[] {
    return [...this.branches.values()].flatMap((one) => (one.state === state ? one.id : [])).sort();
  }

  /** @param isAlive - returns false once the process that runs the saga has crashed */
  sagaOf(program: Program, timeoutMs: number, isAlive: () => boolean): Saga<undefined, void> {
    const walk = async (step: SagaStep, part: Program, seen: string[]): Promise<unknown> => {
      if ('parallel' in part) return Promise.all(part.parallel.map((one) => walk(step, one, seen)));
      if ('race' in part) return seen.push(await Promise.race(part.race.map((one) => this.#wait(step, one))));
      if ('attempt' in part) {
        return walk(step, part.attempt, seen).catch((error: unknown) => {
          if (!(error instanceof SoldOut || error instanceof TimeoutError)) this.wrongs.push(String(error));
          return walk(step, part.otherwise, seen);
        });
      }
      if ('id' in part) return this.#call(step, part, isAlive).finally(() => seen.push(`${part.id}`));
      for (const one of part.sequence) await walk(step, one, seen);
      return null;
    };
    const run = async (step: SagaStep) => void (await walk(step, program, this.runs[this.runs.push([]) - 1]!));
    return saga('test', run, { timeoutMs, firstPauseMs: 2100, maxPauseMs: 2100, errors: { SoldOut } });
  }

  recordArrival(name: string, isInTime: boolean): void {
    if (this.#arrivals.get(name) === !isInTime) this.wrongs.push(`${name} has both arrived and timed out`);
    this.#arrivals.set(name, isInTime);
  }

  async #wait(step: SagaStep, { type, name, ms }: Wait): Promise<string> {
    if (type === 'sleep') await step.sleep(name, ms);
    else
      this.recordArrival(
        name,
        (await step.event(name, type === 'late' ? { timeoutMs: ms } : {}).catch(() => null)) === name,
      );
    return name;
  }

  async #call(step: SagaStep, call: Call, isAlive: () => boolean): Promise<void> {
    const { id, name, kind, ms, fault } = call;
    const isHeld = kind === 'reserve' || kind === 'prepare';
    const live =
      <Result>(work: (branch: string) => Result) =>
      async ({ branch }: BranchContext): Promise<Result> => {
        if (ms > 0) await sleepInBackground(this.#clock, ms);
        return isAlive() ? work(branch) : new Promise<never>(() => {});
      };
    const run = live((branch) => {
      if (fault === 'refused' || this.branches.get(branch)?.state === 'undone') throw new SoldOut('sold out');
      if (fault === 'once' && this.#failed.size < this.#failed.add(id).size) throw new Error('away');
      if (!this.branches.has(branch)) this.branches.set(branch, { id, state: isHeld ? 'held' : 'done' });
      if (fault === 'mute') throw new TimeoutError('the service', 1);
      return this.branches.get(branch)!.id;
    });
    const cancel = live((branch) => void this.branches.set(branch, { id, state: 'undone' }));
    const confirm = live((branch) => {
      const found = this.branches.get(branch);
      if (found === undefined || found.state === 'undone') this.wrongs.push(`${branch} is confirmed, and not held`);
      else found.state = 'done';
    });
    const recall = live((branch) => {
      const found = this.branches.get(branch);
      if (found === undefined) this.branches.set(branch, { id, state: 'undone' });
      return found?.state === 'done' ? [found.id] : null;
    });
    const branch = {
      run,
      ...(kind !== 'pivot' && { cancel }),
      ...(isHeld && { confirm }),
      ...(kind === 'recall' && { recall }),
    };
    if (kind === 'prepare') asBuiltIn(branch, 'XA');
    const result = await step(name, branch, { pivot: kind === 'pivot', ...(fault === 'mute' && { maxAttempts: 2 }) });
    if (result !== id) this.wrongs.push(`${id} got the result of ${result}`);
  }
}
