/**
 * Protection against overload: limits, queues and budgets, as plain objects on a clock. Runs anywhere.
 *
 * @module resilience
 */
export { Degradation } from './availability/degradation.js';
export type { DegradableFeature, DegradationOptions, DegradationStatus } from './availability/degradation.js';
export { Failover } from './availability/failover.js';
export type { FailoverOptions, FailoverStatus } from './availability/failover.js';
export { CircuitBreaker } from './breaker/circuit-breaker.js';
export type { BreakerState, CircuitBreakerOptions, CircuitBreakerStatus } from './breaker/circuit-breaker.js';
export { Fallback } from './calls/fallback.js';
export type { FallbackOptions, FallbackStatus, FallbackTask } from './calls/fallback.js';
export { backOff, isSafeToRepeat } from './calls/repeating.js';
export type { BackOffOptions, RepeatRules } from './calls/repeating.js';
export { Retry } from './calls/retry.js';
export type { RetryOptions, RetryStatus } from './calls/retry.js';
export { TimeLimit } from './calls/time-limit.js';
export type { TimeLimitOptions, TimeLimitStatus } from './calls/time-limit.js';
export { aimd, gradient2, vegas } from './concurrency/algorithm.js';
export type {
  AimdOptions,
  ConcurrencyAlgorithm,
  ConcurrencySample,
  Gradient2Options,
  LimitRange,
  VegasOptions,
} from './concurrency/algorithm.js';
export { Bulkhead } from './concurrency/bulkhead.js';
export type { BulkheadOptions, BulkheadStatus } from './concurrency/bulkhead.js';
export { ConcurrencyLimiter } from './concurrency/concurrency-limiter.js';
export type { ConcurrencyLimiterOptions, ConcurrencyLimiterStatus } from './concurrency/concurrency-limiter.js';
export { DividedRateLimiter } from './fleet/divided-rate-limiter.js';
export type { DividedRateLimiterOptions } from './fleet/divided-rate-limiter.js';
export { RedisRateLimiter } from './fleet/redis-rate-limiter.js';
export type { RedisRateLimiterOptions, RedisRateLimiterStatus, ScriptClient } from './fleet/redis-rate-limiter.js';
export type { LimitAlgorithm, RateRule } from './limits/algorithm.js';
export { gcra } from './limits/gcra.js';
export { LeakyQueue } from './limits/leaky-queue.js';
export type { LeakyQueueOptions, LeakyQueueStatus } from './limits/leaky-queue.js';
export { RateLimiter } from './limits/rate-limiter.js';
export type { RateLimiterOptions, RateLimiterStatus, RateLimitState } from './limits/rate-limiter.js';
export { slidingCounter } from './limits/sliding-counter.js';
export { slidingLog } from './limits/sliding-log.js';
export type { CallOptions, Policy, PolicyKind, RefusalCode, Task, WaitOptions } from './policy.js';
export { RefusedError } from './policy.js';
export { RequestScheduler } from './request-scheduler.js';
export type { RequestSchedulerOptions, RequestSchedulerStatus } from './request-scheduler.js';
export { RetryBudget } from './retry-budget.js';
export type { RetryBudgetOptions } from './retry-budget.js';
export { AdaptiveThrottle } from './throttle.js';
export type { AdaptiveThrottleOptions, AdaptiveThrottleStatus } from './throttle.js';
export { isOutOfTime, isOwnFault, isSameEverywhere } from './verdict.js';
export type { Verdict } from './verdict.js';
export { WaitingQueue } from './waiting-queue.js';
export { PolicyOrderError, wrap } from './wrap.js';
export type { WrappedPolicy } from './wrap.js';
