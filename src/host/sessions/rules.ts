import { QuorateError } from '../../core/errors.ts';

/*
 * The session rules decide when sessions expire or are evicted. Their version is part of the replicated state, so that
 * members of all releases agree. A log starts at version 1, and a command upgrades it by one version; a command that
 * skips a version has no effect on any member. A new log may only start with rules that all its members support.
 *
 * 1. The log time follows the highest timestamp, in bounded steps. A session beyond `maxSessions` evicts the least
 *    recently used session.
 * 2. The log time advances by the time elapsed on each client's clock. A session beyond `maxSessions` is refused,
 *    unless another session has expired.
 */

/** Stored format: every log starts under these rules. They must never change, because logs are replayed with them. */
export const FIRST_RULES = 1;

/** The newest rules that this release supports. */
export const NEWEST_RULES = 2;

/**
 * Throws for rules that this release does not support. Continuing with older rules would make this member's state
 * diverge.
 *
 * @throws QuorateError with code `unknown-rules`
 */
export function requireKnownRules(rules: number): void {
  if (rules <= NEWEST_RULES) return;
  const message = `this server knows the rules for sessions up to version ${NEWEST_RULES}, and the log needs ${rules}`;
  throw new QuorateError('unknown-rules', `${message}: install the version that the other servers have`);
}
