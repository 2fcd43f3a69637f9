import { createHash } from 'node:crypto';
import { closeSync, existsSync, openSync, readSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { Clock } from '../../../base/core/clock.js';
import { isQuorateError, QuorateError } from '../../../base/core/errors.js';
import { reasonOf } from '../../../base/core/reason.js';
import { unlessThrown } from '../../../base/core/returned.js';
import { withLimit } from '../../../base/waiting/index.js';
import { NOTIFY_VARIABLE, parseNotice, type Notice } from '../notify.js';
import type { Exit } from '../restarts/supervision.js';
import { limitOutput, RunFolders } from '../run/run-folders.js';
import { Run } from '../run/run.js';
import type { Assignment } from './assignments.js';
import type { Program } from './options.js';
import { readJson, writeJson } from './state-files.js';

/** How the last run of a program ended. */
export interface EndedRun extends Exit {
  /** When the run ended, in ISO 8601. */
  readonly at: string;
  /** Whether the agent stopped the program. */
  readonly stopped: boolean;
}

/** How often an HTTP address is asked whether a program is ready, in milliseconds. */
const ASK_MS = 500;
const ANSWER_MS = 5000;
const MAX_NOTICE_BYTES = 1024;
const UNREADY: Required<Notice> = { ready: false, leader: false, status: '' };

/** Files of a run. */
const FILES = { spec: 'started-as', notice: 'notice', ended: 'ended' } as const;

/** One program of an agent: its folders, the run that it has now, and what that says. */
export class SupervisedProgram {
  readonly #folders: RunFolders;
  readonly #clock: Clock;
  #program: Program;
  #assigned: Assignment | null = null;
  #run: Run | null = null;
  #version: string | null = null;
  #notice = UNREADY;
  /** What its HTTP address answered last, and for which run. */
  #answer: { readonly run: Run; readonly problem: string | null } | null = null;
  #askAt = 0;
  #isAdopted = false;
  #ended: EndedRun | null = null;

  constructor(program: Program, directory: string, clock: Clock) {
    this.#program = program;
    this.#folders = new RunFolders(join(directory, program.name));
    this.#clock = clock;
  }

  get name(): string {
    return this.#program.name;
  }

  /** The run that it has now. */
  get run(): Run | null {
    return this.#run;
  }

  /** What runs now, or ran last. */
  get version(): string | null {
    return this.#version;
  }

  get notice(): Required<Notice> {
    return this.#notice;
  }

  get lastEnd(): EndedRun | null {
    return this.#ended;
  }

  /** What it says of itself, or else why its address does not count as ready. */
  get says(): string {
    const problem = this.#run !== null && this.#answer?.run === this.#run ? this.#answer.problem : null;
    return this.#notice.status || (problem === null ? '' : `its ready URL ${problem}`);
  }

  /** Whether an agent before has started it, and its HTTP address has not yet said how it is. */
  get isUnasked(): boolean {
    const { ready } = this.#program;
    return this.#isAdopted && this.#run !== null && ready !== 'started' && ready !== 'message' && this.#answer === null;
  }

  /** The version of its next start. */
  get assignedVersion(): string | null {
    return this.#assigned?.version ?? null;
  }

  /** Takes over other options, for the next stop and start. Returns whether it must start again for them. */
  assign(assignment: Assignment): boolean {
    const isOther = this.#assigned !== null && this.#assigned.key !== assignment.key;
    this.#assigned = assignment;
    this.#program = assignment.program;
    if (this.#run !== null) this.#run.stopMs = assignment.program.stopMs;
    return isOther;
  }

  /**
   * Finds what an agent before has started: `running` as it should, `outdated` when it should start again with other options, `ended`, or
   * `none`.
   */
  async adopt(version: string | null): Promise<'running' | 'outdated' | 'ended' | 'none'> {
    const [last] = this.#folders.list();
    if (last === undefined) return 'none';
    const [spec, started = ''] = readText(join(last, FILES.spec)).split('\n');
    this.#version = started === '' ? null : started;
    this.#ended = readJson(join(last, FILES.ended)) as EndedRun | null;
    if (this.#ended !== null) return 'ended';
    const run = await Run.adopt(last, this.#clock, this.#program.stopMs);
    if (run === 'none') return run;
    if (run === 'ended') {
      this.#end({ code: null, signal: null, stopped: false }, last);
      return run;
    }
    this.#run = run;
    this.#isAdopted = true;
    return spec === this.#specOf(version) ? 'running' : 'outdated';
  }

  /** Starts it. @throws whatever keeps it from starting */
  start(version: string | null, versions: string | null, keepRuns: number): void {
    const { command, env, stopMs, name } = this.#program;
    const directory = this.#folders.add(this.#clock.wall(), keepRuns);
    this.#notice = UNREADY;
    this.#version = version;
    writeFileSync(join(directory, FILES.spec), `${this.#specOf(version)}\n${version ?? ''}`);
    const home = version === null || versions === null ? process.cwd() : join(versions, version);
    const cwd = this.#cwdIn(home);
    const own = {
      QUORATE_PROGRAM: name,
      [NOTIFY_VARIABLE]: join(directory, FILES.notice),
      ...(version !== null && { QUORATE_VERSION: version }),
    };
    try {
      this.#run = Run.start({ directory, command, cwd, env: { ...inherited(), ...env, ...own } }, this.#clock, stopMs);
    } catch (error) {
      this.#end({ code: null, signal: null, error: reasonOf(error), stopped: false }, directory);
      throw error;
    }
  }

  #cwdIn(home: string): string {
    const { cwd } = this.#program;
    // Compatibility: a relative path that exists in the agent's working directory means that folder.
    return cwd !== null && existsSync(cwd) ? cwd : resolve(home, cwd ?? '');
  }

  /** The error to report if the program is about to change its version, but its paths lead into the former one. */
  stalePath(version: string | null, versions: string | null): QuorateError | null {
    if (versions === null || version === null || this.#version === null || version === this.#version) return null;
    const former = join(versions, this.#version);
    const paths = [resolve(this.#cwdIn(join(versions, version))), ...this.#program.command];
    if (!paths.some((path) => `${path}/`.startsWith(`${former}/`))) return null;
    const what = `${this.name} should run version ${version}, but its cwd or command is in ${former}`;
    return new QuorateError('invalid-option', `${what}; use a path relative to the version's folder`);
  }

  /** Waits for the end of the run. */
  async ended(): Promise<Exit> {
    const run = this.#run!;
    const exit = await run.ended();
    this.#run = null;
    this.#notice = UNREADY;
    this.#end({ ...exit, stopped: run.wasStopped }, run.directory);
    return exit;
  }

  #end(exit: Omit<EndedRun, 'at'>, directory: string): void {
    this.#ended = { ...exit, at: new Date(this.#clock.wall()).toISOString() };
    // If the disk is full or the folder was removed, the next agent finds out by itself that it has ended.
    unlessThrown(() => writeJson(join(directory, FILES.ended), this.#ended));
  }

  /** Looks at what the run says, and whether it has written too much. Returns whether it is ready. */
  look(outputBytes: number): boolean {
    const run = this.#run;
    if (run === null || run.id === null) return false;
    limitOutput(run.directory, outputBytes, (action) => run.hold(action));
    const text = readText(join(run.directory, FILES.notice));
    if (text !== '') this.#notice = parseNotice(text);
    const { ready } = this.#program;
    if (ready === 'started') return text === '' || this.#notice.ready;
    if (ready === 'message') return this.#notice.ready;
    if (this.#clock.now() >= this.#askAt) void this.#ask(ready, run);
    return this.#answer?.run === run && this.#answer.problem === null;
  }

  async #ask(url: string, run: Run): Promise<void> {
    this.#askAt = Infinity;
    this.#answer = { run, problem: await problemAt(url, this.#clock) };
    this.#askAt = this.#clock.now() + ASK_MS;
  }

  /** Tells whether a run was started with the same options. A hash, since they may contain secrets. */
  #specOf(version: string | null): string {
    const { command, cwd, env } = this.#program;
    return createHash('sha256')
      .update(JSON.stringify([command, cwd, env, version]))
      .digest('hex');
  }
}

/** Why an address does not count as ready; `null` when it does. Never tells the address, which may have a password. */
async function problemAt(url: string, clock: Clock): Promise<string | null> {
  const limit = { clock, timeoutMs: ANSWER_MS, what: 'the program', letsProcessEnd: true };
  try {
    const response = await withLimit(limit, (signal) => fetch(url, { signal, redirect: 'manual' }));
    await response.body?.cancel();
    return response.ok ? null : `answers with ${response.status}, not with 200 to 299`;
  } catch (error) {
    const { cause } = error as Error & { readonly cause?: NodeJS.ErrnoException };
    if (isQuorateError(error, 'timeout')) return `does not answer within ${ANSWER_MS} ms`;
    if (cause === undefined) return 'must not have a user or a password';
    return `does not answer: ${cause.code ?? cause.message}`;
  }
}

/** What a program gets from the agent's environment: not what is between the agent and systemd. */
function inherited(): NodeJS.ProcessEnv {
  const { NOTIFY_SOCKET: _socket, WATCHDOG_USEC: _time, WATCHDOG_PID: _pid, ...others } = process.env;
  return others;
}

/** The beginning of a file; nothing where there is none. */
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
