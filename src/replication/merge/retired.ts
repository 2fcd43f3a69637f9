import { decodeVector, mergeVectors, type VersionVector } from '../../base/clock/vector.js';
import { isQuorateError } from '../../base/core/errors.js';
import type { NodeId } from '../../base/core/node-id.js';
import type { Entry } from './store.js';

/*
 * Compatibility: versions up to 0.3.0 retire runs. This one begins no retirement, but follows those in journals and of older peers.
 *
 * How runs of programs are forgotten of which nothing is left. A retirement is an entry at the root, above all names: it lists such runs, each
 * with its last event. A replica that takes it in drops those events, and tells others the retirement instead. When all have it, one
 * of them removes it: the runs are forgotten.
 *
 * A replica that was away meanwhile would take removed values of these runs for new ones. So retirements are counted as events of a run of
 * their own: an odd number when one begins, the next even one when all have it. A replica that lacks the odd one was away.
 */

/** The run whose events count the retirements. Others have a longer name. */
export const RETIREMENTS: NodeId = '~';

/** How many retirements a replica must have seen where `count` of them are known, so that it has missed none that has ended. */
export function neededRetirements(count: number): number {
  return Math.max(0, count % 2 === 0 ? count - 1 : count - 2);
}

/** All runs that some retirements list. */
export function retiredRuns(retirements: readonly Pick<Entry, 'value'>[]): VersionVector {
  return retirements.reduce<VersionVector>((runs, { value }) => mergeVectors(runs, decode(value)), {});
}

/** What is no retirement lists nothing, on all replicas. */
function decode(value: Uint8Array): VersionVector {
  try {
    return decodeVector(value);
  } catch (error) {
    if (!isQuorateError(error, 'malformed')) throw error;
    return {};
  }
}
