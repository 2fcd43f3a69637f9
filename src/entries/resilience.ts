/**
 * Fault tolerance and overload protection: retries, circuit breakers, timeouts, bulkheads and rate limiters. They are
 * plain objects that take a clock. Runs anywhere.
 *
 * @module resilience
 */
export { isQuorateError, OverloadedError, QuorateError, TimeoutError } from '../core/errors.ts';
export { Degradation } from '../traffic/resilience/availability/degradation.ts';
export type {
  DegradableFeature,
  DegradationOptions,
  DegradationStatus,
} from '../traffic/resilience/availability/degradation.ts';
export { Failover, type FailoverOptions, type FailoverStatus } from '../traffic/resilience/availability/failover.ts';
export { CircuitBreaker } from '../traffic/resilience/breaker/circuit-breaker.ts';
export type {
  BreakerState,
  CircuitBreakerOptions,
  CircuitBreakerStatus,
} from '../traffic/resilience/breaker/circuit-breaker.ts';
export { Fallback } from '../traffic/resilience/calls/fallback.ts';
export type { FallbackOptions, FallbackStatus, FallbackTask } from '../traffic/resilience/calls/fallback.ts';
export { isSafeToRepeat } from '../core/calls/repeating.ts';
export type { RepeatRules } from '../core/calls/repeating.ts';
export { Retry, type RetryOptions, type RetryStatus } from '../traffic/resilience/calls/retry.ts';
export { TimeLimit, type TimeLimitOptions, type TimeLimitStatus } from '../traffic/resilience/calls/time-limit.ts';
export { aimd, gradient2, vegas } from '../traffic/resilience/concurrency/algorithm.ts';
export type {
  AimdOptions,
  ConcurrencyAlgorithm,
  ConcurrencySample,
  Gradient2Options,
  LimitRange,
  VegasOptions,
} from '../traffic/resilience/concurrency/algorithm.ts';
export { Bulkhead, type BulkheadOptions, type BulkheadStatus } from '../traffic/resilience/concurrency/bulkhead.ts';
export { ConcurrencyLimiter } from '../traffic/resilience/concurrency/concurrency-limiter.ts';
export type {
  ConcurrencyLimiterOptions,
  ConcurrencyLimiterStatus,
} from '../traffic/resilience/concurrency/concurrency-limiter.ts';
export { DividedRateLimiter } from '../traffic/resilience/fleet/divided-rate-limiter.ts';
export type { DividedRateLimiterOptions } from '../traffic/resilience/fleet/divided-rate-limiter.ts';
export { expressRateLimitStore } from '../traffic/resilience/fleet/express-store.ts';
export type { ExpressRateLimitHits, ExpressRateLimitStore } from '../traffic/resilience/fleet/express-store.ts';
export { RedisRateLimiter } from '../traffic/resilience/fleet/redis-rate-limiter.ts';
export type {
  NodeRedisClient,
  RedisRateLimiterOptions,
  ScriptClient,
} from '../traffic/resilience/fleet/redis-rate-limiter.ts';
export type {
  SharedRateLimiter,
  SharedRateLimiterOptions,
  SharedRateLimiterStatus,
} from '../traffic/resilience/fleet/shared-rate-limiter.ts';
export { SqlRateLimiter, type SqlRateLimiterOptions } from '../traffic/resilience/fleet/sql-rate-limiter.ts';
export type { LimitAlgorithm, RateRule } from '../traffic/resilience/limits/algorithm.ts';
export { gcra } from '../traffic/resilience/limits/gcra.ts';
export { LeakyQueue, type LeakyQueueOptions, type LeakyQueueStatus } from '../traffic/resilience/limits/leaky-queue.ts';
export { RateLimiter } from '../traffic/resilience/limits/rate-limiter.ts';
export type { RateLimiterOptions, RateLimiterStatus } from '../traffic/resilience/limits/rate-limiter.ts';
export type { RateLimitResult, RateLimitState } from '../traffic/resilience/limits/result.ts';
export { slidingCounter } from '../traffic/resilience/limits/sliding-counter.ts';
export { slidingLog } from '../traffic/resilience/limits/sliding-log.ts';
export { RefusedError } from '../core/calls/policy.ts';
export type { CallOptions, Policy, PolicyKind, RefusalCode, Task, WaitOptions } from '../core/calls/policy.ts';
export { RequestScheduler } from '../traffic/resilience/request-scheduler.ts';
export type { RequestSchedulerOptions, RequestSchedulerStatus } from '../traffic/resilience/request-scheduler.ts';
export { RetryBudget, type RetryBudgetOptions } from '../core/calls/retry-budget.ts';
export { AdaptiveThrottle } from '../traffic/resilience/throttle.ts';
export type { AdaptiveThrottleOptions, AdaptiveThrottleStatus } from '../traffic/resilience/throttle.ts';
export { isOutOfTime, isOwnFault, isSameEverywhere, type Verdict } from '../core/calls/verdict.ts';
export { PolicyOrderError, wrap, type WrappedPolicy } from '../traffic/resilience/wrap.ts';
