/**
 * Tracks the health of servers from checks, request results or heartbeats, and runs rolling restarts. Runs anywhere.
 * For TCP and HTTP checks and DNS discovery, see `quorate/health/node`.
 *
 * @module health
 */
export type { Endpoint } from '../traffic/members/endpoint.js';
export { allOf, heartbeatHealth, type HealthSource } from '../traffic/health/health-source.js';
export { HealthChecks, countResult } from '../traffic/health/health-checks.js';
export type {
  HealthCheck,
  HealthChecksOptions,
  IsHealthyOptions,
  HealthCheckStatus,
  Thresholds,
  ThresholdState,
} from '../traffic/health/health-checks.js';
export { OutlierDetector } from '../traffic/health/outlier-detector.js';
export type {
  EjectionReason,
  FailurePercentageOptions,
  OutlierCounts,
  OutlierDetectorOptions,
  OutlierStatus,
  SuccessRateOptions,
} from '../traffic/health/outlier-detector.js';
export { rollingRestart, RollingRestartError } from '../traffic/health/rolling-restart.js';
export type {
  RestartActions,
  RestartProgress,
  RestartStep,
  RollingRestartOptions,
} from '../traffic/health/restart-options.js';
