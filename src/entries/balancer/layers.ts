/**
 * Layers that wrap a balancer: health checks, outlier ejection, slow start, priorities, zones, limits, queues, retries
 * and sticky sessions. Also keeps the server list in sync with service discovery. Runs anywhere.
 *
 * @module balancer/layers
 */
export { Layer, LayerOrderError } from '../../traffic/balancer/layers/layer.js';
export { pickExcept } from '../../traffic/balancer/layers/pick-except.js';
export { HealthGate, type HealthGateOptions } from '../../traffic/balancer/layers/health-gate.js';
export { OutlierEjection } from '../../traffic/balancer/layers/outlier-ejection.js';
export type { OutlierEjectionOptions } from '../../traffic/balancer/layers/outlier-ejection.js';
export { Backups, type BackupsOptions } from '../../traffic/balancer/layers/backups.js';
export type { FailureRule } from '../../traffic/balancer/layers/attempts.js';
export type { GroupedOptions } from '../../traffic/balancer/layers/grouped.js';
export { PreferLocal, type PreferLocalOptions } from '../../traffic/balancer/layers/prefer-local.js';
export { PriorityLevels } from '../../traffic/balancer/layers/priority-levels.js';
export type { PriorityLevel, PriorityLevelsOptions } from '../../traffic/balancer/layers/priority-levels.js';
export { priorityLoads, type PriorityLoadsOptions } from '../../traffic/balancer/layers/priority-loads.js';
export { SlowStart, type SlowStartOptions } from '../../traffic/balancer/layers/slow-start.js';
export { TwoLevels, type TwoLevelsOptions } from '../../traffic/balancer/layers/two-levels.js';
export { SessionTable } from '../../traffic/balancer/layers/sessions/session-table.js';
export type { SessionTableOptions, SessionTableStatus } from '../../traffic/balancer/layers/sessions/session-table.js';
export { SessionUnavailableError } from '../../traffic/balancer/layers/sessions/when-unavailable.js';
export type { WhenUnavailable } from '../../traffic/balancer/layers/sessions/when-unavailable.js';
export { followEndpoints } from '../../traffic/balancer/endpoints/follow-endpoints.js';
export { EndpointsRefusedError } from '../../traffic/members/follow-source.js';
export type { FollowEndpointsOptions } from '../../traffic/balancer/endpoints/follow-endpoints.js';
export { CookieSessions } from '../../traffic/balancer/layers/sessions/cookie-sessions.js';
export type { CookiePick, CookieSessionsStatus } from '../../traffic/balancer/layers/sessions/cookie-sessions.js';
export type {
  CookieMode,
  CookieSessionsOptions,
} from '../../traffic/balancer/layers/sessions/cookie-sessions-options.js';
export type { Signer } from '../../traffic/balancer/layers/sessions/cookie-token.js';
export { ConnectionLimits, type ConnectionLimitsOptions } from '../../traffic/balancer/layers/connection-limits.js';
export { RequestScheduler } from '../../traffic/resilience/request-scheduler.js';
export type { RequestSchedulerOptions, RequestSchedulerStatus } from '../../traffic/resilience/request-scheduler.js';
export { RetryBudget, type RetryBudgetOptions } from '../../traffic/resilience/retry-budget.js';
export type { CallOptions, Policy, PolicyKind, Task, WaitOptions } from '../../traffic/resilience/policy.js';
export { retrying, type RetryOptions } from '../../traffic/balancer/layers/retry.js';
export { hedged, type HedgeOptions } from '../../traffic/balancer/layers/hedge.js';
export type { Attempt, CookieSend, Send } from '../../traffic/balancer/layers/attempts.js';
export { OverloadedError, TimeoutError } from '../../base/core/errors.js';
export type { RepeatRules } from '../../traffic/resilience/calls/repeating.js';
