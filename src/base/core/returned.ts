import { InvalidOptionError } from './errors.js';

/** Whether a value is a promise, also one of another library or realm, which `instanceof` does not recognise. */
export function isPromise(value: unknown): value is PromiseLike<unknown> {
  return typeof value === 'object' && value !== null && 'then' in value && typeof value.then === 'function';
}

/** Whether a value is the result of a generator function, async or not. Its body runs only when it is read. */
export function isGenerator(value: unknown): boolean {
  return Object.prototype.toString.call(value).endsWith('Generator]');
}

/**
 * Checks the result of a user's function that cannot be awaited, and returns it. Unchecked, a promise would count as a
 * yes or as a key, whatever it resolves with.
 *
 * @param name - the option or argument that holds the function
 * @throws InvalidOptionError
 */
export function checkSync<Value>(name: string, returned: Value): Value {
  if (!isPromise(returned)) return returned;
  returned.then(null, () => {}); // the caller gets the error below
  throw new InvalidOptionError(`the result of ${name}`, returned, `a plain value, so ${name} must not be async`);
}
