/*
 * Compatibility: sagas that are listed in the option `transactions` resume at once, perhaps before the
 * program has initialized the variables that they use. So during startup, errors that suggest an uninitialized variable
 * are retried. A real bug still aborts its saga, only later. `Coordinator.work` needs none of this, so do not extend
 * it.
 */
import { isQuorateError } from '../../../base/core/errors.ts';
import { causesOf } from '../../../base/core/reason.ts';
import type { AnySaga } from './saga.ts';
import type { Registration } from './workers.ts';

/** How long after a saga is registered the program is assumed to be still initializing. */
const STARTING_MS = 300_000;

/** Tolerance for stores that round a transaction's age. */
const ROUNDING_MS = 5;

/**
 * Records a call of `start` or `run` for a saga that was listed in an option. The definition passed to that call
 * replaces the listed one, because a hot-reloaded module cannot list its saga again.
 */
export function recordSagaStart(registration: Registration | undefined, definition: AnySaga, now: number): void {
  if (registration?.listedAt === undefined) return;
  registration.startedAt ??= now;
  if (definition.options.version === registration.definition.options.version) registration.definition = definition;
}

/**
 * Returns the time at which startup is assumed to end, or `undefined` if the transaction needs no startup retries. It
 * needs none once that time has passed, or if it was created after the program's first call of `start` or `run` for
 * this saga, which shows that the program was ready.
 */
export function startupEndFor(
  { listedAt = -Infinity, startedAt = Infinity }: Registration,
  ageMs: number,
  now: number,
): number | undefined {
  const end = listedAt + STARTING_MS;
  return now < end && ageMs > now - startedAt + ROUNDING_MS ? end : undefined;
}

/**
 * Whether code has used a variable that has no value yet. Other `TypeError`s, such as those of `fetch`, do not count.
 *
 * @param isRepeatable - `false` if the user forbids another attempt of the step. A `TypeError` then does not count,
 *   since it may come from reading the step's response
 */
export function isUninitialized(error: unknown, { isRepeatable = true } = {}): boolean {
  return causesOf(error).some((cause) => {
    if (cause instanceof ReferenceError) return /initiali[sz]/.test(cause.message);
    const isBadValue = cause instanceof TypeError || isQuorateError(cause, 'invalid-option');
    return (
      isRepeatable &&
      isBadValue &&
      /\b(undefined|null|is not (a function|a constructor|iterable))\b/.test(cause.message)
    );
  });
}
