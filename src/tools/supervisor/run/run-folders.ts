import { copyFileSync, existsSync, mkdirSync, readdirSync, rmSync, statSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { OUTPUT } from './launch.js';

/** The folders of one program's runs, each named by a number and its start. */
export class RunFolders {
  readonly directory: string;

  constructor(directory: string) {
    this.directory = directory;
    mkdirSync(directory, { recursive: true, mode: 0o750 });
  }

  /** All of them, the last one first. */
  list(): readonly string[] {
    const names = (existsSync(this.directory) ? readdirSync(this.directory) : []).filter((name) => /^\d+-/.test(name));
    return names.sort((a, b) => numberOf(b) - numberOf(a)).map((name) => join(this.directory, name));
  }

  /** Makes one more, and removes old ones. */
  add(wallMs: number, keep: number): string {
    const runs = this.list();
    const last = runs[0] === undefined ? 0 : numberOf(runs[0].slice(this.directory.length + 1));
    const directory = join(this.directory, `${last + 1}-${new Date(wallMs).toISOString().replaceAll(':', '.')}`);
    mkdirSync(directory, { recursive: true, mode: 0o750 });
    for (const old of runs.slice(keep - 1)) rmSync(old, { recursive: true, force: true });
    return directory;
  }
}

function numberOf(name: string): number {
  return Number.parseInt(name, 10);
}

/**
 * Keeps the output of a run below twice this size. When it is too long it becomes `output.old`, and the program goes on at the beginning of its
 * file. What it writes in that moment is lost.
 */
export function limitOutput(run: string, maxBytes: number): void {
  const output = join(run, OUTPUT);
  const { size = 0 } = statSync(output, { throwIfNoEntry: false }) ?? {};
  if (size <= maxBytes) return;
  try {
    copyFileSync(output, `${output}.old`);
  } catch {
    rmSync(`${output}.old`, { force: true }); // the disk is full: what is new is worth more
  }
  truncateSync(output);
}
