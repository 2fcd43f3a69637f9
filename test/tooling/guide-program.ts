import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { freePorts } from '../e2e/process/free-ports.ts';

/** A process of a {@link GuideProgram}. */
export interface RunningProgram {
  readonly child: ChildProcess;
  /** The lines that the process has printed so far. */
  readonly printed: readonly string[];
  /** Resolves when this line has been printed. */
  said(text: string): Promise<void>;
}

/** Returns the JavaScript code blocks of a Markdown page. */
export function blocksOf(page: string): string[] {
  return Array.from(readFileSync(page, 'utf8').matchAll(/```js\n([^]*?)```/g), ([, block]) => block!);
}

/** A JavaScript program from the docs, set up in a temporary project that links to the built package. */
export class GuideProgram {
  readonly #env: NodeJS.ProcessEnv;
  readonly #folder = mkdtempSync(join(tmpdir(), 'quorate-guide-'));
  readonly #running: ChildProcess[] = [];

  private constructor(env: NodeJS.ProcessEnv) {
    this.#env = { ...process.env, ...env };
  }

  /** @param firstPort - the first of three consecutive ports in the program, which are replaced by free ports */
  static async open(source: string, firstPort: number, env: NodeJS.ProcessEnv = {}): Promise<GuideProgram> {
    execFileSync(process.execPath, ['scripts/build/when-needed.js'], { stdio: 'pipe' });
    const program = new GuideProgram(env);
    mkdirSync(join(program.#folder, 'node_modules'));
    symlinkSync(resolve('.'), join(program.#folder, 'node_modules/quorate'), 'dir');
    const ports = await freePorts(3);
    const text = ports.reduce((so, port, at) => so.replaceAll(`:${firstPort + at}`, `:${port}`), source);
    writeFileSync(join(program.#folder, 'program.mjs'), text);
    return program;
  }

  /** Starts the program. */
  start(...args: readonly string[]): RunningProgram {
    const child = spawn(process.execPath, ['program.mjs', ...args], {
      cwd: this.#folder,
      env: this.#env,
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    this.#running.push(child);
    const printed: string[] = [];
    const lines = createInterface({ input: child.stdout }).on('line', (line) => printed.push(line));
    const said = async (text: string): Promise<void> => {
      while (!printed.includes(text)) await once(lines, 'line');
    };
    return { child, printed, said };
  }

  /** Kills all running processes, and removes the project. */
  async close(): Promise<void> {
    const alive = this.#running.splice(0).filter((child) => child.kill('SIGKILL')); // `kill` returns false if the process has already exited
    await Promise.all(alive.map((child) => once(child, 'exit')));
    rmSync(this.#folder, { recursive: true, force: true });
  }
}
