/**
 * Evaluates a quorum system before you use it: minimal quorums, fault tolerance, failure probability, load on members,
 * strategies for picking quorums, and staleness of partial quorums.
 *
 * @module quorum/analysis
 */
export { failureProbability, resilience } from '../../base/quorum/analysis/availability.ts';
export { minimalQuorums, type MinimalQuorumsOptions } from '../../base/quorum/analysis/minimal-quorums.ts';
export { quorumLatencyMs, type MemberFigures, type MembersFigures } from '../../base/quorum/analysis/members.ts';
export { Strategy } from '../../base/quorum/analysis/strategy.ts';
export type {
  PickedQuorum,
  ReadFraction,
  StrategyOptions,
  WeightedQuorums,
} from '../../base/quorum/analysis/strategy.ts';
export { uniformStrategy, type UniformStrategyOptions } from '../../base/quorum/analysis/uniform-strategy.ts';
export { capacity, load, optimalStrategy } from '../../base/quorum/analysis/optimal-strategy.ts';
export type { OptimalStrategyOptions, StrategyLimits } from '../../base/quorum/analysis/optimal-strategy.ts';
export { NoStrategyError, type Measure } from '../../base/quorum/analysis/no-strategy.ts';
export {
  exponential,
  linkedInDisk,
  linkedInSsd,
  mixture,
  pareto,
  sampleStaleness,
  staleProbability,
  yammer,
} from '../../base/quorum/analysis/staleness.ts';
export type {
  Distribution,
  MessageDelays,
  PartialQuorums,
  Staleness,
  StalenessOptions,
} from '../../base/quorum/analysis/staleness.ts';
