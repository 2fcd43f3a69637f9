import { readdirSync } from 'node:fs';
import { SingleBar } from 'cli-progress';

/** Without a terminal, progress is printed once per this many test files. */
const LINE_FILES = 20;

/** Reports progress on standard error: a line per step, and a bar or periodic lines during the tests. */
export class MatrixProgress {
  readonly #start = performance.now();
  readonly #files: number;
  #bar: SingleBar | null = null;

  constructor(root: string, shards = 1) {
    const files = readdirSync(`${root}/test`, { recursive: true, encoding: 'utf8' }).filter((path) =>
      /(?<!\.long)\.test\.ts$/.test(path),
    );
    this.#files = Math.ceil(files.length / shards);
  }

  /** Logs the start of a step. */
  say(what: string): void {
    this.stop();
    const seconds = ((performance.now() - this.#start) / 1000).toFixed(1);
    process.stderr.write(`${seconds.padStart(7)} s  ${what}\n`);
  }

  /** Updates the number of finished test files. */
  tested(files: number): void {
    const done = Math.min(files, this.#files);
    if (!process.stderr.isTTY) {
      if (done > 0 && done % LINE_FILES === 0) this.#line(done);
      return;
    }
    this.#bar ??= this.#draw();
    this.#bar.update(done);
  }

  /** Removes the progress bar. */
  stop(): void {
    this.#bar?.stop();
    this.#bar = null;
  }

  #line(done: number): void {
    process.stderr.write(`           ${done} of ${this.#files} test files\n`);
  }

  #draw(): SingleBar {
    const bar = new SingleBar({
      stream: process.stderr,
      format: '           {bar} {value}/{total} test files',
      barsize: 30,
      hideCursor: true,
      clearOnComplete: true,
      gracefulExit: false, // the script handles Ctrl-C itself
    });
    bar.start(this.#files, 0);
    return bar;
  }
}
