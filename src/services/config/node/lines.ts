/** Line numbers and syntax errors, shared by the parsers of settings files. */
import { pathKey, type Path } from '../tree.ts';

/** A syntax error in a settings file. The message never quotes the file, which may contain secrets. */
export class LineError extends Error {
  readonly line: number;

  constructor(line: number, message: string) {
    super(message);
    this.line = line;
  }
}

/** No-break spaces, which are common in text pasted from web pages and documents. */
export const NO_BREAK_SPACE = /[\u00a0\u2007\u202f]/;

/**
 * Adds the likely cause to an error if the file has a copy-and-paste artifact: a Markdown code fence or a no-break
 * space.
 */
export function withLikelyCause(error: LineError, text: string): LineError {
  const { line, message } = error;
  const lineText = text.split('\n')[line - 1] ?? '';
  const fence = text.split('\n').findIndex((each) => /^(?:```|~~~)/.test(each)) + 1;
  if (fence > 0 && fence <= line) return new LineError(fence, 'a line is a Markdown code fence: remove it');
  if (NO_BREAK_SPACE.test(lineText))
    return new LineError(line, `a line has a no-break space: use a normal space (${message})`);
  return error;
}

/** The parsed values of a file, and the line number of each setting. */
export interface ParsedFile {
  readonly values: unknown;
  /** The paths of settings that are named without a value, such as `port:` in YAML. */
  readonly empty?: readonly Path[];
  readonly lineOf: (path: Path) => number | undefined;
}

/** Maps setting paths to line numbers. */
export class LineIndex {
  readonly #lines = new Map<string, number>();

  set(path: Path, line: number): void {
    this.#lines.set(pathKey(path), line);
  }

  get(path: Path): number | undefined {
    return this.#lines.get(pathKey(path));
  }
}

const LEADING_ZERO = /^[-+]?0[\d_]/;
const INTEGER = /^[-+]?\d+$/;

/** Rejects number literals that parsers disagree on (a leading zero), or that JavaScript cannot represent exactly. */
export function checkNumberLiteral(source: string, line: number): void {
  if (LEADING_ZERO.test(source)) throw new LineError(line, 'a number begins with 0: put it in quotes, or remove the 0');
  if (INTEGER.test(source) && !Number.isSafeInteger(Number(source)))
    throw new LineError(line, 'a number has too many digits to be exact: put it in quotes');
}
