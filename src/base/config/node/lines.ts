import { keyOf, type Path } from '../tree.js';

/** A file is not what its ending says. The message has nothing of the file: that may be a secret. */
export class LineError extends Error {
  readonly line: number;

  constructor(line: number, message: string) {
    super(message);
    this.line = line;
  }
}

/** What a file says, and the line of each setting. */
export interface ParsedFile {
  readonly values: unknown;
  readonly lineOf: (path: Path) => number | undefined;
}

/** In which lines settings stand. */
export class Lines {
  readonly #lines = new Map<string, number>();

  set(path: Path, line: number): void {
    this.#lines.set(keyOf(path), line);
  }

  get(path: Path): number | undefined {
    return this.#lines.get(keyOf(path));
  }
}

const ZERO = /^[-+]?0[\d_]/;
const WHOLE = /^[-+]?\d+$/;

/** Numbers that programs read differently, or that no number of JavaScript can hold. */
export function checkWritten(source: string, line: number): void {
  if (ZERO.test(source)) throw new LineError(line, 'a number begins with 0: put it in quotes, or remove the 0');
  if (WHOLE.test(source) && !Number.isSafeInteger(Number(source)))
    throw new LineError(line, 'a number has too many digits to be exact: put it in quotes');
}
