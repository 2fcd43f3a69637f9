/**
 * Prometheus and OpenTelemetry metrics for every component of this library.
 *
 * @module metrics
 */
export type { Log, Logger, LogLevel } from '../core/log.ts';
export { consoleLog, countLines, logEvents, logMetrics } from '../tools/metrics/logs.ts';
export type { CountedLog } from '../tools/metrics/logs.ts';
export { appMetrics } from '../tools/metrics/collectors/app.ts';
export { balancerMetrics, type BalancerReading } from '../tools/metrics/collectors/balancer.ts';
export { heartbeatMetrics, type HeartbeatsReading } from '../tools/metrics/collectors/heartbeats.ts';
export { rpcMetrics, serverMetrics } from '../tools/metrics/collectors/calls.ts';
export { jobMetrics, workerMetrics } from '../tools/metrics/collectors/jobs.ts';
export type { JobsReading } from '../tools/metrics/collectors/jobs.ts';
export { replicaRouterMetrics } from '../tools/metrics/collectors/replicas.ts';
export { consumerMetrics, entityMetrics, shardMetrics, streamMetrics } from '../tools/metrics/collectors/streams.ts';
export type { StreamsReading } from '../tools/metrics/collectors/streams.ts';
export type { CountingOptions } from '../tools/metrics/collectors/counting.ts';
export { membershipMetrics, type GroupReading } from '../tools/metrics/collectors/membership.ts';
export { breakerMetrics, cacheMetrics, commitMetrics, limitMetrics } from '../tools/metrics/collectors/policies.ts';
export { transactionMetrics } from '../tools/metrics/collectors/transactions.ts';
export type { LimitStatus } from '../tools/metrics/collectors/policies.ts';
export { primaryBackupMetrics, type InSyncReading } from '../tools/metrics/collectors/primary-backup.ts';
export { raftMetrics, sessionMetrics, storeMetrics } from '../tools/metrics/collectors/raft.ts';
export type {
  LogReading,
  MemberReading,
  ObservedLog,
  ObservedLogNode,
  ObservedMember,
  ObservedNode,
} from '../tools/metrics/collectors/raft.ts';
export { transportMetrics } from '../tools/metrics/collectors/transport.ts';
export type { Labels, MetricFamily, MetricSample } from '../tools/metrics/family.ts';
export { counter, gauge, histogram, type Metric, type MetricRow, type MetricValue } from '../tools/metrics/metric.ts';
export { collector, Metrics, type Collector, type MetricsOptions } from '../tools/metrics/metrics.ts';
export type { OpenTelemetryApi, OpenTelemetryOptions } from '../tools/metrics/opentelemetry/api.ts';
export { channelSpans } from '../tools/metrics/opentelemetry/channels.ts';
export { exportMetrics } from '../tools/metrics/opentelemetry/metrics.ts';
export { callSpans, type CallSpansOptions } from '../tools/metrics/opentelemetry/spans.ts';
export { registerMetrics, type PromClientRegistry } from '../tools/metrics/prom-client.ts';
export { renderMetrics, type RenderedMetrics } from '../tools/metrics/render.ts';
export { capacityMetrics } from '../tools/metrics/collectors/capacity.ts';
