/**
 * Guards against mistakes in user-supplied callbacks, such as an async function or a generator where a plain function
 * is required.
 */
import { InvalidOptionError } from './errors.ts';
import { isObject } from './is-object.ts';
import { checkFunction } from './options.ts';

/** Whether a value is a thenable. Unlike `instanceof`, this recognises promises from other libraries and realms. */
export function isPromise(value: unknown): value is PromiseLike<unknown> {
  return isObject(value) && 'then' in value && typeof value.then === 'function';
}

/** Whether a value is the result of a generator function, async or not. Its body runs only when it is read. */
export function isGenerator(value: unknown): boolean {
  return Object.prototype.toString.call(value).endsWith('Generator]');
}

/**
 * Checks that a user's handler is a function, and returns it. Generator functions are rejected: calling one does not
 * run its body, so the handler would appear to succeed without doing its work.
 *
 * @throws InvalidOptionError
 */
export function checkHandler<F extends (...values: never[]) => unknown>(name: string, handler: F, allowed?: string): F {
  if (Object.prototype.toString.call(handler).endsWith('GeneratorFunction]'))
    throw new InvalidOptionError(
      name,
      handler,
      'a plain or async function, since the body of a generator would never run',
    );
  return checkFunction(name, handler, allowed);
}

/**
 * Returns the result of a user's synchronous callback, and throws if it is a promise. A promise would otherwise be
 * treated as true, or used as a key.
 *
 * @param name - the option or argument that holds the function
 * @throws InvalidOptionError
 */
export function checkSync<Value>(name: string, returned: Value): Value {
  if (!isPromise(returned)) return returned;
  void ignoreRejection(returned); // avoid an unhandled rejection; the error below reports the mistake
  throw new InvalidOptionError(`the result of ${name}`, returned, `a plain value, so ${name} must not be async`);
}

/** Returns a result that will not be awaited. If it is a promise, its rejection is marked as handled. */
export function ignoreRejection<Value>(returned: Value): Value {
  if (isPromise(returned)) returned.then(null, () => {});
  return returned;
}

/** The result of a call, or `undefined` if it throws. */
export function tryOrUndefined<Value>(action: () => Value): Value | undefined {
  try {
    return action();
  } catch {
    return undefined;
  }
}
