import { checkFunction } from '../../base/core/options.js';
import { warnOnce } from '../../base/core/report.js';
import { isPromise } from '../../base/core/returned.js';

/** Warns once of a wrong value with which a program may still work. It shows only the type, since keys may be secret. */
export function warnOfValue(name: string, value: unknown, allowed: string): void {
  if (isPromise(value)) value.then(null, () => {}); // nobody awaits it
  const found = isPromise(value) ? 'a promise, which is not awaited' : `a wrong value of type ${typeof value}`;
  warnOnce(name, 'invalid-option', () => `${name} is ${found}; it must be ${allowed}`);
}

/** Returns the result of a user's predicate, and warns if it is a promise. */
export function warnIfAsync<Value>(name: string, returned: Value): Value {
  if (isPromise(returned)) warnOfValue(`the result of ${name}`, returned, 'true or false');
  return returned;
}

/** Reads a yes or no. The text `'false'`, as from the environment, is a no. An unclear yes gets a warning. */
export function readFlag(name: string, value: unknown): boolean {
  if (!value || value === 'false' || value === '0') return false;
  if (value !== true) warnOfValue(name, value, 'true or false');
  return true;
}

/** Warns of an object as the key of a limit: equal objects are not counted together, nor different ones kept apart. */
export function warnIfObject(key: unknown): void {
  if (typeof key === 'object' && key !== null) warnOfValue('the key of a limit', key, 'a string');
}

/** Reads an option such as `now` or `random`. A user's function gets a warning when it does not return a number. */
export function numberSource(name: string, given: (() => number) | undefined, byDefault: () => number): () => number {
  if (given === undefined || given === null) return byDefault;
  checkFunction(name, given);
  return () => {
    const value: unknown = given();
    const number = Number(value);
    if (Number.isNaN(number)) warnOfValue(`the result of ${name}`, value, 'a number');
    return number;
  };
}
