import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { ExampleError, UsageError } from '../helpers/errors.ts';

/** The server processes and their temporary folder. Disposing kills the processes and removes the folder. */
export class Servers implements AsyncDisposable {
  readonly folder: string;
  /** Rejects when a process exits unexpectedly. */
  readonly failed: Promise<never>;
  readonly #log: string | undefined;
  readonly #running = new Map<string, ChildProcess>();
  #fail!: (error: Error) => void;
  #isClosed = false;

  /** @param log - the file for the servers' output */
  constructor(log: string | undefined) {
    try {
      if (log !== undefined) writeFileSync(log, '');
    } catch (error) {
      throw new UsageError(`--log ${log} cannot be written: ${(error as Error).message}`);
    }
    this.#log = log;
    this.folder = mkdtempSync(join(tmpdir(), 'quorate-kubernetes-store-'));
    this.failed = new Promise((_, reject) => (this.#fail = reject));
    this.failed.catch(() => {}); // Ctrl-C also makes the servers exit
  }

  /** @param onLine - receives each line of the server's standard output, until it is killed */
  start(name: string, command: string, args: readonly string[], onLine?: (line: string) => void): void {
    if (this.#isClosed) throw new ExampleError('the run is over');
    const child = spawn(command, args, { stdio: ['ignore', 'pipe', 'pipe'] });
    const isCurrent = (): boolean => this.#running.get(name) === child;
    let lastLine = '';
    for (const input of [child.stdout, child.stderr]) {
      createInterface({ input }).on('line', (line) => {
        lastLine = line;
        if (this.#log !== undefined) appendFileSync(this.#log, `${name}: ${line}\n`);
        if (input === child.stdout && isCurrent()) onLine?.(line);
      });
    }
    child.on('error', (error) => (lastLine = error.message));
    child.on('close', (code, signal) => {
      if (!isCurrent()) return;
      this.#running.delete(name);
      this.#fail(new ExampleError(`${name} ended with ${code ?? signal}: ${lastLine}`));
    });
    this.#running.set(name, child);
  }

  /** Sends SIGKILL, and resolves when the process is gone. */
  async kill(name: string): Promise<void> {
    const child = this.#running.get(name);
    if (child === undefined) return;
    child.kill('SIGKILL');
    this.#running.delete(name);
    await once(child, 'close');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#running.keys()].map((name) => this.kill(name)));
    rmSync(this.folder, { recursive: true, force: true });
  }
}
