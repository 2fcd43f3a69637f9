import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { availableParallelism } from 'node:os';
import { fileURLToPath } from 'node:url';
import type { ExploreReport, ExploreRun } from './explore-run.ts';

const WORKER = fileURLToPath(new URL('./explore-worker.ts', import.meta.url));

/** Runs each exploration in a child process, with at most one process per core. */
export class ExplorePool {
  readonly #runs: readonly ExploreRun[];
  readonly #reports: (ExploreReport | undefined)[] = [];
  readonly #children = new Set<ChildProcess>();
  #next = 0;
  #ended = false;
  #reportedCount = 0;

  constructor(runs: readonly ExploreRun[]) {
    this.#runs = runs;
  }

  /** Calls `onReport` for each run in order, as soon as all earlier runs have been reported. */
  async run(onReport: (report: ExploreReport) => void): Promise<void> {
    const count = Math.min(availableParallelism(), this.#runs.length);
    try {
      await Promise.all(Array.from({ length: count }, () => this.#work(onReport)));
    } finally {
      await this.end();
    }
  }

  /** Kills all child processes. */
  async end(): Promise<void> {
    this.#ended = true;
    const running = [...this.#children].filter(({ exitCode, signalCode }) => exitCode === null && signalCode === null);
    const ended = running.map((child) => once(child, 'exit'));
    for (const child of running) child.kill('SIGKILL');
    await Promise.all(ended);
  }

  async #work(onReport: (report: ExploreReport) => void): Promise<void> {
    while (this.#next < this.#runs.length && !this.#ended) {
      const index = this.#next++;
      const report = await this.#explore(this.#runs[index]!);
      if (report === null) return;
      this.#reports[index] = report;
      for (
        let next = this.#reports[this.#reportedCount];
        next !== undefined;
        next = this.#reports[this.#reportedCount]
      ) {
        this.#reportedCount++;
        onReport(next);
      }
    }
  }

  /** Resolves with `null` if the pool was ended first. */
  async #explore(run: ExploreRun): Promise<ExploreReport | null> {
    const child = fork(WORKER, { stdio: ['ignore', 'ignore', 'inherit', 'ipc'] });
    this.#children.add(child);
    let report: ExploreReport | null = null;
    child.once('message', (message) => (report = message as ExploreReport));
    child.send(run);
    const [code] = (await once(child, 'exit')) as [number | null];
    this.#children.delete(child);
    if (report === null && !this.#ended)
      throw new Error(`${run.model} ${run.size} ended with exit code ${code} and no result`);
    return report;
  }
}
