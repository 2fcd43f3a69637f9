/**
 * Prometheus and OpenTelemetry metrics for every component of this library.
 *
 * @module metrics
 */
export type { Log, Logger, LogLevel } from '../base/core/log.js';
export { consoleLog, countLines, logEvents, logMetrics, pinoLog, winstonLog } from '../tools/metrics/logs.js';
export type { CountedLog } from '../tools/metrics/logs.js';
export { appMetrics } from '../tools/metrics/collectors/app.js';
export { balancerMetrics, type BalancerReading } from '../tools/metrics/collectors/balancer.js';
export { heartbeatMetrics, type HeartbeatsReading } from '../tools/metrics/collectors/heartbeats.js';
export { rpcMetrics, serverMetrics } from '../tools/metrics/collectors/calls.js';
export { jobMetrics, workerMetrics } from '../tools/metrics/collectors/jobs.js';
export type { JobsReading } from '../tools/metrics/collectors/jobs.js';
export { replicaRouterMetrics } from '../tools/metrics/collectors/replicas.js';
export { consumerMetrics, shardMetrics, streamMetrics } from '../tools/metrics/collectors/streams.js';
export type { StreamsReading } from '../tools/metrics/collectors/streams.js';
export type { CountingOptions } from '../tools/metrics/collectors/counting.js';
export { membershipMetrics, type GroupReading } from '../tools/metrics/collectors/membership.js';
export { breakerMetrics, cacheMetrics, commitMetrics, limitMetrics } from '../tools/metrics/collectors/policies.js';
export { transactionMetrics } from '../tools/metrics/collectors/transactions.js';
export type { LimitStatus } from '../tools/metrics/collectors/policies.js';
export { primaryBackupMetrics, type InSyncReading } from '../tools/metrics/collectors/primary-backup.js';
export { raftMetrics, sessionMetrics, storeMetrics } from '../tools/metrics/collectors/raft.js';
export type {
  LogReading,
  MemberReading,
  ObservedLog,
  ObservedLogNode,
  ObservedMember,
  ObservedNode,
} from '../tools/metrics/collectors/raft.js';
export { transportMetrics } from '../tools/metrics/collectors/transport.js';
export type { Labels, MetricFamily, MetricSample } from '../tools/metrics/family.js';
export { counter, gauge, histogram, type Metric, type MetricRow, type MetricValue } from '../tools/metrics/metric.js';
export { collector, Metrics, type Collector, type MetricsOptions } from '../tools/metrics/metrics.js';
export type { OpenTelemetryApi, OpenTelemetryOptions } from '../tools/metrics/opentelemetry/api.js';
export { channelSpans } from '../tools/metrics/opentelemetry/channels.js';
export { exportMetrics } from '../tools/metrics/opentelemetry/metrics.js';
export { callSpans, type CallSpansOptions } from '../tools/metrics/opentelemetry/spans.js';
export { registerMetrics, type PromClientRegistry } from '../tools/metrics/prom-client.js';
export { renderMetrics, type RenderedMetrics } from '../tools/metrics/render.js';
export { capacityMetrics } from '../tools/metrics/collectors/capacity.js';
