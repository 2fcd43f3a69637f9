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
export interface ProcessResult {
  /** The exit code; `null` if the process was killed by a signal. */
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
  /** A description of the exit, for error messages. */
  readonly how: string;
}

/** Runs each child in its own process group, so that a timeout or abort also kills its descendants. */
export class ProcessRunner {
  readonly #signal: AbortSignal;
  readonly #temporary: string;

  /** @param temporary - the children's `TMPDIR`; npm leaves files there on some Node versions */
  constructor(signal: AbortSignal, temporary: string) {
    this.#signal = signal;
    this.#temporary = temporary;
  }

  /** Rejects only when the signal aborts; a program that cannot be started ends with code 127. */
  async run(command: string, args: readonly string[], options: RunOptions): Promise<ProcessResult> {
    this.#signal.throwIfAborted();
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
    const exited = new Promise<ProcessResult>((resolve) => {
      child.once('error', ({ message }) => resolve({ code: 127, ...output, how: message }));
      child.once('close', (code, signal) => resolve({ code, ...output, how: `it ended with ${code ?? signal}` }));
    });
    return await this.#withTimeout(child.pid, exited, options.timeoutMs);
  }

  async #withTimeout(
    group: number | undefined,
    exited: Promise<ProcessResult>,
    timeoutMs: number,
  ): Promise<ProcessResult> {
    let timedOut = false;
    const kill = (): void => killGroup(group);
    const timer = setTimeout(() => {
      timedOut = true;
      kill();
    }, timeoutMs);
    this.#signal.addEventListener('abort', kill);
    try {
      const result = await exited;
      this.#signal.throwIfAborted();
      return timedOut ? { ...result, code: null, how: `it did not end within ${timeoutMs / 1000} s` } : result;
    } finally {
      clearTimeout(timer);
      this.#signal.removeEventListener('abort', kill);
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
