/** The supervisor agent. `Assignments` decides what each program should run, and `Supervision` when to start it. */
import { mkdirSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { callListeners } from '../../../core/call-listener.ts';
import type { Cancel, Clock } from '../../../core/clock.ts';
import { ClosedError, InvalidOptionError, QuorateError } from '../../../core/errors.ts';
import { checkOptionKeys } from '../../../core/options.ts';
import { reasonOf } from '../../../core/reason.ts';
import { Reporter } from '../../../core/report.ts';
import { systemClock } from '../../../core/system.ts';
import { checkSignal, holdProcess, sleep, Lifetime } from '../../../core/waiting/index.ts';
import type { CallOptions } from '../../../host/requests/call-options.ts';
import type { PartCommand } from '../../inspect/part.ts';
import { Supervision, type Exit } from '../restarts/supervision.ts';
import type { ChangeMember } from '../rollout/changes.ts';
import { readProcessId } from '../run/processes.ts';
import { Assignments } from './assignments.ts';
import { catchErrors } from './catch-errors.ts';
import { agentCommands } from './commands.ts';
import { Downloads } from './downloads.ts';
import { changeText, exitText, rolloutText, type AgentEvent } from './events.ts';
import { lock } from './lock.ts';
import {
  AGENT_PROBLEM,
  checkAgent,
  checkDirectory,
  checkPrograms,
  type AgentOptions,
  type AgentSettings,
  type Program,
  type ProgramOptions,
} from './options.ts';
import { AgentRequests } from './requests.ts';
import type { VersionSource } from './source.ts';
import { ASSIGNED_FILE, Mailbox, PRIVATE_MODE, readJson, SESSION_FILE, writeJson } from './state-files.ts';
import { hasFinished, STATUS_FILE, type AgentStatus, type ProgramStatus, type PublishedStatus } from './status.ts';
import { SupervisedProgram } from './supervised-program.ts';

/** How often an agent checks its programs, in milliseconds. */
const TICK_MS = 100;

/**
 * Starts, watches, restarts and upgrades programs on this machine. Needs Linux. The agent keeps its state in a folder.
 * If it is killed, start another agent on the same folder, which takes over the running programs.
 *
 * @throws QuorateError with code `agent-running` if another agent uses the folder, `unsupported-platform` if the system
 * is not Linux, or `state-damaged` if a state file in the folder is damaged
 * @throws InvalidOptionError
 */
export async function openAgent(options: AgentOptions): Promise<Agent> {
  const { directory } = options;
  const folder = checkDirectory(directory);
  if (process.platform !== 'linux')
    throw new QuorateError(
      'unsupported-platform',
      `the agent needs Linux, because it reads /proc; this platform is ${process.platform}`,
    );
  const assignedPrograms = readJson(join(folder, ASSIGNED_FILE)) as Readonly<Record<string, ProgramOptions>> | null;
  const settings = checkAgent(options, assignedPrograms ?? {});
  mkdirSync(join(folder, 'programs'), { recursive: true, mode: 0o750 });
  const unlock = await lock(folder);
  let agent: Agent | null = null;
  try {
    agent = new Agent(folder, settings, unlock);
    await agent.adopt();
    return agent;
  } catch (error) {
    await (agent === null ? unlock() : agent.leave());
    throw error;
  }
}

/** Runs programs on this machine. Made by {@link openAgent}. */
export class Agent implements AsyncDisposable {
  /** Identifies this kind of part to the `quorate/inspect` status page. */
  readonly kind = 'agent';
  /** The commands that operators can run on the `quorate/inspect` status page. */
  readonly commands: Readonly<Record<string, PartCommand>>;
  /** @internal */
  readonly downloads: Downloads;
  readonly #directory: string;
  readonly #settings: AgentSettings;
  readonly #warn = new Reporter({}).failures(AGENT_PROBLEM);
  readonly #clock: Clock = systemClock;
  readonly #unlock: () => Promise<void>;
  readonly #releaseProcessHold: Cancel;
  readonly #id = readProcessId(process.pid)!;
  readonly #supervision: Supervision;
  readonly #continuesPreviousAgent: boolean;
  readonly #assignments: Assignments;
  readonly #mailbox: Mailbox;
  readonly #requests = new AgentRequests(this, () => this.#publish());
  readonly #programs = new Map<string, SupervisedProgram>();
  readonly #listeners = new Set<(event: AgentEvent) => void>();
  #cancelTick: Cancel = () => {};
  #isDetaching = false;
  #unlocked: Promise<void> | undefined;
  #problem: string | null = null;
  /** The last reported problem, kept while it persists so that it is reported only once. */
  #lastReportedProblem: string | null = null;
  #lastPublishedJson = '';
  #lastStates: ReadonlyMap<string, string> = new Map();
  readonly #lifetime = new Lifetime('the agent');

  /** @internal */
  constructor(directory: string, settings: AgentSettings, unlock: () => Promise<void>) {
    this.#directory = directory;
    this.#settings = settings;
    this.#unlock = unlock;
    this.#supervision = new Supervision(settings.rules);
    this.#continuesPreviousAgent = readJson(join(this.#directory, SESSION_FILE)) === this.#id.boot;
    const report = (error: unknown): void => this.#reportAndEmit('problem', error);
    this.#assignments = new Assignments(directory, settings, this.#continuesPreviousAgent, this.#clock, report);
    this.#mailbox = new Mailbox(directory);
    this.downloads = new Downloads(directory, settings.versions);
    this.#releaseProcessHold = holdProcess(this.#clock);
    this.commands = agentCommands(this, settings.versions);
  }

  /** @internal Takes over the programs that are already running, and stops any that are no longer listed. */
  async adopt(): Promise<void> {
    const { desiredPrograms } = this.#assignments;
    const listed = new Set(desiredPrograms.map(({ name }) => name));
    // A program that has a folder but is no longer listed gets a placeholder command, so that it can be adopted and
    // then stopped.
    const unlistedNames = readdirSync(join(this.#directory, 'programs')).filter((name) => !listed.has(name));
    const removed =
      unlistedNames.length === 0
        ? []
        : checkPrograms(Object.fromEntries(unlistedNames.map((name) => [name, { command: ['gone'] }])));
    const now = this.#clock.now();
    const all = [...desiredPrograms, ...removed];
    this.#supervision.set(all, now);
    const outdated: string[] = [];
    for (const program of all) {
      const { name } = program;
      const assigned = this.#assignments.assignmentOf(program);
      const supervised = this.#add(assigned.program);
      const found = await supervised.adopt(assigned.version);
      const { lastEnd } = supervised;
      if (found === 'running' || found === 'outdated') this.#supervision.adopted(name, now);
      if (found === 'outdated' && listed.has(name) && this.#assignments.recordOutdated(program, supervised.version))
        outdated.push(name);
      supervised.assign(this.#assignments.assignmentOf(program));
      const hasEnded = found === 'ended' && this.#continuesPreviousAgent && supervised.version === assigned.version;
      if (hasEnded && lastEnd?.stopped === false) this.#supervision.endedBefore(name, lastEnd);
    }
    for (const name of outdated) this.#supervision.restart(name, now); // last, so that all dependents are known
    writeJson(join(this.#directory, SESSION_FILE), this.#id.boot);
    this.#setDesiredPrograms(desiredPrograms);
    for (const [name, { run }] of this.#programs) if (run !== null) void this.#watchExit(name);
    // Deferred, so that the caller can subscribe to the first events.
    this.#cancelTick = this.#clock.after(0, () => this.#tick());
  }

  #setDesiredPrograms(programs: readonly Program[]): void {
    this.#supervision.set(programs, this.#clock.now());
    const remaining = new Set(this.#supervision.names);
    for (const name of this.#programs.keys()) if (!remaining.has(name)) this.#programs.delete(name);
  }

  #add(program: Program): SupervisedProgram {
    const supervised = new SupervisedProgram(program, join(this.#directory, 'programs'), this.#clock);
    this.#programs.set(program.name, supervised);
    return supervised;
  }

  /** Runs one iteration of the supervision loop, and schedules the next. */
  #tick(): void {
    this.#cancelTick();
    if (this.#isDetaching) return;
    const [problem] = [
      ...catchErrors(() => this.#mailbox.answer((request) => this.#requests.answer(request))),
      ...catchErrors(() => this.#checkPrograms()),
      ...catchErrors(() => this.#advanceUpgrade()),
      ...catchErrors(() => this.#advanceOptionsChange()),
      ...catchErrors(() => this.#runActions()),
    ];
    this.#problem = problem === undefined ? null : reasonOf(problem);
    // If the status file cannot be written (a full disk), keep supervising; readers see a stale status.
    const [publishError] = catchErrors(() => this.#publish());
    const error = problem ?? publishError;
    const reason = error === undefined ? null : reasonOf(error);
    if (reason !== null && reason !== this.#lastReportedProblem) this.#reportAndEmit('problem', error);
    this.#lastReportedProblem = reason;
    const now = this.#clock.now();
    this.#cancelTick = this.#clock.after(Math.min(TICK_MS, this.#supervision.wakeAfter(now) - now), () => this.#tick());
  }

  #checkPrograms(): void {
    for (const [name, program] of this.#programs) {
      if (!this.#lifetime.isClosed && program.takeArrivedVersion()) this.#supervision.restart(name, this.#clock.now());
      const isReady = program.poll(this.#settings.outputBytes);
      if (program.run !== null) this.#supervision.ready(name, isReady);
    }
  }

  #advanceUpgrade(): void {
    if (this.#lifetime.isClosed) return;
    this.#assignments.advanceUpgrade(this.#rolloutMembers());
    this.#assign();
  }

  #advanceOptionsChange(): void {
    // Wait for the first readiness checks. A program that wrongly appears unready would be restarted without regard to
    // quorum.
    if (this.#lifetime.isClosed || [...this.#programs.values()].some(({ awaitsFirstProbe }) => awaitsFirstProbe))
      return;
    this.#assignments.advanceChange(this.#rolloutMembers());
    this.#assign();
  }

  /** Applies each program's current assignment, and restarts the program if necessary. */
  #assign(): void {
    for (const program of this.#assignments.desiredPrograms) {
      const assignment = this.#assignments.assignmentOf(program);
      const supervised = this.#programs.get(program.name) ?? this.#add(program);
      if (supervised.assign(assignment)) this.#supervision.restart(program.name, this.#clock.now());
    }
  }

  /** Describes the programs for a rollout. */
  #rolloutMembers(): readonly ChangeMember[] {
    return this.#assignments.desiredPrograms.map(({ name, stateless }) => {
      const program = this.#programs.get(name);
      const state = this.#supervision.stateOf(name);
      const isFinished = hasFinished(state, program?.lastEnd ?? null);
      return {
        name,
        program: name,
        version: program?.assignedVersion ?? '',
        isReady: state === 'ready' || isFinished,
        hasEnded: state === 'exited' || state === 'stopped',
        isFinished,
        isLeader: program?.notice.leader === true,
        ends: this.#supervision.exitCountOf(name),
        group: '',
        isAway: false,
        stateless,
      };
    });
  }

  #runActions(): void {
    for (const { type, name } of this.#supervision.next(this.#clock.now())) {
      if (type === 'stop') this.#programs.get(name)!.run?.stop();
      else this.#start(name);
    }
  }

  #start(name: string): void {
    const program = this.#programs.get(name)!;
    try {
      const version = program.assignedVersion;
      const stale = program.stalePath(version, this.#settings.versions);
      if (stale !== null) this.#reportAndEmit('problem', stale);
      program.start(version, this.#settings.versions, this.#settings.keepRuns);
      this.#emit('program-started', `${name} starts${version === null ? '' : ` with version ${version}`}`);
      void this.#watchExit(name);
    } catch (error) {
      this.#report(error);
      this.#onExit(name, { code: null, signal: null, error: reasonOf(error) });
    }
  }

  async #watchExit(name: string): Promise<void> {
    const exit = await this.#programs.get(name)!.ended();
    if (this.#isDetaching) return;
    this.#onExit(name, exit);
    this.#tick();
  }

  #onExit(name: string, exit: Exit): void {
    const wasGraceful = this.#programs.get(name)?.lastEnd?.stopped === true && exit.signal !== 'SIGKILL';
    this.#emit('program-exited', `${name} ${wasGraceful ? 'has stopped' : exitText(exit)}`);
    this.#supervision.exited(name, exit, this.#clock.now());
    if (!this.#supervision.names.includes(name)) this.#programs.delete(name);
  }

  #publish(): void {
    const published: PublishedStatus = { agent: this.#id, status: this.status() };
    const text = JSON.stringify(published);
    if (text === this.#lastPublishedJson || this.#isDetaching) return;
    writeJson(join(this.#directory, STATUS_FILE), published);
    this.#lastPublishedJson = text;
    this.#emitChanges(published.status);
  }

  #emitChanges({ programs, rollout, change }: AgentStatus): void {
    const states = new Map(programs.map(({ name, state }) => [name, state as string]));
    // The leading space keeps these two keys distinct from all program names.
    if (rollout !== null) states.set(' rollout', `${rollout.phase} ${rollout.to}`);
    if (change) states.set(' change', `${change.phase} ${change.to}`);
    for (const [name, state] of states) {
      if (this.#lastStates.get(name) === state) continue;
      if (state === 'ready') this.#emit('program-ready', `${name} is ready`);
      if (state === 'failed')
        this.#reportAndEmit(
          'program-failed',
          new QuorateError('program-failed', `${name} exited too often, and will not be restarted`),
        );
      if (name === ' rollout') this.#emit('rollout-changed', rolloutText(rollout!));
      if (name !== ' change') continue;
      if (change!.phase === 'reverted')
        this.#reportAndEmit('options-changed', new QuorateError('change-undone', changeText(change!)));
      else this.#emit('options-changed', changeText(change!));
    }
    this.#lastStates = states;
  }

  #reportAndEmit(event: string, error: unknown): void {
    this.#report(error);
    this.#emit(event, reasonOf(error));
  }

  #report(error: unknown): void {
    if (this.#settings.report !== undefined) this.#settings.report(error);
    else if (this.#listeners.size === 0) this.#warn(error);
  }

  /** Returns whether the agent has closed or left, and then reports the call. The folder may have another agent. */
  #reportIfEnded(): boolean {
    if (this.#isDetaching) this.#report(new ClosedError('the agent'));
    return this.#isDetaching;
  }

  #emit(name: string, message: string): void {
    for (const listener of this.#listeners) callListeners(() => listener({ name, message }));
  }

  /** Calls the listener for each event from now on. Returns a function that removes the listener. */
  readonly events = (listener: (event: AgentEvent) => void): (() => void) => {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  };

  /** Returns the status of the programs. Costs O(programs). */
  status(): AgentStatus {
    const programs = this.#supervision.names.map((name): ProgramStatus => {
      const program = this.#programs.get(name)!;
      return {
        name,
        state: this.#supervision.stateOf(name),
        version: program.version ?? program.assignedVersion,
        pid: program.run?.id?.pid ?? null,
        leader: program.notice.leader,
        says: program.statusText,
        ends: this.#supervision.exitCountOf(name),
        lastEnd: program.lastEnd && { ...program.lastEnd },
        run: program.run?.directory ?? null,
      };
    });
    return { pid: process.pid, programs, ...this.#assignments.status, problem: this.#problem };
  }

  /**
   * Resolves when all programs are ready, or have exited and will not restart.
   *
   * @throws QuorateError with code `program-failed` when the agent gives up on a program; ClosedError if the agent is
   * closed; the signal's reason if the signal aborts
   */
  async ready(options?: CallOptions): Promise<void> {
    const signal = checkSignal(checkOptionKeys('ready', options, 'signal')?.signal);
    for (;;) {
      if (this.#lifetime.isClosed || this.#isDetaching) throw new ClosedError('the agent');
      const { programs } = this.status();
      const failed = programs.find(({ state }) => state === 'failed');
      if (failed !== undefined)
        throw new QuorateError(
          'program-failed',
          `${failed.name} exited too often; its output is in ${this.#directory}`,
        );
      if (programs.every((program) => program.state === 'ready' || this.#isFinished(program))) return;
      await sleep(this.#clock, TICK_MS / 4, signal);
    }
  }

  /**
   * Whether a program has ended and is not meant to run again. That includes a `temporary` program that was stopped
   * because another exited.
   */
  #isFinished({ name, state }: ProgramStatus): boolean {
    if (state !== 'stopped') return state === 'exited';
    const { desiredPrograms } = this.#assignments;
    return desiredPrograms.some((program) => program.name === name && program.restart === 'temporary');
  }

  /**
   * Downloads a version and unpacks it with `tar`, for {@link Agent.deploy}. Does nothing if this archive is installed
   * already. A failure changes nothing.
   *
   * @throws QuorateError with code `no-versions` if the option `versions` is not set, or `no-such-version` if the
   *   download fails, the digest is wrong, a path leads out of the folder, or the folder has other contents;
   *   InvalidOptionError
   */
  async fetch(version: string, source: VersionSource, options?: CallOptions): Promise<void> {
    await this.downloads.fetch(version, source, checkSignal(checkOptionKeys('fetch', options, 'signal')?.signal));
  }

  /**
   * Starts upgrading all programs to a version, one after the other. The upgrade runs in the background, and rolls back
   * if the version is bad: see `rollout` in {@link Agent.status}.
   *
   * @throws QuorateError with code `no-versions` if the option `versions` is not set, `no-such-version` if the version
   * has no folder, or `rollout-running` if another upgrade has not yet reached its `watchMs` period
   */
  deploy(version: string): void {
    if (!this.#reportIfEnded()) this.#assignments.deploy(version, this.#rolloutMembers());
  }

  /**
   * Rolls back the upgrade in progress. If there is none, rolls back the change of program options in progress.
   *
   * @throws QuorateError with code `no-rollout` if neither is in progress
   */
  abort(): void {
    if (!this.#reportIfEnded()) this.#assignments.abort();
  }

  /** Restarts a program now. @throws InvalidOptionError if no program has this name */
  restart(program: string): void {
    if (this.#reportIfEnded()) return;
    const names = this.#assignments.desiredPrograms.map(({ name }) => name);
    if (!names.includes(program)) throw new InvalidOptionError('program', program, `one of ${names.join(', ')}`);
    this.#supervision.restart(program, this.#clock.now());
    this.#tick();
  }

  /**
   * Replaces the list of programs: starts new ones and stops those no longer listed. Programs whose `command`, `cwd` or
   * `env` changed restart one after the other, as in an upgrade, and roll back if that fails: see `change` in
   * {@link Agent.status}. Other options need no restart.
   *
   * @param versions - the version of each program, if the caller manages versions and the order of restarts; all
   * changes then apply at once
   * @throws InvalidOptionError
   */
  setPrograms(programs: Readonly<Record<string, ProgramOptions>>, versions?: Readonly<Record<string, string>>): void;
  /** @param deployed - the version of the fleet's last completed deploy @internal */
  setPrograms(programs: Record<string, ProgramOptions>, versions: Record<string, string>, deployed?: string): void;
  setPrograms(programs: Record<string, ProgramOptions>, versions?: Record<string, string>, deployed?: string): void {
    const desiredPrograms = checkPrograms(programs);
    if (this.#reportIfEnded() || this.#lifetime.isClosed) return;
    if (versions === undefined) this.#assignments.set(desiredPrograms);
    else {
      writeJson(join(this.#directory, ASSIGNED_FILE), programs, PRIVATE_MODE);
      this.#assignments.setExternal(desiredPrograms, versions, deployed);
    }
    this.#setDesiredPrograms(desiredPrograms);
    this.#assign();
    this.#tick();
  }

  /** Stops all programs, and resolves when all their processes have ended. Closing twice is harmless. */
  close(): Promise<void> {
    return this.#lifetime.close(() => this.#close());
  }

  async #close(): Promise<void> {
    if (this.#isDetaching) return this.leave();
    this.#setDesiredPrograms([]);
    this.#tick();
    while (this.#supervision.names.length > 0) {
      await sleep(this.#clock, TICK_MS / 4);
      if (this.#isDetaching) return this.leave(); // the programs and the folder belong to the next agent
    }
    rmSync(join(this.#directory, SESSION_FILE), { force: true });
    this.#assignments.clear();
    await this.leave();
  }

  /** Stops the agent but leaves its programs running. The next agent on the same folder takes them over. */
  async leave(): Promise<void> {
    if (this.#isDetaching) return this.#unlocked?.catch(() => {});
    this.#isDetaching = true;
    this.#cancelTick();
    this.#assignments.close();
    catchErrors(() => this.#publishShutdown()); // a full disk must not keep the folder locked
    await (this.#unlocked = this.downloads.close().then(this.#unlock));
    this.#releaseProcessHold();
  }

  #publishShutdown(): void {
    if (this.#lastPublishedJson === '') return;
    const published: PublishedStatus = { agent: this.#id, status: this.status(), hasLeft: true };
    writeJson(join(this.#directory, STATUS_FILE), published);
  }

  /** The same as `close`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
