/** Guards against outdated shard maps. The epoch is the version number of a map, and grows with each change. */
import { MalformedError, QuorateError } from '../../core/errors.ts';
import { checkNumber } from '../../core/options.ts';
import { checkMap, type ShardMap } from './shard-map.ts';

/**
 * The epoch of a request differs from the epoch of this node. With code `stale-epoch`, the sender must fetch the newer
 * map and retry. With code `unknown-epoch`, this node must fetch the newer map. The outcome is `failed`: nothing was
 * done.
 */
export class EpochMismatchError extends QuorateError {
  static override get name(): string {
    return 'EpochMismatchError';
  }

  /** @internal */
  override ofQuorate?(): void {}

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
 * Throws if a request was made with a different epoch, because its shard may have been moved, split or merged. Call it
 * before you serve a key. O(1).
 *
 * @param theirs - the epoch in the request, as a number; convert a header with `Number()`
 * @throws EpochMismatchError with code `stale-epoch` if the epoch of the request is older, or `unknown-epoch` if it is
 * newer
 * @throws MalformedError if `theirs` is not a valid epoch
 */
export function checkEpoch(theirs: unknown, ours: number): void {
  checkNumber('ours', ours, { min: 1 });
  if (typeof theirs !== 'number' || !Number.isSafeInteger(theirs) || theirs < 1)
    throw new MalformedError('an epoch must be a positive whole number; convert a string with Number()');
  if (theirs !== ours) throw new EpochMismatchError(theirs, ours);
}

/**
 * Returns the newer of two maps, so that a process never reverts to an old map when maps arrive out of order. Accept
 * maps only from trusted senders: a forged map with a high epoch would block all later maps. O(1), or O(shards) for
 * equal epochs.
 *
 * @throws InvalidOptionError if given the JSON of a map; parse it with {@link ShardMap.from} first
 * @throws QuorateError `epoch-conflict` if two different maps have the same epoch. Two processes then changed the same
 * map, which means that it is stored without compare-and-set
 */
export function newerMap(ours: ShardMap, theirs: ShardMap): ShardMap {
  checkMap('ours', ours);
  checkMap('theirs', theirs);
  if (theirs.epoch !== ours.epoch) return theirs.epoch > ours.epoch ? theirs : ours;
  if (theirs !== ours && JSON.stringify(theirs) !== JSON.stringify(ours))
    throw new QuorateError(
      'epoch-conflict',
      `there are two different maps of epoch ${ours.epoch}; store the map with compare-and-set`,
    );
  return ours;
}
