import { InvalidOptionError } from '../../base/core/errors.js';
import { isPromise } from '../../base/core/returned.js';

/** @throws InvalidOptionError */
export function checkStateMachine(stateMachine: unknown): void {
  checkMethods('stateMachine', stateMachine, ['apply'], 'an object with the method apply');
  const { snapshot, restore, restoredFromBackup } = stateMachine as Readonly<Record<string, unknown>>;
  if (snapshot === undefined && restore === undefined && restoredFromBackup === undefined) return;
  const rest = restoredFromBackup === undefined ? 'or with apply alone' : 'since it has restoredFromBackup';
  checkMethods(
    'stateMachine',
    stateMachine,
    ['snapshot', 'restore'],
    `an object with the methods apply, snapshot, restore, ${rest}`,
  );
}

/** Checks that an option has these methods. A JavaScript caller may omit the option, or forget an `await`. */
export function checkMethods(option: string, value: unknown, methods: readonly string[], allowed: string): void {
  const given = Object(value) as Readonly<Record<string, unknown>>;
  if (methods.every((method) => typeof given[method] === 'function')) return;
  const remedy = isPromise(value) ? '; this is a promise: await it' : '';
  throw new InvalidOptionError(option, value, allowed + remedy);
}
