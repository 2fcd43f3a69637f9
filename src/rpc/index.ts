/**
 * Calls between services: one contract for both sides, typed without generated code, over any transport.
 *
 * @module rpc
 */
export { NoNodeError } from '../balancer/index.js';
export { ClosedError, DURATIONS_MS, isQuorateError, QuorateError, TimeoutError } from '../core/index.js';
export { RequestError } from '../host/index.js';
export type { AnyBalancer } from './attempts.js';
export type { ArrivedCall, CallContext, ServedStreams } from './call-context.js';
export { rpcClient } from './client.js';
export type { RpcClient, RpcClientOptions } from './client.js';
export { jsonCodec } from './codecs.js';
export type { CallCodec, MethodCodecs } from './codecs.js';
export { defineService, method, type } from './contract.js';
export type {
  AnySchema,
  CheckedInputOf,
  CheckedOutputOf,
  InputOf,
  Method,
  MethodOptions,
  Methods,
  OutputOf,
  ServiceDefinition,
  StreamKind,
} from './contract.js';
export { implement } from './routes.js';
export type { Handlers, Implementation, MethodHandler, StreamHandler } from './routes.js';
export type { Metadata } from './metadata.js';
export type { Call, CommonMiddleware, Handler, Middleware } from './middleware.js';
export { authentication } from './middleware/authentication.js';
export type { Authentication } from './middleware/authentication.js';
export { idempotencyKeys } from './middleware/idempotency.js';
export type { IdempotencyKeysOptions } from './middleware/idempotency.js';
export { limited } from './middleware/limited.js';
export type { LimitedOptions } from './middleware/limited.js';
export { logging } from './middleware/logging.js';
export type { CallRecord, LoggingOptions } from './middleware/logging.js';
export { callMetrics } from './middleware/metrics.js';
export type { CallMetrics, MethodMetrics } from './middleware/metrics.js';
export { tracing } from './middleware/tracing.js';
export type { Span, TraceContext, TracingOptions } from './middleware/tracing.js';
export type { CallOptions, OutgoingCall, Within } from './outgoing-call.js';
export { protobufCodec } from './protobuf-codec.js';
export type { ProtobufRoot } from './protobuf-codec.js';
export { rpcServer } from './server.js';
export type { CloseOptions, RpcServer, RpcServerOptions, RpcServerStatus } from './server.js';
export type { RpcServers } from './servers.js';
export type { ServiceClient, StreamCall } from './service-client.js';
