import type { NodeId } from '../../base/core/node-id.js';
import type { ProtocolStanding } from './problems.js';

/** Enough microtasks for a new node to reach the program through all async functions that open it. Half of what `VirtualClock.run` waits. */
const OPENING_MICROTASKS = 16;

/** Whether this member decides alone. */
export function isOnlyVoter(id: NodeId, { voters }: ProtocolStanding): boolean {
  return voters.length === 1 && voters[0] === id;
}

/**
 * The only voter leads in its first turn, and listeners that the program adds right after `open` must be told. `Clock.soon` is too early
 * for that where it is a microtask, as in browsers and on a `VirtualClock`, and a timer would not fire on a clock that stands still.
 */
export async function openReturned(): Promise<void> {
  for (let turn = 0; turn < OPENING_MICROTASKS; turn++) await Promise.resolve();
}
