import { InvalidOptionError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys, type NumberRange } from '../../../core/options.ts';

/** The minimum and maximum of a value that is drawn uniformly at random. */
export type Range = readonly [least: number, most: number];

/**
 * Validates settings, and fills in their defaults. A setting whose default is a range must be a range. An invalid
 * number could stop or reverse virtual time.
 *
 * @param limits - returns the limits of a numeric setting, by name
 * @throws InvalidOptionError
 */
export function resolveSettings<Settings extends { readonly [Name in keyof Settings]: number | Range }>(
  option: string,
  defaults: Settings,
  overrides: Partial<Settings> = {},
  limits: (name: string) => NumberRange,
): Settings {
  checkOptionKeys(option, overrides, Object.keys(defaults).join(' ') as never);
  const settings = { ...defaults };
  for (const name in defaults) {
    const value = overrides[name] ?? defaults[name];
    if (typeof defaults[name] === 'number') checkNumber(`${option}.${name}`, value, limits(name));
    else checkRange(`${option}.${name}`, value);
    settings[name] = value;
  }
  return settings;
}

function checkRange(name: string, value: unknown): void {
  const [min, max] = Array.isArray(value) ? (value as unknown[]) : [];
  const isValid = typeof min === 'number' && typeof max === 'number' && 0 <= min && min <= max && max < Infinity;
  if (!isValid) throw new InvalidOptionError(name, value, 'a minimum and a maximum in milliseconds, such as [1, 10]');
}

/** Checks that a delay is a number. Any value except NaN is allowed. @throws InvalidOptionError */
export function checkDelay(name: string, ms: number): number {
  if (typeof ms === 'number' && !Number.isNaN(ms)) return ms;
  throw new InvalidOptionError(name, ms, 'a number of milliseconds');
}

/**
 * Rejects async functions. Their work after the first `await` runs too late and their errors are lost, so a search or
 * simulation would wrongly pass.
 *
 * @throws InvalidOptionError if `value` is not a synchronous function
 */
export function checkSynchronous(name: string, value: unknown): void {
  if (Object.prototype.toString.call(value) === '[object AsyncFunction]')
    throw new InvalidOptionError(name, value, 'a function that is not async');
}
