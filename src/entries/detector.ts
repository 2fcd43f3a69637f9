/**
 * Failure detectors, from fixed timeouts to phi accrual, which judge from heartbeat arrival times whether a process is
 * alive. You can inject the clock.
 *
 * @module detector
 */
export { Bertier, type BertierOptions } from '../traffic/detector/bertier.ts';
export { ChenNfdE, type ChenNfdEOptions } from '../traffic/detector/chen-nfd-e.ts';
export { ChenNfdS, type ChenNfdSOptions } from '../traffic/detector/chen-nfd-s.ts';
export { configureNfdE, configureNfdS, UnattainableQualityError } from '../traffic/detector/configure.ts';
export type {
  MistakeRequirements,
  NfdEConfiguration,
  NfdERequirements,
  NfdSConfiguration,
  NfdSRequirements,
  QualityRequirement,
} from '../traffic/detector/configure.ts';
export { empiricalDelay, exponentialDelay } from '../traffic/detector/link.ts';
export type { DelayDistribution, DelayMoments, LinkBehaviour, UnsynchronisedLink } from '../traffic/detector/link.ts';
export type { ExpectedArrivalOptions } from '../traffic/detector/expected-arrival.ts';
export type { FailureDetector } from '../traffic/detector/failure-detector.ts';
export { FixedTimeout, type FixedTimeoutOptions } from '../traffic/detector/fixed-timeout.ts';
export { LinkStatistics, type LinkEstimate, type LinkStatisticsOptions } from '../traffic/detector/link-statistics.ts';
export { MissedChecks, type MissedChecksOptions } from '../traffic/detector/missed-checks.ts';
export { ExponentialPhi, LogisticPhi, NormalPhi } from '../traffic/detector/phi-accrual.ts';
export type { DeviationPhiOptions, ExponentialPhiOptions, PhiAccrualOptions } from '../traffic/detector/phi-accrual.ts';
export { qualityOfNfdE, qualityOfNfdS } from '../traffic/detector/quality-of-service.ts';
export type {
  MistakeQuality,
  NfdEQuality,
  NfdEQualityOptions,
  NfdSQuality,
  NfdSQualityOptions,
} from '../traffic/detector/quality-of-service.ts';
export { TwoWindow, type TwoWindowOptions } from '../traffic/detector/two-window.ts';
