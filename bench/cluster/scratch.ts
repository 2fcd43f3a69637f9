import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** Journals need a real disk: fsync may be a no-op in the system's temporary folder. */
const DATA = fileURLToPath(new URL('../.data/', import.meta.url));

/**
 * A temporary folder for a benchmark's data, and the processes that use it. A separate sweeper process kills them and
 * removes the folder however the benchmark exits, even by SIGKILL.
 */
export class Scratch {
  readonly directory: string;
  readonly #sweeper: ChildProcess;

  constructor(prefix: string) {
    mkdirSync(DATA, { recursive: true });
    this.directory = mkdtempSync(join(DATA, `${prefix}-`));
    // Detached, because Ctrl-C signals the whole process group and the sweeper must survive to clean up.
    this.#sweeper = fork(fileURLToPath(new URL('./sweeper.ts', import.meta.url)), [this.directory], {
      detached: true,
      execArgv: [], // do not inherit this process's flags
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    });
  }

  /** Registers a process to be killed when the benchmark exits. */
  watch({ pid }: ChildProcess): void {
    if (pid !== undefined) this.#sweeper.send(pid);
  }

  /** Kills the processes and removes the folder. */
  async end(): Promise<void> {
    if (this.#sweeper.exitCode !== null) return;
    const swept = once(this.#sweeper, 'exit');
    if (this.#sweeper.connected) this.#sweeper.disconnect();
    await swept;
  }
}
