import { InvalidOptionError } from '../../base/core/errors.js';
import { isPromise } from '../../base/core/returned.js';

/** @throws InvalidOptionError */
export function checkStateMachine(stateMachine: unknown): void {
  const methods = ['apply', 'snapshot', 'restore'];
  checkMethods('stateMachine', stateMachine, methods, `an object with the methods ${methods.join(', ')}`);
}

/** A program without types may leave an option out, or forget to await what opens it. */
export function checkMethods(option: string, value: unknown, methods: readonly string[], allowed: string): void {
  const given = Object(value) as Readonly<Record<string, unknown>>;
  if (methods.every((method) => typeof given[method] === 'function')) return;
  const remedy = isPromise(value) ? '; this is a promise: await it' : '';
  throw new InvalidOptionError(option, value, allowed + remedy);
}
