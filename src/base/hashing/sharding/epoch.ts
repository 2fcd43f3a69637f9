import { MalformedError, QuorateError } from '../../core/errors.js';
import { checkNumber } from '../../core/options.js';
import { checkMap, type ShardMap } from './shard-map.js';

/**
 * A request has another epoch than this node. Code
 * `stale-epoch`: its sender must fetch the newer map and ask again. Code `unknown-epoch`: this node must. Nothing was done:
 * the outcome is `failed`.
 */
export class EpochMismatchError extends QuorateError {
  static override get name(): string {
    return 'EpochMismatchError';
  }

  /** The epoch of the request. */
  readonly theirs: number;
  /** The epoch of this node. */
  readonly ours: number;

  constructor(theirs: number, ours: number) {
    const [code, remedy] =
      theirs < ours ? ['stale-epoch', 'fetch the newer map'] : ['unknown-epoch', 'this node must fetch the newer map'];
    super(code, `the request has epoch ${theirs}, this node has epoch ${ours}: ${remedy}`);
    this.theirs = theirs;
    this.ours = ours;
  }
}

/**
 * Refuses a request that was made with another epoch: its shard may have been moved, split or merged. Call it before you
 * serve a key. O(1).
 *
 * @param theirs - the epoch in the request
 * @throws EpochMismatchError `stale-epoch` or `unknown-epoch`, with both numbers
 * @throws MalformedError for anything but an epoch
 */
export function checkEpoch(theirs: unknown, ours: number): void {
  checkNumber('ours', ours, { min: 1 });
  if (typeof theirs !== 'number' || !Number.isSafeInteger(theirs) || theirs < 1)
    throw new MalformedError('an epoch must be a whole number from 1');
  if (theirs !== ours) throw new EpochMismatchError(theirs, ours);
}

/**
 * The newer of two maps, so that a process never goes back, in whatever order maps arrive. Take maps only from trusted
 * senders: a forged map with a high epoch would shut out all later ones. O(1), and O(shards) for equal epochs.
 *
 * @throws InvalidOptionError for the JSON of a map: see {@link ShardMap.from}
 * @throws QuorateError `epoch-conflict` for different maps of one epoch: two processes changed the same map, so the place
 * where it is kept does not compare before it sets
 */
export function newerMap(ours: ShardMap, theirs: ShardMap): ShardMap {
  checkMap('ours', ours);
  checkMap('theirs', theirs);
  if (theirs.epoch !== ours.epoch) return theirs.epoch > ours.epoch ? theirs : ours;
  if (theirs !== ours && JSON.stringify(theirs) !== JSON.stringify(ours))
    throw new QuorateError('epoch-conflict', `there are two different maps of epoch ${ours.epoch}`);
  return ours;
}
