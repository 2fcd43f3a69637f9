/**
 * Remote procedure calls (RPC) between services: one contract for both sides, typed without generated code, over any
 * transport.
 *
 * @module rpc
 */
export { NoNodeError } from '../traffic/balancer/balancer.js';
export { ClosedError, isQuorateError, QuorateError, TimeoutError } from '../base/core/errors.js';
export { DURATIONS_MS } from '../base/core/durations.js';
export { RequestError } from '../io/requests/request.js';
export type { AnyBalancer } from '../traffic/rpc/attempts.js';
export type { ArrivedCall, CallContext, ServedStreams } from '../traffic/rpc/call-context.js';
export { rpcClient, type RpcClient, type RpcClientOptions, type RpcClientStatus } from '../traffic/rpc/client.js';
export { jsonCodec, type CallCodec, type MethodCodecs } from '../traffic/rpc/codecs.js';
export { defineService, method, type } from '../traffic/rpc/contract.js';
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
  ServiceOptions,
  StreamKind,
} from '../traffic/rpc/contract.js';
export { implement } from '../traffic/rpc/routes.js';
export type { Handlers, Implementation, MethodHandler, StreamHandler } from '../traffic/rpc/routes.js';
export { answerMetadata, sendHeaders, setCookie } from '../traffic/rpc/answer-metadata.js';
export type { AnswerMetadata, Metadata } from '../traffic/rpc/metadata.js';
export type { Call, CommonMiddleware, Handler, Middleware } from '../traffic/rpc/middleware.js';
export { authentication, type Authentication } from '../traffic/rpc/middleware/authentication.js';
export { idempotencyKeys, type IdempotencyKeysOptions } from '../traffic/rpc/middleware/idempotency.js';
export type { IdempotencyStore } from '../traffic/rpc/middleware/stored-keys.js';
export { limited, type LimitedOptions } from '../traffic/rpc/middleware/limited.js';
export { logging, type CallRecord, type LoggingOptions } from '../traffic/rpc/middleware/logging.js';
export { callMetrics, type CallMetrics, type MethodMetrics } from '../traffic/rpc/middleware/metrics.js';
export { tracing, type Span, type TracingOptions } from '../traffic/rpc/middleware/tracing.js';
export type { TraceContext } from '../traffic/rpc/trace-context.js';
export type { CallOptions, OutgoingCall, Within } from '../traffic/rpc/outgoing-call.js';
export { protobufCodec, type ProtobufOptions, type ProtobufRoot } from '../traffic/rpc/protobuf/codec.js';
export { protobufService, type ProtobufServiceOptions } from '../traffic/rpc/protobuf/service.js';
export { rpcServer } from '../traffic/rpc/server.js';
export type {
  CloseOptions,
  ListenOptions,
  RpcServer,
  RpcServerOptions,
  RpcServerStatus,
} from '../traffic/rpc/server.js';
export type { RpcServers } from '../traffic/rpc/servers.js';
export type { StatusDetail } from '../traffic/rpc/status.js';
export type { ServiceClient, StreamCall } from '../traffic/rpc/service-client.js';
