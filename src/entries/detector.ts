/**
 * Failure detectors, from fixed timeouts to phi accrual, which judge from heartbeat arrival times whether a process is
 * alive. You can inject the clock.
 *
 * @module detector
 */
export { Bertier, type BertierOptions } from '../traffic/detector/bertier.js';
export { ChenNfdE, type ChenNfdEOptions } from '../traffic/detector/chen-nfd-e.js';
export { ChenNfdS, type ChenNfdSOptions } from '../traffic/detector/chen-nfd-s.js';
export { configureNfdE, configureNfdS, UnattainableQualityError } from '../traffic/detector/configure.js';
export type {
  MistakeRequirements,
  NfdEConfiguration,
  NfdERequirements,
  NfdSConfiguration,
  NfdSRequirements,
  QualityRequirement,
} from '../traffic/detector/configure.js';
export { empiricalDelay, exponentialDelay } from '../traffic/detector/link.js';
export type { DelayDistribution, DelayMoments, LinkBehaviour, UnsynchronisedLink } from '../traffic/detector/link.js';
export type { ExpectedArrivalOptions } from '../traffic/detector/expected-arrival.js';
export type { FailureDetector } from '../traffic/detector/failure-detector.js';
export { FixedTimeout, type FixedTimeoutOptions } from '../traffic/detector/fixed-timeout.js';
export { LinkStatistics, type LinkEstimate, type LinkStatisticsOptions } from '../traffic/detector/link-statistics.js';
export { MissedChecks, type MissedChecksOptions } from '../traffic/detector/missed-checks.js';
export { ExponentialPhi, LogisticPhi, NormalPhi } from '../traffic/detector/phi-accrual.js';
export type { DeviationPhiOptions, ExponentialPhiOptions, PhiAccrualOptions } from '../traffic/detector/phi-accrual.js';
export { qualityOfNfdE, qualityOfNfdS } from '../traffic/detector/quality-of-service.js';
export type {
  MistakeQuality,
  NfdEQuality,
  NfdEQualityOptions,
  NfdSQuality,
  NfdSQualityOptions,
} from '../traffic/detector/quality-of-service.js';
export { TwoWindow, type TwoWindowOptions } from '../traffic/detector/two-window.js';
