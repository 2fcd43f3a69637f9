import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';

/** Options for running a child process. */
export interface RunOptions {
  readonly cwd: string;
  /** The process is killed after this time. */
  readonly timeoutMs: number;
  /** Overrides for the inherited environment variables. */
  readonly env?: Readonly<Record<string, string>>;
  /** Called with each line of its standard output. */
  readonly onLine?: (line: string) => void;
}

/** The result of a child process. */
export interface Ended {
  /** The exit code; `null` if the process was killed by a signal. */
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
  /** A description of the exit, for error messages. */
  readonly how: string;
}

/** Runs each child in its own process group, so that a timeout or abort also kills its descendants. */
export class Children {
  readonly #aborted: AbortSignal;
  readonly #temporary: string;

  /** @param temporary - the children's `TMPDIR`; npm leaves files there on some Node versions */
  constructor(aborted: AbortSignal, temporary: string) {
    this.#aborted = aborted;
    this.#temporary = temporary;
  }

  /** Rejects only when the signal aborts; a program that cannot be started ends with code 127. */
  async run(command: string, args: readonly string[], options: RunOptions): Promise<Ended> {
    this.#aborted.throwIfAborted();
    const child = spawn(command, args, {
      cwd: options.cwd,
      env: { ...process.env, TMPDIR: this.#temporary, ...options.env },
      stdio: ['ignore', 'pipe', 'pipe'],
      detached: true,
    });
    const output = { stdout: '', stderr: '' };
    child.stdout.on('data', (data: Buffer) => (output.stdout += data.toString()));
    child.stderr.on('data', (data: Buffer) => (output.stderr += data.toString()));
    if (options.onLine !== undefined) createInterface({ input: child.stdout }).on('line', options.onLine);
    const ended = new Promise<Ended>((resolve) => {
      child.once('error', ({ message }) => resolve({ code: 127, ...output, how: message }));
      child.once('close', (code, signal) => resolve({ code, ...output, how: `it ended with ${code ?? signal}` }));
    });
    return await this.#bounded(child.pid, ended, options.timeoutMs);
  }

  async #bounded(group: number | undefined, ended: Promise<Ended>, timeoutMs: number): Promise<Ended> {
    let late = false;
    const kill = (): void => killGroup(group);
    const timer = setTimeout(() => {
      late = true;
      kill();
    }, timeoutMs);
    this.#aborted.addEventListener('abort', kill);
    try {
      const end = await ended;
      this.#aborted.throwIfAborted();
      return late ? { ...end, code: null, how: `it did not end within ${timeoutMs / 1000} s` } : end;
    } finally {
      clearTimeout(timer);
      this.#aborted.removeEventListener('abort', kill);
    }
  }
}

function killGroup(group: number | undefined): void {
  if (group === undefined) return;
  try {
    process.kill(-group, 'SIGKILL');
  } catch {
    // the group has already exited
  }
}
