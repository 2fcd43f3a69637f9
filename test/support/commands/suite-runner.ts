import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';

const WORKER = fileURLToPath(new URL('./mutants-worker.ts', import.meta.url));
const START_MS = 120_000;

export type Outcome = 'passes' | 'fails' | 'hangs';

/**
 * Runs suites in a copy of the project. Vitest stays open between them, since it takes longer to start than most suites
 * to run.
 */
export class SuiteRunner {
  readonly #folder: string;
  readonly #budget: string;
  #child: ChildProcess | undefined;

  constructor(folder: string, budget: 'quick' | 'thorough') {
    this.#folder = folder;
    this.#budget = budget;
  }

  async run(suite: string, timeoutMs: number): Promise<Outcome> {
    const child = this.#child ?? (await this.#start());
    child.send(suite);
    try {
      const [passed] = await once(child, 'message', { signal: AbortSignal.timeout(timeoutMs) });
      return passed === true ? 'passes' : 'fails';
    } catch (error) {
      this.stop();
      if ((error as Error).name === 'AbortError') return 'hangs';
      throw error;
    }
  }

  /** Kills the whole process group, since a hung worker outlives its parent. The next run starts a new group. */
  stop(): void {
    try {
      if (this.#child !== undefined) process.kill(-this.#child.pid!, 'SIGKILL');
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
    }
    this.#child = undefined;
  }

  async #start(): Promise<ChildProcess> {
    // The Vitest configuration looks for `run` in the arguments.
    this.#child = fork(WORKER, ['run'], {
      cwd: this.#folder,
      execArgv: ['--conditions=quorate-source'],
      env: { ...process.env, TEST_SUITE: 'all', TEST_BUDGET: this.#budget },
      stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
      detached: true,
    });
    await once(this.#child, 'message', { signal: AbortSignal.timeout(START_MS) });
    return this.#child;
  }
}
