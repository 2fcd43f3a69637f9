/**
 * Metrics of all parts of this library for Prometheus and OpenTelemetry.
 *
 * @module metrics
 */
export type { Log, Logger, LogLevel } from '../core/index.js';
export { consoleLog, countLines, logEvents, logMetrics, pinoLog, winstonLog } from './logs.js';
export type { CountedLog } from './logs.js';
export { rpcMetrics, serverMetrics } from './collectors/calls.js';
export { membershipMetrics } from './collectors/membership.js';
export type { GroupReading } from './collectors/membership.js';
export {
  breakerMetrics,
  cacheMetrics,
  commitMetrics,
  limitMetrics,
  transactionMetrics,
} from './collectors/policies.js';
export type { LimitStatus } from './collectors/policies.js';
export { raftMetrics, sessionMetrics, storeMetrics } from './collectors/raft.js';
export type { MemberReading, ObservedMember, ObservedNode } from './collectors/raft.js';
export { transportMetrics } from './collectors/transport.js';
export type { Labels, MetricFamily, MetricSample } from './family.js';
export { counter, gauge, histogram } from './metric.js';
export type { Metric, MetricRow, MetricValue } from './metric.js';
export { collector, Metrics } from './metrics.js';
export type { Collector, MetricsOptions } from './metrics.js';
export type { OpenTelemetryApi, OpenTelemetryOptions } from './opentelemetry/api.js';
export { channelSpans } from './opentelemetry/channels.js';
export { exportMetrics } from './opentelemetry/metrics.js';
export { callSpans } from './opentelemetry/spans.js';
export type { CallSpansOptions } from './opentelemetry/spans.js';
export { renderMetrics } from './render.js';
export type { RenderedMetrics } from './render.js';
