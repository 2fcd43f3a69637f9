/**
 * Restart policies modelled on Erlang supervisors. Unless the strategy is `one`, each program depends on those listed
 * before it. `Intensity` limits the number of restarts within a time window.
 */
import { Intensity, type IntensityOptions } from './intensity.ts';

/**
 * When a program that ended by itself is started again: `permanent` always, `transient` if it failed, `temporary`
 * never.
 */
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

/** An action that a {@link Supervision} asks its caller to perform. */
export interface SupervisionAction {
  readonly type: 'start' | 'stop';
  readonly name: string;
}

/** The restart rules shared by all programs. */
export interface SupervisionRules {
  readonly strategy: RestartStrategy;
  /** Returns the restart delay after a number of consecutive exits, in milliseconds. */
  readonly waits: (ends: number) => number;
  /** How long a program must run before its backoff resets, in milliseconds. */
  readonly resetMs: number;
  readonly giveUp: IntensityOptions | undefined;
}

/**
 * `stopped`: the program should not run. `waiting`: it waits for its next start. `exited`: it exited by itself and will
 * not restart. `failed`: it exited too often, so restarts have stopped.
 */
export type ProgramState = 'stopped' | 'waiting' | 'starting' | 'ready' | 'stopping' | 'exited' | 'failed';

interface ProgramRecord {
  readonly name: string;
  restart: RestartKind;
  readonly intensity: Intensity;
  /** Whether the program should run. */
  isWanted: boolean;
  /** Whether the program is removed as soon as it has stopped. */
  isLeaving: boolean;
  /** Whether the program was stopped because the restart limit was exceeded. */
  isGivenUp: boolean;
  process: 'none' | 'running' | 'stopping';
  isReady: boolean;
  /** Whether the program must stop in order to restart. */
  mustStop: boolean;
  startedAt: number;
  /** The earliest time of the next start. */
  startAt: number;
  /** The number of consecutive exits. */
  ends: number;
  outcome: 'stopped' | 'exited' | 'failed';
}

/**
 * A pure state machine that decides when to start and stop programs. It has no clock, timers or processes: the caller
 * reports events and asks for the next actions.
 */
export class Supervision {
  readonly #rules: SupervisionRules;
  readonly #intensity: Intensity;
  #programs: readonly ProgramRecord[] = [];

  constructor(rules: SupervisionRules) {
    this.#rules = rules;
    this.#intensity = new Intensity(rules.giveUp);
  }

  /** Replaces the list of programs. Unlisted programs are stopped and removed, and new programs are started. */
  set(programs: readonly { readonly name: string; readonly restart: RestartKind }[], now: number): void {
    const existing = new Map(this.#programs.map((program) => [program.name, program]));
    const listed = programs.map(({ name, restart }) => {
      const program = existing.get(name) ?? newProgram(name, restart, this.#rules, now);
      if (program.isLeaving) Object.assign(program, { isLeaving: false, isWanted: true });
      program.restart = restart;
      existing.delete(name);
      return program;
    });
    const leaving = [...existing.values()].filter(({ process }) => process !== 'none');
    for (const program of leaving) Object.assign(program, { isLeaving: true, isWanted: false, isGivenUp: false });
    this.#programs = [...listed, ...leaving];
  }

  /** Records a process that is already running, such as one that a previous supervisor started. */
  adopted(name: string, startedAt: number): void {
    Object.assign(this.#find(name), { process: 'running', startedAt });
  }

  /** Records an exit from before this supervisor started. The program stays down if its restart policy says so. */
  endedBefore(name: string, exit: Exit): void {
    const program = this.#find(name);
    if (!mayRestart(program.restart, exit)) Object.assign(program, { isWanted: false, outcome: 'exited' });
  }

  /** Records whether a program is ready. */
  ready(name: string, isReady: boolean): void {
    this.#find(name).isReady = isReady;
  }

  /** Sets whether a program should run. */
  setWanted(name: string, isWanted: boolean, now: number): void {
    const program = this.#find(name);
    if (isWanted && !program.isWanted) {
      Object.assign(program, { ends: 0, startAt: now });
      program.intensity.reset();
    }
    program.isWanted = isWanted;
    program.isGivenUp = false;
    program.outcome = 'stopped';
  }

  /** Restarts a program and its dependents. This does not count as a failure. */
  restart(name: string, now: number): void {
    const program = this.#find(name);
    if (program.outcome === 'failed' && this.#rules.strategy !== 'one') this.#resume(now);
    this.setWanted(name, true, now);
    Object.assign(program, { mustStop: program.process === 'running', startAt: now, ends: 0 });
    if (this.#rules.strategy === 'one') return;
    this.#restartDependents(this.#dependentsOf(program).filter(({ process }) => process === 'running'));
  }

  /** Restarts the programs that were stopped by the shared restart limit, and resets its count. */
  #resume(now: number): void {
    this.#intensity.reset();
    for (const program of this.#programs) {
      if (!program.isGivenUp || program.restart === 'temporary') continue;
      this.setWanted(program.name, true, now);
      if (program.process === 'running') this.#restartDependents([program, ...this.#dependentsOf(program)]);
    }
  }

  /** Records that a program's process and all its descendants have exited. */
  exited(name: string, exit: Exit, now: number): void {
    const program = this.#find(name);
    const wasExpected = program.process === 'stopping' || program.mustStop || !program.isWanted;
    Object.assign(program, { process: 'none', isReady: false, mustStop: false });
    if (program.isLeaving) this.#programs = this.#programs.filter((other) => other !== program);
    if (wasExpected) return;
    if (mayRestart(program.restart, exit)) return this.#restartAfter(program, now);
    program.isWanted = false;
    program.outcome = 'exited';
  }

  #restartAfter(program: ProgramRecord, now: number): void {
    const { strategy, resetMs, waits } = this.#rules;
    const isIndependent = strategy === 'one';
    if ((isIndependent ? program.intensity : this.#intensity).isExceededAt(now)) {
      for (const other of isIndependent ? [program] : this.#programs) {
        other.isGivenUp ||= other.isWanted;
        other.isWanted = false;
      }
      program.outcome = 'failed';
      return;
    }
    if (now - program.startedAt >= resetMs) program.ends = 0;
    program.startAt = now + waits(++program.ends);
    const from = strategy === 'all' ? 0 : this.#programs.indexOf(program);
    if (!isIndependent) this.#restartDependents(this.#programs.slice(from));
  }

  /** Stops dependent programs, and restarts them unless they are `temporary`. */
  #restartDependents(programs: readonly ProgramRecord[]): void {
    for (const other of programs) {
      if (other.restart === 'temporary') other.isWanted = false;
      else other.mustStop = other.process === 'running';
    }
  }

  /** Returns the actions that are due. Each action is returned only once. */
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

  /** Returns when the next restart delay ends, or `Infinity` if there is none. */
  wakeAfter(now: number): number {
    const waiting = this.#programs.filter(
      ({ process, isWanted, startAt }) => process === 'none' && isWanted && startAt > now,
    );
    return Math.min(Infinity, ...waiting.map(({ startAt }) => startAt));
  }

  /** A program may stop only after its dependents have stopped. */
  #mayStop(program: ProgramRecord): boolean {
    return this.#rules.strategy === 'one' || this.#dependentsOf(program).every(({ process }) => process === 'none');
  }

  /** A program may start once its dependencies are ready, and its dependents that must restart have stopped. */
  #mayStart(program: ProgramRecord): boolean {
    if (this.#rules.strategy === 'one') return true;
    const before = this.#programs.slice(0, this.#programs.indexOf(program));
    return (
      before.every(({ isWanted, isReady, mustStop }) => !isWanted || (isReady && !mustStop)) &&
      this.#dependentsOf(program).every(({ process, mustStop }) => process !== 'stopping' && !mustStop)
    );
  }

  #dependentsOf(program: ProgramRecord): readonly ProgramRecord[] {
    return this.#programs.slice(this.#programs.indexOf(program) + 1);
  }

  stateOf(name: string): ProgramState {
    const { process, isWanted, isReady, mustStop, outcome } = this.#find(name);
    if (process === 'stopping' || mustStop) return 'stopping';
    if (process === 'running') return isReady ? 'ready' : 'starting';
    return isWanted ? 'waiting' : outcome;
  }

  /** Returns a program's number of consecutive exits. */
  exitCountOf(name: string): number {
    return this.#find(name).ends;
  }

  /** The names of all programs, including any that are being removed. */
  get names(): readonly string[] {
    return this.#programs.map(({ name }) => name);
  }

  #find(name: string): ProgramRecord {
    const program = this.#programs.find((other) => other.name === name);
    if (program === undefined) throw new Error(`${name} is not supervised`);
    return program;
  }
}

function newProgram(name: string, restart: RestartKind, { giveUp }: SupervisionRules, now: number): ProgramRecord {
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
