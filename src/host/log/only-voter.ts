import type { NodeId } from '../../core/node-id.ts';
import type { ProtocolDiagnostics } from './problems.ts';

/**
 * The number of microtasks to wait so that all nested async `open` calls have returned. It must stay below the number
 * that `VirtualClock.run` drains, which is twice this.
 */
const OPENING_MICROTASKS = 16;

/** Whether this member is the cluster's only voter. */
export function isOnlyVoter(id: NodeId, { voters }: ProtocolDiagnostics): boolean {
  return voters.length === 1 && voters[0] === id;
}

/**
 * Waits until `open` has returned to the caller. A sole voter becomes leader as soon as it starts, so its start is
 * delayed until the caller has had a chance to add listeners. This counts microtasks, because `Clock.soon` is a single
 * microtask in browsers and on a `VirtualClock`, and a timer would never fire on a paused clock.
 */
export async function waitForOpenToReturn(): Promise<void> {
  for (let turn = 0; turn < OPENING_MICROTASKS; turn++) await Promise.resolve();
}
