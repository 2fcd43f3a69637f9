import { InvalidOptionError } from '../../base/core/errors.js';

/** @throws InvalidOptionError */
export function checkStateMachine(stateMachine: unknown): void {
  const methods = ['apply', 'snapshot', 'restore'];
  checkMethods('stateMachine', stateMachine, methods, `an object with the methods ${methods.join(', ')}`);
}

/** A program without types may leave an option out, or forget to await what opens it. */
export function checkMethods(option: string, value: unknown, methods: readonly string[], allowed: string): void {
  const given = Object(value) as Readonly<Record<string, unknown>>;
  if (methods.every((method) => typeof given[method] === 'function')) return;
  const remedy = typeof given.then === 'function' ? '; this is a promise: await it' : '';
  throw new InvalidOptionError(option, value, allowed + remedy);
}

/** Whether a value is a promise, also one of another library or realm, which `instanceof` does not recognise. */
export function isPromise(value: unknown): value is PromiseLike<unknown> {
  return typeof value === 'object' && value !== null && 'then' in value && typeof value.then === 'function';
}
