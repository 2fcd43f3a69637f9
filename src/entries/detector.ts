/**
 * Failure detectors, from fixed timeouts to phi accrual, which judge from heartbeat arrival times whether a process is
 * alive. You can inject the clock.
 *
 * @module detector
 */
export { Bertier, type BertierOptions } from '../detector/bertier.ts';
export { ChenNfdE, type ChenNfdEOptions } from '../detector/chen-nfd-e.ts';
export { ChenNfdS, type ChenNfdSOptions } from '../detector/chen-nfd-s.ts';
export { configureNfdE, configureNfdS, UnattainableQualityError } from '../detector/configure.ts';
export type {
  MistakeRequirements,
  NfdEConfiguration,
  NfdERequirements,
  NfdSConfiguration,
  NfdSRequirements,
  QualityRequirement,
} from '../detector/configure.ts';
export { empiricalDelay, exponentialDelay } from '../detector/link.ts';
export type { DelayDistribution, DelayMoments, LinkBehaviour, UnsynchronisedLink } from '../detector/link.ts';
export type { ExpectedArrivalOptions } from '../detector/expected-arrival.ts';
export type { FailureDetector } from '../detector/failure-detector.ts';
export { FixedTimeout, type FixedTimeoutOptions } from '../detector/fixed-timeout.ts';
export { LinkStatistics, type LinkEstimate, type LinkStatisticsOptions } from '../detector/link-statistics.ts';
export { MissedChecks, type MissedChecksOptions } from '../detector/missed-checks.ts';
export { ExponentialPhi, LogisticPhi, NormalPhi } from '../detector/phi-accrual.ts';
export type { DeviationPhiOptions, ExponentialPhiOptions, PhiAccrualOptions } from '../detector/phi-accrual.ts';
export { qualityOfNfdE, qualityOfNfdS } from '../detector/quality-of-service.ts';
export type {
  MistakeQuality,
  NfdEQuality,
  NfdEQualityOptions,
  NfdSQuality,
  NfdSQualityOptions,
} from '../detector/quality-of-service.ts';
export { TwoWindow, type TwoWindowOptions } from '../detector/two-window.ts';
