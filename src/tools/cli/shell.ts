/** Helpers shared by all CLI commands: output, option parsing, usage errors and shutdown signals. */
import { parseArgs, type ParseArgsConfig } from 'node:util';
import { linkAbort } from '../../core/waiting/index.ts';
import { escapeControls } from './terminal.ts';

/** The output streams of a command. */
export interface Streams {
  readonly out: (text: string) => void;
  readonly error: (text: string) => void;
  /**
   * Whether `out` is a terminal. If so, control characters in values are escaped.
   *
   * @defaultValue `false`: values are printed unchanged
   */
  readonly isTerminal?: boolean;
  /** A signal that aborts when `out` is closed. It stops only those commands that do nothing but print. */
  readonly closed?: AbortSignal | undefined;
}

/** Prints a result, either as JSON with one object per line, or as text. */
export type PrintResult = (data: readonly object[], text: string) => void;

/** Creates a printer that writes JSON lines if `json` is set, and text otherwise. */
export function createPrinter(json: boolean, { out }: Pick<Streams, 'out'>): PrintResult {
  return (data, text) => out(json ? data.map((item) => `${escapeControls(JSON.stringify(item))}\n`).join('') : text);
}

/** Invalid command-line arguments. The message names the problem and the fix. */
export class UsageError extends Error {}

/** Creates a {@link UsageError} that points to `--help`. */
export function usageError(problem: string): UsageError {
  return new UsageError(`${problem}; see quorate --help`);
}

/** Formats an argument for an error message. Quotes it if it is empty, or contains whitespace or control characters. */
export function quoteArg(argument: string): string {
  return /^[^\s\p{C}]+$/u.test(argument) ? argument : JSON.stringify(argument);
}

type Parsed<Options extends ParseArgsConfig['options']> = ReturnType<
  typeof parseArgs<{ args: string[]; options: Options; allowPositionals: true }>
>;

/** Splits arguments into options and positionals. @throws UsageError */
export function parseOptions<Options extends NonNullable<ParseArgsConfig['options']>>(
  args: readonly string[],
  options: Options,
): Parsed<Options> {
  try {
    return parseArgs({ args: [...args], options, allowPositionals: true });
  } catch (error) {
    // Drop the advice that Node.js appends about arguments that start with a dash.
    throw usageError((error as Error).message.replace(/\. To specify a positional[^]*$/, ''));
  }
}

/** Parses a numeric option and checks its range. @throws UsageError */
export function parseNumberOption(option: string, text: string, max: number, min = 0): number {
  const number = Number(text);
  if (text.trim() !== '' && number >= min && number <= max) return number;
  throw usageError(`${option} must be a number from ${min} to ${max}, found ${quoteArg(text)}`);
}

/**
 * Returns a signal that aborts on SIGINT, SIGTERM or SIGHUP, with that name as its reason. Unlike `stopOnSignals`, this
 * lets the command choose its exit code after a graceful shutdown.
 *
 * @param extra - another signal that ends the command
 */
export function shutdownSignal(extra?: AbortSignal): AbortSignal {
  const controller = new AbortController();
  linkAbort(controller, [extra]);
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.once(name, () => controller.abort(name));
  return controller.signal;
}
