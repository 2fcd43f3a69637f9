/**
 * Which servers are healthy, by checks, requests or heartbeats; and rolling restarts. Runs anywhere; checks by TCP and HTTP, and
 * servers from DNS, are in `quorate/health/node`.
 *
 * @module health
 */
export type { Endpoint } from './endpoint.js';
export type { HealthSource } from './health-source.js';
export { allOf, heartbeatHealth } from './health-source.js';
export { HealthChecks, countResult } from './health-checks.js';
export type {
  HealthCheck,
  HealthChecksOptions,
  HealthCheckStatus,
  Thresholds,
  ThresholdState,
} from './health-checks.js';
export { OutlierDetector } from './outlier-detector.js';
export type {
  EjectionReason,
  FailurePercentageOptions,
  OutlierCounts,
  OutlierDetectorOptions,
  OutlierStatus,
  SuccessRateOptions,
} from './outlier-detector.js';
export { rollingRestart, RollingRestartError } from './rolling-restart.js';
export type { RestartActions, RestartProgress, RestartStep, RollingRestartOptions } from './rolling-restart.js';
