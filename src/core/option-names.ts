import { QuorateError } from './errors.js';
import { checkOptions } from './options.js';

/**
 * Each option once: the compiler says when one is missing.
 *
 * @typeParam Options - the options of a call
 */
export type OptionNames<Options> = Readonly<Record<keyof Options, true>>;

/**
 * Refuses options that there are not: `secrets` in place of `secret` would open a port to everybody.
 *
 * @param call - the function that takes them, for the error message
 * @throws QuorateError with code `unknown-option`, which does not tell the value; InvalidOptionError when they are not an object
 */
export function checkOptionNames(call: string, options: object, names: Readonly<Record<string, true>>): void {
  const [problem] = unknownOptions(call, checkOptions('options', options), names, containing);
  if (problem !== undefined) throw new QuorateError('unknown-option', problem);
}

/** The shortest name that is a part of the given one, or has it as a part. */
function containing(name: string, known: string[]): string | undefined {
  const given = name.toLowerCase();
  return known
    .sort((a, b) => a.length - b.length)
    .find((other) => given.includes(other.toLowerCase()) || other.toLowerCase().includes(given));
}

/**
 * A message for each unknown option. It does not tell the value.
 *
 * @param guess - which of the known names was meant
 */
export function unknownOptions(
  call: string,
  options: object,
  names: Readonly<Record<string, true>>,
  guess: (name: string, known: string[]) => string | undefined,
): string[] {
  const known = Object.keys(names);
  return Object.keys(options)
    .filter((name) => !known.includes(name))
    .map((name) => {
      const meant = guess(name, known);
      const remedy = meant === undefined ? 'see its declaration for those that there are' : `did you mean ${meant}?`;
      return `${name} is not an option of ${call}; ${remedy}`;
    });
}
