import { Intensity, type IntensityOptions } from './intensity.js';

/** When a program that ended by itself is started again: `permanent` always, `transient` if it failed, `temporary` never. */
export type RestartKind = 'permanent' | 'transient' | 'temporary';

/**
 * Which programs restart when one must: only that program (`one`), all programs (`all`), or that program and those
 * listed after it (`rest`). With `all` and `rest`, a program depends on those listed before it: it starts when they are
 * ready, and stops before they do.
 */
export type RestartStrategy = 'one' | 'all' | 'rest';

/**
 * How a run of a program ended. `code` and `signal` are both `null` if the program could not be started, or if its exit
 * status is unknown because another process started it.
 */
export interface Exit {
  readonly code: number | null;
  readonly signal: string | null;
  /** Why the program could not be started. */
  readonly error?: string;
}

/** What a {@link Supervision} wants to be done. */
export interface SupervisionAction {
  readonly type: 'start' | 'stop';
  readonly name: string;
}

/** What is the same for all programs. */
export interface SupervisionRules {
  readonly strategy: RestartStrategy;
  readonly waits: (ends: number) => number;
  /** How long a program must run until its waits begin again from the first, in milliseconds. */
  readonly resetMs: number;
  readonly giveUp: IntensityOptions | undefined;
}

/**
 * `stopped`: the program should not run. `waiting`: it waits for its next start. `exited`: it exited by itself and will
 * not restart. `failed`: it exited too often, so restarts have stopped.
 */
export type ProgramState = 'stopped' | 'waiting' | 'starting' | 'ready' | 'stopping' | 'exited' | 'failed';

interface Program {
  readonly name: string;
  restart: RestartKind;
  readonly intensity: Intensity;
  /** Whether it should run. */
  isWanted: boolean;
  /** Whether it is forgotten as soon as it has stopped. */
  isLeaving: boolean;
  /** Whether it was wanted until the supervision gave up. */
  isGivenUp: boolean;
  process: 'none' | 'running' | 'stopping';
  isReady: boolean;
  /** Whether it must stop before it may go on. */
  mustStop: boolean;
  startedAt: number;
  /** When it may start. */
  startAt: number;
  /** How often it has ended in a row. */
  ends: number;
  outcome: 'stopped' | 'exited' | 'failed';
}

/** Decides what to start and to stop, and when. Without clock, timers or processes: it is told what happens, and asked what to do. */
export class Supervision {
  readonly #rules: SupervisionRules;
  readonly #intensity: Intensity;
  #programs: readonly Program[] = [];

  constructor(rules: SupervisionRules) {
    this.#rules = rules;
    this.#intensity = new Intensity(rules.giveUp);
  }

  /** Takes over a list of programs. Those that it lacks are stopped and forgotten, and new ones started. */
  set(programs: readonly { readonly name: string; readonly restart: RestartKind }[], now: number): void {
    const kept = new Map(this.#programs.map((program) => [program.name, program]));
    const listed = programs.map(({ name, restart }) => {
      const program = kept.get(name) ?? newProgram(name, restart, this.#rules, now);
      if (program.isLeaving) Object.assign(program, { isLeaving: false, isWanted: true });
      program.restart = restart;
      kept.delete(name);
      return program;
    });
    const leaving = [...kept.values()].filter(({ process }) => process !== 'none');
    for (const program of leaving) Object.assign(program, { isLeaving: true, isWanted: false, isGivenUp: false });
    this.#programs = [...listed, ...leaving];
  }

  /** A process runs already, for example since before this supervisor. */
  adopted(name: string, startedAt: number): void {
    Object.assign(this.#find(name), { process: 'running', startedAt });
  }

  /** It ended by itself before this supervisor began: one that is not to start again then does not. */
  endedBefore(name: string, exit: Exit): void {
    const program = this.#find(name);
    if (!mayRestart(program.restart, exit)) Object.assign(program, { isWanted: false, outcome: 'exited' });
  }

  /** It says that it is ready, or that it is not. */
  ready(name: string, isReady: boolean): void {
    this.#find(name).isReady = isReady;
  }

  /** Lets a program run, or not. */
  want(name: string, isWanted: boolean, now: number): void {
    const program = this.#find(name);
    if (isWanted && !program.isWanted) {
      Object.assign(program, { ends: 0, startAt: now });
      program.intensity.reset();
    }
    program.isWanted = isWanted;
    program.isGivenUp = false;
    program.outcome = 'stopped';
  }

  /** Restarts a program on purpose, which counts as no failure. Those that need it start again, too. */
  restart(name: string, now: number): void {
    const program = this.#find(name);
    if (program.outcome === 'failed' && this.#rules.strategy !== 'one') this.#resume(now);
    this.want(name, true, now);
    Object.assign(program, { mustStop: program.process === 'running', startAt: now, ends: 0 });
    if (this.#rules.strategy === 'one') return;
    this.#takeAlong(this.#after(program).filter(({ process }) => process === 'running'));
  }

  /** Starts the programs that were given up together, with a new count of restarts. */
  #resume(now: number): void {
    this.#intensity.reset();
    for (const program of this.#programs) {
      if (!program.isGivenUp || program.restart === 'temporary') continue;
      this.want(program.name, true, now);
      if (program.process === 'running') this.#takeAlong([program, ...this.#after(program)]);
    }
  }

  /** A process has ended, and nothing is left of it. */
  exited(name: string, exit: Exit, now: number): void {
    const program = this.#find(name);
    const wasMeant = program.process === 'stopping' || program.mustStop || !program.isWanted;
    Object.assign(program, { process: 'none', isReady: false, mustStop: false });
    if (program.isLeaving) this.#programs = this.#programs.filter((other) => other !== program);
    if (wasMeant) return;
    if (mayRestart(program.restart, exit)) return this.#restartAfter(program, now);
    program.isWanted = false;
    program.outcome = 'exited';
  }

  #restartAfter(program: Program, now: number): void {
    const { strategy, resetMs, waits } = this.#rules;
    const isAlone = strategy === 'one';
    if ((isAlone ? program.intensity : this.#intensity).isExceededAt(now)) {
      for (const other of isAlone ? [program] : this.#programs) {
        other.isGivenUp ||= other.isWanted;
        other.isWanted = false;
      }
      program.outcome = 'failed';
      return;
    }
    if (now - program.startedAt >= resetMs) program.ends = 0;
    program.startAt = now + waits(++program.ends);
    const from = strategy === 'all' ? 0 : this.#programs.indexOf(program);
    if (!isAlone) this.#takeAlong(this.#programs.slice(from));
  }

  /** Stops programs with one that they need, and starts them again unless they are to run only once. */
  #takeAlong(programs: readonly Program[]): void {
    for (const other of programs) {
      if (other.restart === 'temporary') other.isWanted = false;
      else other.mustStop = other.process === 'running';
    }
  }

  /** What to do now. Each action is given once. */
  next(now: number): readonly SupervisionAction[] {
    const actions: SupervisionAction[] = [];
    for (const program of this.#programs) {
      const { name, process } = program;
      if (process === 'running' && (!program.isWanted || program.mustStop) && this.#mayStop(program)) {
        Object.assign(program, { process: 'stopping', isReady: false });
        actions.push({ type: 'stop', name });
      } else if (process === 'none' && program.isWanted && program.startAt <= now && this.#mayStart(program)) {
        Object.assign(program, { process: 'running', startedAt: now });
        actions.push({ type: 'start', name });
      }
    }
    return actions;
  }

  /** When a wait ends next: `Infinity` for never. */
  wakeAfter(now: number): number {
    const waiting = this.#programs.filter(
      ({ process, isWanted, startAt }) => process === 'none' && isWanted && startAt > now,
    );
    return Math.min(Infinity, ...waiting.map(({ startAt }) => startAt));
  }

  /** Those that need it stop first. */
  #mayStop(program: Program): boolean {
    return this.#rules.strategy === 'one' || this.#after(program).every(({ process }) => process === 'none');
  }

  /** Those that it needs are ready, and of those that need it none still runs that must start again. */
  #mayStart(program: Program): boolean {
    if (this.#rules.strategy === 'one') return true;
    const before = this.#programs.slice(0, this.#programs.indexOf(program));
    return (
      before.every(({ isWanted, isReady, mustStop }) => !isWanted || (isReady && !mustStop)) &&
      this.#after(program).every(({ process, mustStop }) => process !== 'stopping' && !mustStop)
    );
  }

  #after(program: Program): readonly Program[] {
    return this.#programs.slice(this.#programs.indexOf(program) + 1);
  }

  /** How a program is. */
  stateOf(name: string): ProgramState {
    const { process, isWanted, isReady, mustStop, outcome } = this.#find(name);
    if (process === 'stopping' || mustStop) return 'stopping';
    if (process === 'running') return isReady ? 'ready' : 'starting';
    return isWanted ? 'waiting' : outcome;
  }

  /** How often a program has ended in a row. */
  endsOf(name: string): number {
    return this.#find(name).ends;
  }

  /** The names of all programs, also of those that are about to go. */
  get names(): readonly string[] {
    return this.#programs.map(({ name }) => name);
  }

  #find(name: string): Program {
    const program = this.#programs.find((other) => other.name === name);
    if (program === undefined) throw new Error(`${name} is not supervised`);
    return program;
  }
}

function newProgram(name: string, restart: RestartKind, { giveUp }: SupervisionRules, now: number): Program {
  return {
    name,
    restart,
    intensity: new Intensity(giveUp),
    isWanted: true,
    isLeaving: false,
    isGivenUp: false,
    process: 'none',
    isReady: false,
    mustStop: false,
    startedAt: now,
    startAt: now,
    ends: 0,
    outcome: 'stopped',
  };
}

function mayRestart(restart: RestartKind, { code }: Exit): boolean {
  return restart === 'permanent' || (restart === 'transient' && code !== 0);
}
