import { decodeVector, mergeVectors, type VersionVector } from '../../clock/vector.ts';
import { isQuorateError } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { Entry } from './store.ts';

/*
 * Stored format: versions up to 0.3.0 retired runs, that is, past incarnations of replicas. No replica starts a
 * retirement, but journals may hold some.
 *
 * Retirement garbage-collects runs that have no entries left. A retirement is an entry at the root of the store that
 * lists such runs, each with its last event. A replica that merges it drops those events, and sends the retirement
 * instead. Once all replicas have it, one of them removes it, and the runs are forgotten.
 *
 * A replica that was offline meanwhile could resurrect removed values of these runs. So retirements are counted as
 * events of a reserved actor: an odd number when a retirement begins, and the next even number when all replicas have
 * it. A replica that lacks the odd number missed the retirement.
 */

/** The reserved actor whose events count retirements. Real actors have longer names. */
export const RETIREMENTS: NodeId = '~';

/**
 * The minimum retirement count that a replica needs in order to sync with a group whose count is `count`. It is the odd
 * number with which the group's last completed retirement began, or 0 if there is none.
 */
export function neededRetirements(count: number): number {
  return Math.max(0, count % 2 === 0 ? count - 1 : count - 2);
}

/** All runs listed in the given retirements. */
export function retiredRuns(retirements: readonly Pick<Entry, 'value'>[]): VersionVector {
  return retirements.reduce<VersionVector>((runs, { value }) => mergeVectors(runs, decode(value)), {});
}

/** Decodes a retirement. A malformed retirement counts as empty, so that all replicas agree. */
function decode(value: Uint8Array): VersionVector {
  try {
    return decodeVector(value);
  } catch (error) {
    if (!isQuorateError(error, 'malformed')) throw error;
    return {};
  }
}
