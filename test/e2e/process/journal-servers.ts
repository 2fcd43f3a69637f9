import { spawn, type ChildProcess } from 'node:child_process';
import { createInterface } from 'node:readline';
import { onTestFinished } from 'vitest';
import { bundledForTests } from './bundle.ts';
import type { ServerOptions } from './journal-server.ts';

type Line = Readonly<Record<string, unknown>>;

/** Starts the processes that the journal tests need. */
export interface JournalPrograms {
  /** Starts a Raft server process, which is killed when the test ends. */
  start(options: ServerOptions): Server;
  /** Runs the `quorate` CLI as a process. */
  quorate(...args: readonly string[]): Promise<CliResult>;
}

/** Bundles the server and the CLI. Call it at the top level of a test file. */
export function journalPrograms(): JournalPrograms {
  const program = bundledForTests(['test/e2e/process/journal-server.ts', 'src/tools/cli/main.ts']);
  return {
    start: (options) => new Server(program('journal-server'), options),
    quorate: (...args) => run(program('main'), args),
  };
}

/** A Raft server in a child process. */
export class Server {
  readonly lines: Line[] = [];
  readonly #process: ChildProcess;
  readonly #ended: Promise<unknown>;
  readonly #watchers = new Set<() => void>();

  constructor(program: string, options: ServerOptions) {
    const args = [program, JSON.stringify(options)];
    this.#process = spawn(process.execPath, args, { stdio: ['pipe', 'pipe', 'inherit'] });
    this.#ended = new Promise((resolve) => this.#process.once('close', resolve));
    createInterface({ input: this.#process.stdout! }).on('line', (line) => {
      this.lines.push(JSON.parse(line) as Line);
      for (const check of this.#watchers) check();
    });
    onTestFinished(() => this.kill());
  }

  /** Resolves with the first matching output line at index `from` or later. Only the test's timeout limits the wait. */
  async line(matches: (line: Line) => boolean, from = 0): Promise<Line> {
    return new Promise((resolve, reject) => {
      const check = (): void => {
        const found = this.lines.slice(from).find(matches);
        if (found === undefined) return;
        this.#watchers.delete(check);
        resolve(found);
      };
      this.#watchers.add(check);
      void this.#ended.then(() => reject(new Error(`the server ended; it said ${JSON.stringify(this.lines)}`)));
      check();
    });
  }

  /** Resolves with the first leader that the server reports. */
  async leader(): Promise<string> {
    return (await this.line(({ leader }) => typeof leader === 'string')).leader as string;
  }

  /** Sends a line and resolves with the response. Calls must not overlap. */
  async ask(text: string): Promise<Line> {
    const from = this.lines.length;
    this.#process.stdin!.write(`${text}\n`);
    return this.line((line) => 'stored' in line || 'lines' in line || 'error' in line, from);
  }

  /** Shuts the server down gracefully and waits for it to exit. */
  async stop(): Promise<void> {
    this.#process.stdin!.end();
    await this.#ended;
  }

  async kill(): Promise<void> {
    this.#process.kill('SIGKILL');
    await this.#ended;
  }
}

/** The exit code and output of a `quorate` CLI run. */
export interface CliResult {
  readonly code: number | null;
  readonly out: string;
  readonly error: string;
}

function run(program: string, args: readonly string[]): Promise<CliResult> {
  const child = spawn(process.execPath, [program, ...args], { stdio: ['ignore', 'pipe', 'pipe'] });
  onTestFinished(() => void child.kill('SIGKILL'));
  let [out, error] = ['', ''];
  child.stdout.on('data', (chunk: Buffer) => (out += chunk.toString()));
  child.stderr.on('data', (chunk: Buffer) => (error += chunk.toString()));
  return new Promise((resolve) => child.once('close', (code) => resolve({ code, out, error })));
}
