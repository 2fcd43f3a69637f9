/**
 * Evaluates a quorum system before you use it: minimal quorums, fault tolerance, failure probability, load on members,
 * strategies for picking quorums, and staleness of partial quorums.
 *
 * @module quorum/analysis
 */
export { failureProbability, resilience } from '../../base/quorum/analysis/availability.js';
export { minimalQuorums, type MinimalQuorumsOptions } from '../../base/quorum/analysis/minimal-quorums.js';
export { quorumLatencyMs, type MemberFigures, type MembersFigures } from '../../base/quorum/analysis/members.js';
export { Strategy } from '../../base/quorum/analysis/strategy.js';
export type {
  PickedQuorum,
  ReadFraction,
  StrategyOptions,
  WeightedQuorums,
} from '../../base/quorum/analysis/strategy.js';
export { uniformStrategy, type UniformStrategyOptions } from '../../base/quorum/analysis/uniform-strategy.js';
export { capacity, load, optimalStrategy } from '../../base/quorum/analysis/optimal-strategy.js';
export type { OptimalStrategyOptions, StrategyLimits } from '../../base/quorum/analysis/optimal-strategy.js';
export { NoStrategyError, type Measure } from '../../base/quorum/analysis/no-strategy.js';
export {
  exponential,
  linkedInDisk,
  linkedInSsd,
  mixture,
  pareto,
  sampleStaleness,
  staleProbability,
  yammer,
} from '../../base/quorum/analysis/staleness.js';
export type {
  Distribution,
  MessageDelays,
  PartialQuorums,
  Staleness,
  StalenessOptions,
} from '../../base/quorum/analysis/staleness.js';
