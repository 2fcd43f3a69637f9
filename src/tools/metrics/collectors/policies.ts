import type { CommitStatus } from '../../../services/transaction/commit/protocol.ts';
import type { CacheStatus } from '../../../traffic/cache/options.ts';
import type { CircuitBreakerStatus } from '../../../traffic/resilience/breaker/circuit-breaker.ts';
import { collector, type Collector } from '../metrics.ts';
import { counter, gauge } from '../metric.ts';

/** The counters of a limiter from `quorate/resilience`. Each kind of limiter reports only some of them. */
export interface LimitStatus {
  readonly allowed?: number;
  readonly passed?: number;
  readonly refused?: number;
  readonly limit?: number;
  readonly inFlight?: number;
  readonly queued?: number;
  readonly keys?: number;
  readonly timedOut?: number;
}

/**
 * Collects metrics of any limit of `quorate/resilience`: `RateLimiter`, `LeakyQueue`, `ConcurrencyLimiter`, `Bulkhead`,
 * `TimeLimit`.
 */
export function limitMetrics(limit: { status(): LimitStatus }): Collector<LimitStatus> {
  return collector(
    () => limit.status(),
    [
      counter('quorate_limit_allowed_total', 'Calls let through.', ({ allowed, passed }) => allowed ?? passed),
      counter('quorate_limit_refused_total', 'Calls refused.', ({ refused }) => refused),
      counter('quorate_limit_timed_out_total', 'Calls without a result in time.', ({ timedOut }) => timedOut),
      gauge('quorate_limit_max_running', 'How many calls may run.', ({ limit: max }) => max),
      gauge('quorate_limit_running', 'Calls that run.', ({ inFlight }) => inFlight),
      gauge('quorate_limit_queued', 'Calls that wait.', ({ queued }) => queued),
      gauge('quorate_limit_keys', 'Keys that are remembered.', ({ keys }) => keys),
    ],
  );
}

const BREAKER_STATES = ['closed', 'open', 'half-open'] as const satisfies readonly CircuitBreakerStatus['state'][];

/** Collects metrics of a `CircuitBreaker` from `quorate/resilience`. */
export function breakerMetrics(breaker: { status(): CircuitBreakerStatus }): Collector<CircuitBreakerStatus> {
  return collector(
    () => breaker.status(),
    [
      gauge('quorate_breaker_state', 'The state: 1 for the current one, otherwise 0.', ['state'], ({ state }) =>
        BREAKER_STATES.map((name) => [name, name === state]),
      ),
      gauge('quorate_breaker_calls', 'Calls in the window.', ({ calls }) => calls),
      gauge('quorate_breaker_failures', 'Calls in the window that failed.', ({ failures }) => failures),
      counter('quorate_breaker_refused_total', 'Calls refused.', ({ refused }) => refused),
    ],
  );
}

/** Collects metrics of a `Cache` from `quorate/cache`. */
export function cacheMetrics(cache: { status(): CacheStatus }): Collector<CacheStatus> {
  return collector(
    () => cache.status(),
    [
      gauge('quorate_cache_entries', 'Entries, expired ones included.', ({ entries }) => entries),
      gauge('quorate_cache_bytes', 'The size of all entries, as sizeOf measures it.', ({ bytes }) => bytes),
      counter('quorate_cache_hits_total', 'Calls that found a value.', ({ hits }) => hits),
      counter('quorate_cache_stale_hits_total', 'Calls that got an expired value.', ({ staleHits }) => staleHits),
      counter('quorate_cache_misses_total', 'Calls that found nothing.', ({ misses }) => misses),
      counter(
        'quorate_cache_stale_on_error_total',
        'Expired values returned in place of errors.',
        ({ staleOnError }) => staleOnError,
      ),
      counter(
        'quorate_cache_evictions_total',
        'Entries evicted because the cache was full.',
        ({ evictions }) => evictions,
      ),
      gauge('quorate_cache_loads_running', 'Loads under way.', ({ loading }) => loading),
      counter('quorate_cache_loads_total', 'Loads begun.', ({ loads }) => loads),
      counter('quorate_cache_failed_loads_total', 'Loads that failed.', ({ failedLoads }) => failedLoads),
    ],
  );
}

/** Collects metrics of a `CommitNode` from `quorate/transaction/commit`. */
export function commitMetrics(node: { status(): CommitStatus }): Collector<CommitStatus> {
  return collector(
    () => node.status(),
    [
      gauge(
        'quorate_commit_coordinating',
        'Unfinished transactions that this node coordinates.',
        ({ coordinating }) => coordinating,
      ),
      gauge(
        'quorate_commit_in_doubt',
        'Transactions that keep their locks and wait for a decision.',
        ({ inDoubt }) => inDoubt.length,
      ),
    ],
  );
}
