import { InvalidOptionError } from '../../../base/core/errors.js';
import {
  checkFunction,
  checkNumber,
  checkOptionKeys,
  checkOptions,
  type NumberRange,
} from '../../../base/core/options.js';

/** The minimum and maximum of a value that is drawn uniformly at random. */
export type Range = readonly [least: number, most: number];

/**
 * Options over their defaults. Where the default is a range it must be one; a wrong number would stop time, or send it back.
 *
 * @param limits - of the numbers that are no ranges, by their names
 * @throws InvalidOptionError
 */
export function settingsOver<Settings extends { readonly [Name in keyof Settings]: number | Range }>(
  option: string,
  defaults: Settings,
  given: Partial<Settings> = {},
  limits: (name: string) => NumberRange,
): Settings {
  checkOptionKeys(option, checkOptions(option, given), Object.keys(defaults).join(' ') as never);
  const settings = { ...defaults };
  for (const name in defaults) {
    const value = given[name] ?? defaults[name];
    if (typeof defaults[name] === 'number') checkNumber(`${option}.${name}`, value, limits(name));
    else checkRange(`${option}.${name}`, value);
    settings[name] = value;
  }
  return settings;
}

function checkRange(name: string, value: unknown): void {
  const [least, most] = Array.isArray(value) ? (value as unknown[]) : [];
  const right = typeof least === 'number' && typeof most === 'number' && 0 <= least && least <= most && most < Infinity;
  if (!right) throw new InvalidOptionError(name, value, 'a minimum and a maximum in milliseconds, such as [1, 10]');
}

/** Returns a delay that is a number, of whatever size. @throws InvalidOptionError */
export function checkDelay(name: string, ms: number): number {
  if (typeof ms === 'number' && !Number.isNaN(ms)) return ms;
  throw new InvalidOptionError(name, ms, 'a number of milliseconds');
}

/**
 * What an async function does after its first `await` comes too late, and what it throws is not heard: a search or a simulation
 * would end as if all were well.
 *
 * @throws InvalidOptionError for what is not a function, or an async one
 */
export function checkSynchronous(name: string, value: unknown): void {
  checkFunction(name, value as () => unknown);
  if (Object.prototype.toString.call(value) === '[object AsyncFunction]')
    throw new InvalidOptionError(name, value, 'a function that is not async');
}
