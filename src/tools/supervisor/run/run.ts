import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import type { Clock } from '../../../base/core/clock.js';
import { reasonOf } from '../../../base/core/reason.js';
import { doubled, pause, pauseInBackground } from '../../../base/waiting/index.js';
import type { Exit } from '../restarts/supervision.js';
import { whileHolding } from './holding.js';
import { claimOf, launch, NOT_CLAIMED, startedAs, type Launch } from './launch.js';
import { isAlive, remainsOf, signalAll, type ProcessId } from './processes.js';

/** The variable that names the folder of a run: all that it starts inherits it. */
const RUN_VARIABLE = 'QUORATE_RUN';

/** How often to look at processes that do not tell when they end, in milliseconds: first and at most. */
const FIRST_LOOK_MS = 5;
const LOOK_MS = 100;

const UNKNOWN: Exit = { code: null, signal: null };

/** A program that runs, from its start until nothing is left of it. */
export class Run {
  readonly directory: string;
  /** How long it has to end after SIGTERM, in milliseconds. */
  stopMs: number;
  readonly #clock: Clock;
  #wasStopped = false;
  #killAt = Infinity;
  #cleaning: Promise<void> | null = null;
  #id: ProcessId | null = null;
  #child: ChildProcess | null = null;

  private constructor(directory: string, clock: Clock, stopMs: number) {
    this.directory = directory;
    this.#clock = clock;
    this.stopMs = stopMs;
  }

  /** Starts one. Whatever keeps it from starting is told by {@link Run.ended}. */
  static start(given: Launch, clock: Clock, stopMs: number): Run {
    const env = { ...given.env, [RUN_VARIABLE]: given.directory };
    const run = new Run(given.directory, clock, stopMs);
    run.#child = launch({ ...given, env });
    run.#child.unref();
    return run;
  }

  /** Takes over what an agent before has started. `ended`: nothing is left of it. `none`: it was never started, and never will be. */
  static async adopt(directory: string, clock: Clock, stopMs: number): Promise<Run | 'ended' | 'none'> {
    let id = claimOf(directory);
    for (; id === 'undecided'; id = claimOf(directory)) await pause(clock, FIRST_LOOK_MS);
    if (id === null) return 'none';
    const run = new Run(directory, clock, stopMs);
    run.#id = id;
    return run.#remains().length === 0 ? 'ended' : run;
  }

  /** The process; `null` while it starts. */
  get id(): ProcessId | null {
    return (this.#id ??= startedAs(this.directory));
  }

  /** Waits until the process has ended, and ends all that it has left behind. To be called once. */
  async ended(): Promise<Exit> {
    const exit = await (this.#child === null ? this.#untilGone() : exitOf(this.#child));
    if (this.id !== null) await this.#clean();
    else if (exit.code === NOT_CLAIMED)
      return { ...exit, error: 'was not started: the disk is full, or another agent has taken over its folder' };
    return exit;
  }

  /** Whether it was asked to end. */
  get wasStopped(): boolean {
    return this.#wasStopped;
  }

  /** Asks it to end, and kills what has not ended in time. */
  stop(): void {
    this.#wasStopped = true;
    void this.#clean();
  }

  /** Runs a short action while all its processes stand still. */
  hold(action: () => void): void {
    whileHolding(this.#remains(), this.id?.pid ?? 0, action);
  }

  async #untilGone(): Promise<Exit> {
    while (isAlive(this.#id!)) await pauseInBackground(this.#clock, LOOK_MS);
    return UNKNOWN;
  }

  #remains(): ReturnType<typeof remainsOf> {
    return this.id === null ? [] : remainsOf(this.id, `${RUN_VARIABLE}=${this.directory}`);
  }

  /** Ends the process and all that it has started: first by asking, then by force. */
  #clean(): Promise<void> {
    if (this.#killAt === Infinity) this.#killAt = this.#clock.now() + this.stopMs;
    return (this.#cleaning ??= this.#endAll());
  }

  async #endAll(): Promise<void> {
    let wasAsked = false;
    for (let looks = 0; ; looks++) {
      const wasStarting = this.#isStarting; // read first, since the process may appear right after the search
      const mustKill = this.#clock.now() >= this.#killAt;
      const isWaiting: boolean = wasAsked && !mustKill && this.id !== null && isAlive(this.id);
      const remains: ReturnType<typeof remainsOf> = isWaiting ? [] : this.#remains();
      if (remains.length === 0 && !isWaiting && !wasStarting) return;
      if (mustKill || !wasAsked) signalAll(remains, mustKill ? 'SIGKILL' : 'SIGTERM');
      wasAsked ||= remains.length > 0;
      await pauseInBackground(this.#clock, doubled(FIRST_LOOK_MS, looks, LOOK_MS));
    }
  }

  /** Whether the process has not yet said who it is. */
  get #isStarting(): boolean {
    const child = this.#child;
    return this.id === null && child?.pid !== undefined && child.exitCode === null && child.signalCode === null;
  }
}

async function exitOf(child: ChildProcess): Promise<Exit> {
  try {
    const [code, signal] = (await once(child, 'exit')) as [number | null, string | null];
    return { code, signal };
  } catch (error) {
    return { ...UNKNOWN, error: reasonOf(error) }; // the machine has no process or no file left for it
  }
}
