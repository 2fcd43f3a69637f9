import { pickOptions } from '../../core/options.ts';
import { isPair, type ReadWriteSystem } from '../pairs.ts';
import type { QuorumSystem } from '../system.ts';
import type { MembersFigures } from './members.ts';
import { minimalQuorums, type MinimalQuorumsOptions } from './minimal-quorums.ts';
import { requireResilience } from './no-strategy.ts';
import { Strategy, type WeightedQuorums } from './strategy.ts';

/** Options of {@link uniformStrategy}. */
export interface UniformStrategyOptions extends MinimalQuorumsOptions {
  readonly system: QuorumSystem | ReadWriteSystem;
  /** The capacity and latency of each member. @defaultValue a capacity of 1 for each, and no latency */
  readonly members?: MembersFigures;
}

/**
 * Returns the strategy that picks each minimal quorum equally often. It is optimal if all members are alike, as in a
 * majority or a grid. For other systems, use `optimalStrategy`.
 *
 * @throws InvalidOptionError; {@link NoStrategyError} if no quorum has the requested `resilience`; QuorateError with
 * code `quorums-too-many` if there are too many quorums to list
 */
export function uniformStrategy(options: UniformStrategyOptions): Strategy {
  const { system, members = {} } = options;
  const search = pickOptions(options, 'resilience limit');
  requireResilience(system, options.resilience ?? 0);
  const equallyWeighted = (quorumSystem: QuorumSystem): WeightedQuorums =>
    minimalQuorums(quorumSystem, search).map((quorum) => [quorum, 1]);
  if (isPair(system))
    return new Strategy({
      system,
      reads: equallyWeighted(system.read),
      writes: equallyWeighted(system.write),
      members,
    });
  return new Strategy({ system, reads: equallyWeighted(system), members });
}
