/**
 * Checks that the objects that a user passes to a node, such as a state machine or a journal, follow their interfaces.
 */
import { isPromise } from '../../core/callback-results.ts';
import { InvalidOptionError } from '../../core/errors.ts';

/**
 * Checks that a user's state machine has `apply`, and both `snapshot` and `restore` if it uses snapshots.
 *
 * @throws InvalidOptionError
 */
export function checkStateMachine(stateMachine: unknown): void {
  checkMethods('stateMachine', stateMachine, ['apply'], 'an object with the method apply');
  const { apply, snapshot, restore, restoredFromBackup, appliedIndex } = stateMachine as Readonly<
    Record<string, unknown>
  >;
  if (apply === Reflect.get(Function.prototype, 'apply'))
    throw new InvalidOptionError(
      'stateMachine',
      stateMachine,
      'an object, such as { apply } or an instance of your class',
    );
  const isOnDisk = typeof appliedIndex === 'function';
  const needsSnapshots = isOnDisk || restoredFromBackup !== undefined;
  if (snapshot === undefined && restore === undefined && !needsSnapshots) return;
  const rest = needsSnapshots
    ? `since it has ${isOnDisk ? 'appliedIndex' : 'restoredFromBackup'}`
    : 'or with apply alone';
  checkMethods(
    'stateMachine',
    stateMachine,
    ['snapshot', 'restore'],
    `an object with the methods apply, snapshot, restore, ${rest}`,
  );
}

/** Checks the result of a journal's write. Without a promise, the node cannot know when the data is durable. */
export function checkWrite(method: string, returned: Promise<void>): Promise<void> {
  if (isPromise(returned)) return returned;
  throw new InvalidOptionError(
    `the result of journal.${method}`,
    returned,
    'a promise that resolves when the data is on disk',
  );
}

/** Checks that an option has these methods. A JavaScript caller may omit the option, or forget an `await`. */
function checkMethods(option: string, value: unknown, methods: readonly string[], allowed: string): void {
  const object = Object(value) as Readonly<Record<string, unknown>>;
  if (methods.every((method) => typeof object[method] === 'function')) return;
  const remedy = isPromise(value) ? '; this is a promise: await it' : '';
  throw new InvalidOptionError(option, value, allowed + remedy);
}
