import { QuorateError } from './errors.js';

/**
 * Checks a condition that only a bug can break, in production too. A machine that throws is stopped by its driver, and
 * the effects of its turn are discarded. Never assert what a peer's message can make false: drop that message instead.
 *
 * @throws QuorateError with code `invariant-broken`
 */
export function assertInvariant(holds: boolean, name: string): asserts holds {
  if (!holds) throw new QuorateError('invariant-broken', `invariant broken: ${name}`, { outcome: 'unknown' });
}
