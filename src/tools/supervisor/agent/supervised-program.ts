/**
 * Starts, adopts and monitors one program of a supervisor agent. A run is one execution of the program, with its own
 * folder. A notice is the status that the program reports through a file in that folder.
 */
import { createHash } from 'node:crypto';
import { closeSync, existsSync, openSync, readSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { tryOrUndefined } from '../../../core/callback-results.ts';
import type { Clock } from '../../../core/clock.ts';
import { isQuorateError, QuorateError } from '../../../core/errors.ts';
import { reasonOf } from '../../../core/reason.ts';
import { withTimeout } from '../../../core/waiting/index.ts';
import { platformFetch } from '../../../engines/client/platform-fetch.ts';
import { NOTIFY_VARIABLE, parseNotice, type Notice } from '../notify.ts';
import type { Exit } from '../restarts/supervision.ts';
import { limitOutput, RunFolders } from '../run/run-folders.ts';
import { Run } from '../run/run.ts';
import type { Assignment } from './assignments.ts';
import type { Program } from './options.ts';
import { readJson, writeJson } from './state-files.ts';

/** How the last run of a program ended. */
export interface EndedRun extends Exit {
  /** When the run ended, in ISO 8601. */
  readonly at: string;
  /** Whether the agent stopped the program. */
  readonly stopped: boolean;
}

/** The interval of HTTP readiness probes, in milliseconds. */
const PROBE_INTERVAL_MS = 500;
const PROBE_TIMEOUT_MS = 5000;
const MAX_NOTICE_BYTES = 1024;
const NOT_READY_NOTICE: Required<Notice> = { ready: false, leader: false, status: '' };

/** The names of the files in a run's folder. */
const FILES = { spec: 'started-as', notice: 'notice', ended: 'ended' } as const;

/** One of an agent's programs, with its current run and the result of its last run. */
export class SupervisedProgram {
  readonly #folders: RunFolders;
  readonly #clock: Clock;
  #program: Program;
  #assignment: Assignment | null = null;
  #run: Run | null = null;
  #version: string | null = null;
  #notice = NOT_READY_NOTICE;
  /** The result of the last readiness probe, and the run that it applies to. */
  #lastProbe: { readonly run: Run; readonly problem: string | null } | null = null;
  #nextProbeAt = 0;
  #isAdopted = false;
  /** The version folder that the last start needed but did not find; otherwise `null`. */
  #missingFolder: string | null = null;
  #lastExit: EndedRun | null = null;

  constructor(program: Program, directory: string, clock: Clock) {
    this.#program = program;
    this.#folders = new RunFolders(join(directory, program.name));
    this.#clock = clock;
  }

  get name(): string {
    return this.#program.name;
  }

  /** The current run, or `null` if the program is not running. */
  get run(): Run | null {
    return this.#run;
  }

  /** The version of the current or most recent run. */
  get version(): string | null {
    return this.#version;
  }

  get notice(): Required<Notice> {
    return this.#notice;
  }

  get lastEnd(): EndedRun | null {
    return this.#lastExit;
  }

  /** The status text that the program reported, or else why its readiness probe fails. */
  get statusText(): string {
    const problem = this.#run !== null && this.#lastProbe?.run === this.#run ? this.#lastProbe.problem : null;
    return this.#notice.status || (problem === null ? '' : `its ready URL ${problem}`);
  }

  /** Whether the program was adopted from a previous agent, and its first readiness probe has not finished. */
  get awaitsFirstProbe(): boolean {
    const { ready } = this.#program;
    return (
      this.#isAdopted && this.#run !== null && ready !== 'started' && ready !== 'message' && this.#lastProbe === null
    );
  }

  /** The version for the next start. */
  get assignedVersion(): string | null {
    return this.#assignment?.version ?? null;
  }

  /** Sets the options for the next stop and start. Returns whether they require a restart. */
  assign(assignment: Assignment): boolean {
    const hasChanged = this.#assignment !== null && this.#assignment.key !== assignment.key;
    this.#assignment = assignment;
    this.#program = assignment.program;
    if (this.#run !== null) this.#run.stopMs = assignment.program.stopMs;
    return hasChanged;
  }

  /**
   * Adopts the run that a previous agent started. Returns `running` if it is up to date, `outdated` if it must restart
   * with new options, `ended`, or `none`.
   */
  async adopt(version: string | null): Promise<'running' | 'outdated' | 'ended' | 'none'> {
    const [lastRunFolder] = this.#folders.list();
    if (lastRunFolder === undefined) return 'none';
    const [spec, startedVersion = ''] = readText(join(lastRunFolder, FILES.spec)).split('\n');
    this.#version = startedVersion === '' ? null : startedVersion;
    this.#lastExit = readJson(join(lastRunFolder, FILES.ended)) as EndedRun | null;
    if (this.#lastExit !== null) return 'ended';
    const run = await Run.adopt(lastRunFolder, this.#clock, this.#program.stopMs);
    if (run === 'none') return run;
    if (run === 'ended') {
      this.#recordExit({ code: null, signal: null, stopped: false }, lastRunFolder);
      return run;
    }
    this.#run = run;
    this.#isAdopted = true;
    return spec === this.#fingerprintOf(version) ? 'running' : 'outdated';
  }

  /** Starts a new run. @throws any error that prevents the start */
  start(version: string | null, versions: string | null, keepRuns: number): void {
    const { command, env, stopMs, name } = this.#program;
    const directory = this.#folders.add(this.#clock.wall(), keepRuns);
    this.#notice = NOT_READY_NOTICE;
    this.#version = version;
    writeFileSync(join(directory, FILES.spec), `${this.#fingerprintOf(version)}\n${version ?? ''}`);
    const baseFolder = version === null || versions === null ? process.cwd() : join(versions, version);
    this.#missingFolder = existsSync(baseFolder) ? null : baseFolder;
    const cwd = resolve(baseFolder, this.#program.cwd ?? '');
    const agentEnv = {
      QUORATE_PROGRAM: name,
      [NOTIFY_VARIABLE]: join(directory, FILES.notice),
      ...(version !== null && { QUORATE_VERSION: version }),
    };
    try {
      this.#run = Run.start(
        { directory, command, cwd, env: { ...inheritedEnv(), ...env, ...agentEnv } },
        this.#clock,
        stopMs,
      );
    } catch (error) {
      this.#recordExit({ code: null, signal: null, error: reasonOf(error), stopped: false }, directory);
      throw error;
    }
  }

  /**
   * Whether to restart the program now, because its last start failed for lack of a version folder and that folder has
   * since appeared. Returns `true` at most once per failed start.
   */
  takeArrivedVersion(): boolean {
    if (this.#run !== null || this.#missingFolder === null || !existsSync(this.#missingFolder)) return false;
    this.#missingFolder = null;
    if (this.#program.restart === 'temporary') return this.#lastExit?.error !== undefined; // it must not run twice
    return this.#lastExit?.code !== 0;
  }

  /**
   * Returns an error to report if the program is changing version, but its `cwd` or command still points into the
   * old version.
   */
  stalePath(version: string | null, versions: string | null): QuorateError | null {
    if (versions === null || version === null || this.#version === null || version === this.#version) return null;
    const oldVersionFolder = join(versions, this.#version);
    const paths = [resolve(versions, version, this.#program.cwd ?? ''), ...this.#program.command];
    if (!paths.some((path) => `${path}/`.startsWith(`${oldVersionFolder}/`))) return null;
    const problem = `${this.name} should run version ${version}, but its cwd or command is in ${oldVersionFolder}`;
    return new QuorateError('invalid-option', `${problem}; use a path relative to the version's folder`);
  }

  /** Waits for the end of the run. */
  async ended(): Promise<Exit> {
    const run = this.#run!;
    const exit = await run.ended();
    this.#run = null;
    this.#notice = NOT_READY_NOTICE;
    this.#recordExit({ ...exit, stopped: run.wasStopped }, run.directory);
    return exit;
  }

  #recordExit(exit: Omit<EndedRun, 'at'>, directory: string): void {
    this.#lastExit = { ...exit, at: new Date(this.#clock.wall()).toISOString() };
    // Best effort: if the disk is full or the folder is gone, the next agent detects the exit by itself.
    tryOrUndefined(() => writeJson(join(directory, FILES.ended), this.#lastExit));
  }

  /** Reads the run's notice, and rotates its output if necessary. Returns whether the program is ready. */
  poll(outputBytes: number): boolean {
    const run = this.#run;
    if (run === null || run.id === null) return false;
    limitOutput(run.directory, outputBytes, (action) => run.suspendDuring(action));
    const text = readText(join(run.directory, FILES.notice));
    if (text !== '') this.#notice = parseNotice(text);
    const { ready } = this.#program;
    if (ready === 'started') return text === '' || this.#notice.ready;
    if (ready === 'message') return this.#notice.ready;
    if (this.#clock.now() >= this.#nextProbeAt) void this.#probe(ready, run);
    return this.#lastProbe?.run === run && this.#lastProbe.problem === null;
  }

  async #probe(url: string, run: Run): Promise<void> {
    this.#nextProbeAt = Infinity;
    this.#lastProbe = { run, problem: await probeUrl(url, this.#clock) };
    this.#nextProbeAt = this.#clock.now() + PROBE_INTERVAL_MS;
  }

  /** Returns a fingerprint of the start options, to detect changes. It is a hash because they may contain secrets. */
  #fingerprintOf(version: string | null): string {
    const { command, cwd, env } = this.#program;
    return createHash('sha256')
      .update(JSON.stringify([command, cwd, env, version]))
      .digest('hex');
  }
}

/**
 * Probes a readiness URL. Returns the problem, or `null` if it is ready. Never includes the URL, which may contain a
 * password.
 */
async function probeUrl(url: string, clock: Clock): Promise<string | null> {
  const timeoutOptions = { clock, timeoutMs: PROBE_TIMEOUT_MS, what: 'the program', letsProcessExit: true };
  try {
    const response = await withTimeout(timeoutOptions, (signal) => platformFetch(url, { signal, redirect: 'manual' }));
    await response.body?.cancel();
    return response.ok ? null : `answers with ${response.status}, not with 200 to 299`;
  } catch (error) {
    const { cause } = error as Error & { readonly cause?: NodeJS.ErrnoException };
    if (isQuorateError(error, 'timeout')) return `does not answer within ${PROBE_TIMEOUT_MS} ms`;
    if (cause === undefined) return 'must not have a user or a password';
    return `does not answer: ${cause.code ?? cause.message}`;
  }
}

/** Returns the agent's environment without the variables that systemd meant for the agent. */
function inheritedEnv(): NodeJS.ProcessEnv {
  const { NOTIFY_SOCKET: _socket, WATCHDOG_USEC: _time, WATCHDOG_PID: _pid, ...others } = process.env;
  return others;
}

/** Reads the start of a file. Returns `''` if the file cannot be opened. */
function readText(path: string): string {
  let file: number;
  try {
    file = openSync(path, 'r');
  } catch {
    return '';
  }
  try {
    const bytes = Buffer.alloc(MAX_NOTICE_BYTES);
    return bytes.toString('utf8', 0, readSync(file, bytes));
  } finally {
    closeSync(file);
  }
}
