/**
 * Layers that wrap a balancer: health checks, outlier ejection, slow start, priorities, zones, limits, queues, retries
 * and sticky sessions. Also keeps the server list in sync with service discovery. Runs anywhere.
 *
 * @module balancer/layers
 */
export { Layer, LayerOrderError } from '../../balancer/layers/layer.ts';
export { pickExcept } from '../../balancer/layers/pick-except.ts';
export { HealthGate, type HealthGateOptions } from '../../balancer/layers/health-gate.ts';
export { OutlierEjection } from '../../balancer/layers/outlier-ejection.ts';
export type { OutlierEjectionOptions } from '../../balancer/layers/outlier-ejection.ts';
export { Backups, type BackupsOptions } from '../../balancer/layers/backups.ts';
export type { FailureRule } from '../../balancer/layers/attempts.ts';
export type { GroupedOptions } from '../../balancer/layers/grouped.ts';
export { PreferLocal, type PreferLocalOptions } from '../../balancer/layers/prefer-local.ts';
export { PriorityLevels } from '../../balancer/layers/priority-levels.ts';
export type { PriorityLevel, PriorityLevelsOptions } from '../../balancer/layers/priority-levels.ts';
export { priorityLoads, type PriorityLoadsOptions } from '../../balancer/layers/priority-loads.ts';
export { SlowStart, type SlowStartOptions } from '../../balancer/layers/slow-start.ts';
export { TwoLevels, type TwoLevelsOptions } from '../../balancer/layers/two-levels.ts';
export { SessionTable } from '../../balancer/layers/sessions/session-table.ts';
export type { SessionTableOptions, SessionTableStatus } from '../../balancer/layers/sessions/session-table.ts';
export { SessionUnavailableError } from '../../balancer/layers/sessions/when-unavailable.ts';
export type { WhenUnavailable } from '../../balancer/layers/sessions/when-unavailable.ts';
export { followEndpoints } from '../../balancer/endpoints/follow-endpoints.ts';
export { EndpointsRefusedError } from '../../host/members/follow-source.ts';
export type { FollowEndpointsOptions } from '../../balancer/endpoints/follow-endpoints.ts';
export { CookieSessions } from '../../balancer/layers/sessions/cookie-sessions.ts';
export type { CookiePick, CookieSessionsStatus } from '../../balancer/layers/sessions/cookie-sessions.ts';
export type { CookieMode, CookieSessionsOptions } from '../../balancer/layers/sessions/cookie-sessions-options.ts';
export type { Signer } from '../../balancer/layers/sessions/cookie-token.ts';
export { ConnectionLimits, type ConnectionLimitsOptions } from '../../balancer/layers/connection-limits.ts';
export { RequestScheduler } from '../../traffic/resilience/request-scheduler.ts';
export type { RequestSchedulerOptions, RequestSchedulerStatus } from '../../traffic/resilience/request-scheduler.ts';
export { RetryBudget, type RetryBudgetOptions } from '../../core/calls/retry-budget.ts';
export type { CallOptions, Policy, PolicyKind, Task, WaitOptions } from '../../core/calls/policy.ts';
export { retrying, type RetryOptions } from '../../balancer/layers/retry.ts';
export { hedged, type HedgeOptions } from '../../balancer/layers/hedge.ts';
export type { Attempt, CookieSend, Send } from '../../balancer/layers/attempts.ts';
export { OverloadedError, TimeoutError } from '../../core/errors.ts';
export type { RepeatRules } from '../../core/calls/repeating.ts';
