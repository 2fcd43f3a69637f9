import { DURATIONS_MS } from '../../../core/durations.ts';
import type { HistogramStatus } from '../../../core/histogram.ts';
import type { ServerStatus } from '../../../traffic/http/server.ts';
import type { MethodMetrics } from '../../../traffic/rpc/middleware/metrics.ts';
import { counter, gauge, histogram, type MetricRow } from '../metric.ts';
import { collector, type Collector } from '../metrics.ts';

/** The upper bounds of the call duration histogram. A method's `within` holds the cumulative count for each bound. */
const BUCKET_BOUNDS_SECONDS = DURATIONS_MS.map((ms) => ms / 1000);

/**
 * Collects calls of `quorate/rpc` by method, as counted by the `callMetrics` middleware. Pass the label
 * `{ side: 'server' }` or `{ side: 'client' }` to `metrics.add`.
 */
export function rpcMetrics(calls: {
  status(): Readonly<Record<string, MethodMetrics>>;
}): Collector<Readonly<Record<string, MethodMetrics>>> {
  const durationHistogram = ({ within, calls: count, totalMs }: MethodMetrics): HistogramStatus => {
    return { limits: BUCKET_BOUNDS_SECONDS, within, count, sum: totalMs / 1000 };
  };
  const rowsOf =
    (read: (method: MethodMetrics) => number | HistogramStatus) => (methods: Readonly<Record<string, MethodMetrics>>) =>
      Object.entries(methods).map(([name, method]): MetricRow => [name, read(method)]);
  return collector(
    () => calls.status(),
    [
      gauge(
        'quorate_rpc_calls_running',
        'Calls in progress.',
        ['method'],
        rowsOf(({ running }) => running),
      ),
      histogram('quorate_rpc_call_duration_seconds', 'How long calls took.', ['method'], rowsOf(durationHistogram)),
      counter(
        'quorate_rpc_call_errors_total',
        'Calls that were rejected, by the code of the error.',
        ['method', 'code'],
        (methods) =>
          Object.entries(methods).flatMap(([name, { errors }]) =>
            Object.entries(errors).map(([code, count]): MetricRow => [name, code, count]),
          ),
      ),
    ],
  );
}

const STATES = ['up', 'down', 'ejected', 'draining'] as const satisfies readonly ServerStatus['state'][];

/** Collects metrics of the servers behind a `balancedFetch`, a `reverseProxy` or a `tcpProxy`. */
export function serverMetrics(balancer: { status(): readonly ServerStatus[] }): Collector<readonly ServerStatus[]> {
  const rowsOf = (field: 'weight' | 'inFlight' | 'requests' | 'failures') => (servers: readonly ServerStatus[]) =>
    servers.map((server): MetricRow => [server.url, server[field]]);
  return collector(
    () => balancer.status(),
    [
      gauge(
        'quorate_server_state',
        'The state of each server: 1 for its current one, otherwise 0.',
        ['server', 'state'],
        (servers) => servers.flatMap(({ url, state }) => STATES.map((name): MetricRow => [url, name, name === state])),
      ),
      gauge('quorate_server_weight', 'The weight of the server.', ['server'], rowsOf('weight')),
      gauge('quorate_server_requests_running', 'Requests in progress.', ['server'], rowsOf('inFlight')),
      counter('quorate_server_requests_total', 'Requests sent, with retries.', ['server'], rowsOf('requests')),
      counter('quorate_server_failures_total', 'Requests that failed.', ['server'], rowsOf('failures')),
    ],
  );
}
