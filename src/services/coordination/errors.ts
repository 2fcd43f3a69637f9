import { QuorateError, type QuorateErrorOptions } from '../../core/errors.ts';
import type { WriteConditions } from './engine.ts';
import type { Guard } from './store.ts';

/** A session ended before its owner closed it. Code `session-lost`. Other processes may now hold its locks. */
export class SessionLostError extends QuorateError {
  static override get name(): string {
    return 'SessionLostError';
  }

  /** @internal */
  override ofQuorate?(): void {}

  /** @param options - `message` replaces the whole message, for a lock that has no session */
  constructor(why: string, options: QuorateErrorOptions & { readonly message?: string } = {}) {
    const { message = `the session is lost: ${why}; its keys and locks are gone, so take them again` } = options;
    super('session-lost', message, options);
  }
}

/**
 * Creates the `conflict` error: the key does not have the revision that the caller expected.
 *
 * @group Inner
 */
export function conflictError(key: string, ifRevision: bigint, options?: QuorateErrorOptions): QuorateError {
  const found = ifRevision === 0n ? 'exists already' : `does not have revision ${ifRevision}`;
  return new QuorateError(
    'conflict',
    `the key ${JSON.stringify(key)} ${found}; read it before you write again`,
    options,
  );
}

/**
 * Creates the `not-held` error: the lock of a guarded write is lost.
 *
 * @group Inner
 */
export function notHeldError({ key, token }: Guard, options?: QuorateErrorOptions): QuorateError {
  const message = `the lock ${JSON.stringify(key)} with token ${token} is no longer held; nothing was written`;
  return new QuorateError('not-held', message, options);
}

/**
 * Converts the reply to a conditional write into an error. `refusal` is the code of the condition that failed on the
 * server; any other value means success.
 *
 * @throws QuorateError if a condition failed
 */
export function requireWritten(refusal: unknown, key: string, { ifRevision, guard }: WriteConditions): void {
  if (refusal === 'conflict') throw conflictError(key, ifRevision!);
  if (refusal === 'not-held') throw notHeldError(guard!);
  if (refusal === 'session-lost') throw new SessionLostError('the engine has ended it');
}
