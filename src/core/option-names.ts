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
  const known = Object.keys(names).sort((a, b) => a.length - b.length);
  for (const name of Object.keys(checkOptions('options', options))) {
    if (known.includes(name)) continue;
    const given = name.toLowerCase();
    const meant = known.find((other) => given.includes(other.toLowerCase()) || other.toLowerCase().includes(given));
    const remedy = meant === undefined ? 'see its declaration for those that there are' : `did you mean ${meant}?`;
    throw new QuorateError('unknown-option', `${name} is not an option of ${call}; ${remedy}`);
  }
}
