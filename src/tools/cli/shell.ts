import { parseArgs, type ParseArgsConfig } from 'node:util';
import { linkAbort } from '../../base/waiting/index.js';
import { asText } from './terminal.js';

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

/** Prints a result: as data, an object a line, or for people. */
export type Tell = (data: readonly object[], text: string) => void;

/** @param json - whether the call has `--json` */
export function teller(json: boolean, { out }: Pick<Streams, 'out'>): Tell {
  return (data, text) => out(json ? data.map((one) => `${asText(JSON.stringify(one))}\n`).join('') : text);
}

/** The arguments are wrong. The message says which, and what is right. */
export class UsageError extends Error {}

/** A {@link UsageError} that ends with where to find help. */
export function wrong(what: string): UsageError {
  return new UsageError(`${what}; see quorate --help`);
}

/** An argument as an error shows it: in quotes where it could not be seen, or would look like several. */
export function shown(argument: string): string {
  return /^[^\s\p{C}]+$/u.test(argument) ? argument : JSON.stringify(argument);
}

type Parsed<Options extends ParseArgsConfig['options']> = ReturnType<
  typeof parseArgs<{ args: string[]; options: Options; allowPositionals: true }>
>;

/** Tells options from other arguments. @throws UsageError */
export function parseOptions<Options extends NonNullable<ParseArgsConfig['options']>>(
  args: readonly string[],
  options: Options,
): Parsed<Options> {
  try {
    return parseArgs({ args: [...args], options, allowPositionals: true });
  } catch (error) {
    // Node.js goes on with advice for arguments that begin with a dash.
    throw wrong((error as Error).message.replace(/\. To specify a positional[^]*$/, ''));
  }
}

/** The number that an option gives. @throws UsageError */
export function numberOf(option: string, text: string, max: number, min = 0): number {
  const number = Number(text);
  if (text.trim() !== '' && number >= min && number <= max) return number;
  throw wrong(`${option} must be a number from ${min} to ${max}, found ${shown(text)}`);
}

/**
 * A signal that aborts when the process is asked to end, with the name of the signal as its reason. The command then
 * stops in good order and chooses its exit code, which `stopOnSignals` would not let it do.
 *
 * @param also - ends the command too
 */
export function untilSignal(also?: AbortSignal): AbortSignal {
  const controller = new AbortController();
  linkAbort(controller, [also]);
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.once(name, () => controller.abort(name));
  return controller.signal;
}
