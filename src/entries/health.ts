/**
 * Tracks the health of servers from checks, request results or heartbeats, and runs rolling restarts. Runs anywhere.
 * For TCP and HTTP checks and DNS discovery, see `quorate/health/node`.
 *
 * @module health
 */
export type { Endpoint } from '../host/members/endpoint.ts';
export { allOf, heartbeatHealth, type HealthSource } from '../balancer/health/health-source.ts';
export { HealthChecks } from '../traffic/health/health-checks.ts';
export type {
  HealthCheck,
  HealthChecksOptions,
  IsHealthyOptions,
  HealthCheckStatus,
  Thresholds,
  ThresholdState,
} from '../traffic/health/health-checks.ts';
export { OutlierDetector } from '../balancer/health/outlier-detector.ts';
export type {
  EjectionReason,
  FailurePercentageOptions,
  OutlierCounts,
  OutlierDetectorOptions,
  OutlierStatus,
  SuccessRateOptions,
} from '../balancer/health/outlier-detector.ts';
export { rollingRestart, RollingRestartError } from '../traffic/health/rolling-restart.ts';
export type {
  RestartActions,
  RestartProgress,
  RestartStep,
  RollingRestartOptions,
} from '../traffic/health/restart-options.ts';
