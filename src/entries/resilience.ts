/**
 * Fault tolerance and overload protection: retries, circuit breakers, timeouts, bulkheads and rate limiters. They are
 * plain objects that take a clock. Runs anywhere.
 *
 * @module resilience
 */
export { isQuorateError, OverloadedError, QuorateError, TimeoutError } from '../base/core/errors.js';
export { Degradation } from '../traffic/resilience/availability/degradation.js';
export type {
  DegradableFeature,
  DegradationOptions,
  DegradationStatus,
} from '../traffic/resilience/availability/degradation.js';
export { Failover, type FailoverOptions, type FailoverStatus } from '../traffic/resilience/availability/failover.js';
export { CircuitBreaker } from '../traffic/resilience/breaker/circuit-breaker.js';
export type {
  BreakerState,
  CircuitBreakerOptions,
  CircuitBreakerStatus,
} from '../traffic/resilience/breaker/circuit-breaker.js';
export { Fallback } from '../traffic/resilience/calls/fallback.js';
export type { FallbackOptions, FallbackStatus, FallbackTask } from '../traffic/resilience/calls/fallback.js';
export { backOff, isSafeToRepeat } from '../traffic/resilience/calls/repeating.js';
export type { BackOffOptions, RepeatRules } from '../traffic/resilience/calls/repeating.js';
export { Retry, type RetryOptions, type RetryStatus } from '../traffic/resilience/calls/retry.js';
export { TimeLimit, type TimeLimitOptions, type TimeLimitStatus } from '../traffic/resilience/calls/time-limit.js';
export { aimd, gradient2, vegas } from '../traffic/resilience/concurrency/algorithm.js';
export type {
  AimdOptions,
  ConcurrencyAlgorithm,
  ConcurrencySample,
  Gradient2Options,
  LimitRange,
  VegasOptions,
} from '../traffic/resilience/concurrency/algorithm.js';
export { Bulkhead, type BulkheadOptions, type BulkheadStatus } from '../traffic/resilience/concurrency/bulkhead.js';
export { ConcurrencyLimiter } from '../traffic/resilience/concurrency/concurrency-limiter.js';
export type {
  ConcurrencyLimiterOptions,
  ConcurrencyLimiterStatus,
} from '../traffic/resilience/concurrency/concurrency-limiter.js';
export { DividedRateLimiter } from '../traffic/resilience/fleet/divided-rate-limiter.js';
export type { DividedRateLimiterOptions } from '../traffic/resilience/fleet/divided-rate-limiter.js';
export { expressRateLimitStore } from '../traffic/resilience/fleet/express-store.js';
export type { ExpressRateLimitHits, ExpressRateLimitStore } from '../traffic/resilience/fleet/express-store.js';
export { RedisRateLimiter } from '../traffic/resilience/fleet/redis-rate-limiter.js';
export type {
  NodeRedisClient,
  RedisRateLimiterOptions,
  RedisRateLimiterStatus,
  ScriptClient,
} from '../traffic/resilience/fleet/redis-rate-limiter.js';
export type {
  SharedRateLimiter,
  SharedRateLimiterOptions,
  SharedRateLimiterStatus,
} from '../traffic/resilience/fleet/shared-rate-limiter.js';
export { SqlRateLimiter, type SqlRateLimiterOptions } from '../traffic/resilience/fleet/sql-rate-limiter.js';
export type { LimitAlgorithm, RateRule } from '../traffic/resilience/limits/algorithm.js';
export { gcra } from '../traffic/resilience/limits/gcra.js';
export { LeakyQueue, type LeakyQueueOptions, type LeakyQueueStatus } from '../traffic/resilience/limits/leaky-queue.js';
export { RateLimiter } from '../traffic/resilience/limits/rate-limiter.js';
export type { RateLimiterOptions, RateLimiterStatus } from '../traffic/resilience/limits/rate-limiter.js';
export type { RateLimitResult, RateLimitState } from '../traffic/resilience/limits/result.js';
export { slidingCounter } from '../traffic/resilience/limits/sliding-counter.js';
export { slidingLog } from '../traffic/resilience/limits/sliding-log.js';
export { RefusedError } from '../traffic/resilience/policy.js';
export type { CallOptions, Policy, PolicyKind, RefusalCode, Task, WaitOptions } from '../traffic/resilience/policy.js';
export { RequestScheduler } from '../traffic/resilience/request-scheduler.js';
export type { RequestSchedulerOptions, RequestSchedulerStatus } from '../traffic/resilience/request-scheduler.js';
export { RetryBudget, type RetryBudgetOptions } from '../traffic/resilience/retry-budget.js';
export { AdaptiveThrottle } from '../traffic/resilience/throttle.js';
export type { AdaptiveThrottleOptions, AdaptiveThrottleStatus } from '../traffic/resilience/throttle.js';
export { isOutOfTime, isOwnFault, isSameEverywhere, type Verdict } from '../traffic/resilience/verdict.js';
export { WaitingQueue } from '../traffic/resilience/waiting-queue.js';
export { PolicyOrderError, wrap, type WrappedPolicy } from '../traffic/resilience/wrap.js';
