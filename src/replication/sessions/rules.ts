import { QuorateError } from '../../base/core/errors.js';

/*
 * By which rules a log is applied is part of the replicated state: a log begins with the first ones, and a command switches to
 * the next ones, so that members of all versions agree. They come one at a time: a command for others does nothing anywhere. A log
 * may only begin with rules that all its members know: newer ones need a feature of their own in `FEATURES` of `core`, as these have.
 *
 * 1. Time is the greatest stamp, in steps. A session more than there may be displaces the one that was idle for longest.
 * 2. Each clock tells how much time has passed. A session more than there may be is refused, unless one was idle for the whole
 *    timeout.
 */

/** Those of the first version. They must never change: logs are replayed with them. */
export const FIRST_RULES = 1;

/** The newest that this version knows. */
export const NEWEST_RULES = 2;

/**
 * To go on by other rules than the other members would give this one another state.
 *
 * @throws QuorateError with code `unknown-rules`
 */
export function requireKnown(rules: number): void {
  if (rules <= NEWEST_RULES) return;
  const message = `this server knows the rules for sessions up to version ${NEWEST_RULES}, and the log needs ${rules}`;
  throw new QuorateError('unknown-rules', `${message}: install the version that the other servers have`);
}
