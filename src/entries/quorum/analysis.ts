/**
 * Evaluates a quorum system before you use it: minimal quorums, fault tolerance, failure probability, load on members,
 * strategies for picking quorums, and staleness of partial quorums.
 *
 * @module quorum/analysis
 */
export { failureProbability, resilience } from '../../quorum/analysis/availability.ts';
export { minimalQuorums, type MinimalQuorumsOptions } from '../../quorum/analysis/minimal-quorums.ts';
export { quorumLatencyMs, type MemberFigures, type MembersFigures } from '../../quorum/analysis/members.ts';
export { Strategy } from '../../quorum/analysis/strategy.ts';
export type { PickedQuorum, ReadFraction, StrategyOptions, WeightedQuorums } from '../../quorum/analysis/strategy.ts';
export { uniformStrategy, type UniformStrategyOptions } from '../../quorum/analysis/uniform-strategy.ts';
export { capacity, load, optimalStrategy } from '../../quorum/analysis/optimal-strategy.ts';
export type { OptimalStrategyOptions, StrategyLimits } from '../../quorum/analysis/optimal-strategy.ts';
export { NoStrategyError, type Measure } from '../../quorum/analysis/no-strategy.ts';
export {
  exponential,
  linkedInDisk,
  linkedInSsd,
  mixture,
  pareto,
  sampleStaleness,
  staleProbability,
  yammer,
} from '../../quorum/analysis/staleness.ts';
export type {
  Distribution,
  MessageDelays,
  PartialQuorums,
  Staleness,
  StalenessOptions,
} from '../../quorum/analysis/staleness.ts';
