import { QuorateError } from './errors.ts';

/**
 * Asserts a condition that only a bug can make false. The check also runs in production: if a protocol state machine
 * throws, its driver stops it and discards its pending effects. Never assert a condition that a peer's message can make
 * false; drop that message instead.
 *
 * @throws QuorateError with code `invariant-broken`
 */
export function assertInvariant(holds: boolean, name: string): asserts holds {
  if (!holds) throw new QuorateError('invariant-broken', `invariant broken: ${name}`, { outcome: 'unknown' });
}
