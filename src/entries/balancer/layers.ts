/**
 * Layers that wrap a balancer: health checks, outlier ejection, slow start, priorities, zones, limits, queues, retries
 * and sticky sessions. Also keeps the server list in sync with service discovery. Runs anywhere.
 *
 * @module balancer/layers
 */
export { Layer, LayerOrderError } from '../../traffic/balancer/layers/layer.ts';
export { pickExcept } from '../../traffic/balancer/layers/pick-except.ts';
export { HealthGate, type HealthGateOptions } from '../../traffic/balancer/layers/health-gate.ts';
export { OutlierEjection } from '../../traffic/balancer/layers/outlier-ejection.ts';
export type { OutlierEjectionOptions } from '../../traffic/balancer/layers/outlier-ejection.ts';
export { Backups, type BackupsOptions } from '../../traffic/balancer/layers/backups.ts';
export type { FailureRule } from '../../traffic/balancer/layers/attempts.ts';
export type { GroupedOptions } from '../../traffic/balancer/layers/grouped.ts';
export { PreferLocal, type PreferLocalOptions } from '../../traffic/balancer/layers/prefer-local.ts';
export { PriorityLevels } from '../../traffic/balancer/layers/priority-levels.ts';
export type { PriorityLevel, PriorityLevelsOptions } from '../../traffic/balancer/layers/priority-levels.ts';
export { priorityLoads, type PriorityLoadsOptions } from '../../traffic/balancer/layers/priority-loads.ts';
export { SlowStart, type SlowStartOptions } from '../../traffic/balancer/layers/slow-start.ts';
export { TwoLevels, type TwoLevelsOptions } from '../../traffic/balancer/layers/two-levels.ts';
export { SessionTable } from '../../traffic/balancer/layers/sessions/session-table.ts';
export type { SessionTableOptions, SessionTableStatus } from '../../traffic/balancer/layers/sessions/session-table.ts';
export { SessionUnavailableError } from '../../traffic/balancer/layers/sessions/when-unavailable.ts';
export type { WhenUnavailable } from '../../traffic/balancer/layers/sessions/when-unavailable.ts';
export { followEndpoints } from '../../traffic/balancer/endpoints/follow-endpoints.ts';
export { EndpointsRefusedError } from '../../traffic/members/follow-source.ts';
export type { FollowEndpointsOptions } from '../../traffic/balancer/endpoints/follow-endpoints.ts';
export { CookieSessions } from '../../traffic/balancer/layers/sessions/cookie-sessions.ts';
export type { CookiePick, CookieSessionsStatus } from '../../traffic/balancer/layers/sessions/cookie-sessions.ts';
export type {
  CookieMode,
  CookieSessionsOptions,
} from '../../traffic/balancer/layers/sessions/cookie-sessions-options.ts';
export type { Signer } from '../../traffic/balancer/layers/sessions/cookie-token.ts';
export { ConnectionLimits, type ConnectionLimitsOptions } from '../../traffic/balancer/layers/connection-limits.ts';
export { RequestScheduler } from '../../traffic/resilience/request-scheduler.ts';
export type { RequestSchedulerOptions, RequestSchedulerStatus } from '../../traffic/resilience/request-scheduler.ts';
export { RetryBudget, type RetryBudgetOptions } from '../../traffic/resilience/retry-budget.ts';
export type { CallOptions, Policy, PolicyKind, Task, WaitOptions } from '../../traffic/resilience/policy.ts';
export { retrying, type RetryOptions } from '../../traffic/balancer/layers/retry.ts';
export { hedged, type HedgeOptions } from '../../traffic/balancer/layers/hedge.ts';
export type { Attempt, CookieSend, Send } from '../../traffic/balancer/layers/attempts.ts';
export { OverloadedError, TimeoutError } from '../../base/core/errors.ts';
export type { RepeatRules } from '../../traffic/resilience/calls/repeating.ts';
