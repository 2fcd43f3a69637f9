import { keyOf, type Path } from '../tree.js';

/** A file is not what its ending says. The message has nothing of the file: that may be a secret. */
export class LineError extends Error {
  readonly line: number;

  constructor(line: number, message: string) {
    super(message);
    this.line = line;
  }
}

/** Spaces that come with text from web pages and documents. */
export const ODD_SPACE = /[\u00a0\u2007\u202f]/;

/** An error with its likely cause, if the line has something that was copied along with the settings. */
export function explained(error: LineError, text: string): LineError {
  const { line, message } = error;
  const written = text.split('\n')[line - 1] ?? '';
  const fence = text.split('\n').findIndex((each) => /^(?:```|~~~)/.test(each)) + 1;
  if (fence > 0 && fence <= line) return new LineError(fence, 'a line is a Markdown code fence: remove it');
  if (ODD_SPACE.test(written))
    return new LineError(line, `a line has a no-break space: use a normal space (${message})`);
  return error;
}

/** What a file says, and the line of each setting. */
export interface ParsedFile {
  readonly values: unknown;
  /** Names that stand without a value. */
  readonly empty?: readonly Path[];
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
