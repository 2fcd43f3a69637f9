/**
 * Tracks and stops the process tree of one execution ("run") of a supervised program, including a run that a previous
 * agent started. The main process is identified by a claim file, a PID file that its launcher script writes.
 */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import type { Clock } from '../../../core/clock.ts';
import { reasonOf } from '../../../core/reason.ts';
import { exponentialMs, sleep, sleepInBackground } from '../../../core/waiting/index.ts';
import type { Exit } from '../restarts/supervision.ts';
import { resolveClaim, launch, NOT_CLAIMED, readClaim, RUN_VARIABLE, type Launch } from './launch.ts';
import { isOutputWriter } from './output.ts';
import { isAlive, findProcessTree, signalAll, type ProcessId } from './processes.ts';
import { whileSuspended } from './suspend.ts';

/** The initial interval for polling processes that send no exit event, in milliseconds. */
const FIRST_POLL_MS = 5;
/** The maximum polling interval, in milliseconds. */
const MAX_POLL_MS = 100;

/** How long the output writer may outlast the program, in milliseconds. An untracked process may hold its pipe open. */
const DRAIN_MS = 1000;

const UNKNOWN_EXIT: Exit = { code: null, signal: null };

/** One execution of a program, from its start until all its processes have exited. */
export class Run {
  readonly directory: string;
  /** The grace period after SIGTERM, in milliseconds. */
  stopMs: number;
  readonly #clock: Clock;
  #wasStopped = false;
  #killAt = Infinity;
  #terminating: Promise<void> | null = null;
  #id: ProcessId | null = null;
  #child: ChildProcess | null = null;

  private constructor(directory: string, clock: Clock, stopMs: number) {
    this.directory = directory;
    this.#clock = clock;
    this.stopMs = stopMs;
  }

  /** Starts a run. Failures after the spawn call are reported by {@link Run.ended}. */
  static start(spec: Launch, clock: Clock, stopMs: number): Run {
    const run = new Run(spec.directory, clock, stopMs);
    run.#child = launch(spec);
    run.#child.unref();
    return run;
  }

  /**
   * Adopts a run that a previous agent started. `ended`: none of its processes remain. `none`: it never started, and
   * never will.
   */
  static async adopt(directory: string, clock: Clock, stopMs: number): Promise<Run | 'ended' | 'none'> {
    let id = resolveClaim(directory);
    for (; id === 'undecided'; id = resolveClaim(directory)) await sleep(clock, FIRST_POLL_MS);
    if (id === null) return 'none';
    const run = new Run(directory, clock, stopMs);
    run.#id = id;
    return run.#processes().length === 0 ? 'ended' : run;
  }

  /** The process; `null` while it starts. */
  get id(): ProcessId | null {
    return (this.#id ??= readClaim(this.directory));
  }

  /** Waits for the main process to exit, then stops its remaining descendants. Call it only once. */
  async ended(): Promise<Exit> {
    const exit = await (this.#child === null ? this.#waitForExit() : waitForChildExit(this.#child));
    if (this.id !== null) await this.#terminate();
    else if (exit.code === NOT_CLAIMED)
      return { ...exit, error: 'was not started: the disk is full, or another agent has taken over its folder' };
    return exit;
  }

  /** Whether `stop` was called. */
  get wasStopped(): boolean {
    return this.#wasStopped;
  }

  /** Sends SIGTERM, then SIGKILL to any process that outlasts `stopMs`. */
  stop(): void {
    this.#wasStopped = true;
    void this.#terminate();
  }

  /** Runs a short action while all of the run's processes are suspended. */
  suspendDuring(action: () => void): void {
    whileSuspended(this.#processes(), this.id?.pid ?? 0, action);
  }

  async #waitForExit(): Promise<Exit> {
    while (isAlive(this.#id!)) await sleepInBackground(this.#clock, MAX_POLL_MS);
    return UNKNOWN_EXIT;
  }

  #processes(): ReturnType<typeof findProcessTree> {
    return this.id === null ? [] : findProcessTree(this.id, `${RUN_VARIABLE}=${this.directory}`);
  }

  /** Stops the process and its descendants, first with SIGTERM and then with SIGKILL. Then waits for their last output. */
  #terminate(): Promise<void> {
    if (this.#killAt === Infinity) this.#killAt = this.#clock.now() + this.stopMs;
    return (this.#terminating ??= this.#killProcessTree());
  }

  async #killProcessTree(): Promise<void> {
    let sentTerm = false;
    let drainedAt = Infinity;
    for (let polls = 0; ; polls++) {
      // Read this before listing the processes, or a program that starts in between would be missed.
      const wasStarting = this.#isStarting;
      const mustKill = this.#clock.now() >= this.#killAt;
      const isWaiting: boolean = sentTerm && !mustKill && this.id !== null && isAlive(this.id);
      const processes: ReturnType<typeof findProcessTree> = isWaiting ? [] : this.#processes();
      if (processes.length === 0 && !isWaiting && !wasStarting) return;
      const own = processes.filter((stat) => !isOutputWriter(stat));
      if (mustKill || !sentTerm) signalAll(own, mustKill ? 'SIGKILL' : 'SIGTERM');
      sentTerm ||= own.length > 0;
      if (own.length > 0 || isWaiting || wasStarting) drainedAt = Infinity;
      else drainedAt = Math.min(drainedAt, this.#clock.now() + DRAIN_MS);
      if (this.#clock.now() >= drainedAt) signalAll(processes, 'SIGKILL');
      await sleepInBackground(this.#clock, exponentialMs(FIRST_POLL_MS, polls, MAX_POLL_MS));
    }
  }

  /** Whether the launcher is running but has not yet written its claim file. */
  get #isStarting(): boolean {
    const child = this.#child;
    return this.id === null && child?.pid !== undefined && child.exitCode === null && child.signalCode === null;
  }
}

async function waitForChildExit(child: ChildProcess): Promise<Exit> {
  try {
    const [code, signal] = (await once(child, 'exit')) as [number | null, string | null];
    return { code, signal };
  } catch (error) {
    return { ...UNKNOWN_EXIT, error: reasonOf(error) }; // the system is out of processes or file descriptors
  }
}
