import {
  appendFileSync,
  closeSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  openSync,
  readdirSync,
  readSync,
  rmSync,
  statSync,
  truncateSync,
} from 'node:fs';
import { join } from 'node:path';
import { OUTPUT } from './output.ts';

/** The folders of one program's executions ("runs"), each named by a sequence number and the start time. */
export class RunFolders {
  readonly directory: string;

  constructor(directory: string) {
    this.directory = directory;
    mkdirSync(directory, { recursive: true, mode: 0o750 });
  }

  /** Lists the run folders, newest first. */
  list(): readonly string[] {
    const names = (existsSync(this.directory) ? readdirSync(this.directory) : []).filter((name) => /^\d+-/.test(name));
    return names.sort((a, b) => numberOf(b) - numberOf(a)).map((name) => join(this.directory, name));
  }

  /** Creates the next run folder, and removes the oldest beyond `keep`. */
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
 * Rotates a run's output to `output.old` when it exceeds `maxBytes`, so that at most about twice that is kept. The
 * output writer cannot reopen the file, so this copies and truncates it. The program is suspended only while the last part is
 * copied and the file is truncated.
 *
 * @param suspend - runs an action while the program cannot write
 */
export function limitOutput(runFolder: string, maxBytes: number, suspend: (action: () => void) => void): void {
  const output = join(runFolder, OUTPUT);
  const old = `${output}.old`;
  const { size = 0 } = statSync(output, { throwIfNoEntry: false }) ?? {};
  if (size <= maxBytes) return;
  const tryCopy = (copy: () => void): boolean => {
    try {
      copy();
      return true;
    } catch {
      rmSync(old, { force: true }); // the disk is full: prefer new output over old
      return false;
    }
  };
  const isCopied = tryCopy(() => copyFileSync(output, old));
  suspend(() => {
    if (isCopied) tryCopy(() => copyRest(output, old));
    truncateSync(output);
  });
}

/** Appends to a copy the bytes that were written to the original since it was copied. */
function copyRest(from: string, to: string): void {
  const file = openSync(from, 'r');
  try {
    const bytes = Buffer.allocUnsafe(1 << 20);
    // Fix the end offset up front, in case a writer could not be suspended.
    for (let [offset, end] = [statSync(to).size, statSync(from).size]; offset < end;) {
      const length = readSync(file, bytes, 0, bytes.length, offset);
      if (length === 0) return;
      appendFileSync(to, bytes.subarray(0, length));
      offset += length;
    }
  } finally {
    closeSync(file);
  }
}
