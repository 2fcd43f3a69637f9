/**
 * Remote procedure calls (RPC) between services: one contract for both sides, typed without generated code, over any
 * transport.
 *
 * @module rpc
 */
export { NoNodeError } from '../balancer/balancer.ts';
export { ClosedError, isQuorateError, QuorateError, TimeoutError } from '../core/errors.ts';
export { DURATIONS_MS } from '../core/durations.ts';
export { RequestError } from '../host/requests/request.ts';
export type { AnyBalancer } from '../traffic/rpc/attempts.ts';
export type { ArrivedCall, CallContext } from '../traffic/rpc/call-context.ts';
export { rpcClient, type RpcClient, type RpcClientOptions, type RpcClientStatus } from '../traffic/rpc/client.ts';
export { jsonCodec, type CallCodec, type MethodCodecs } from '../traffic/rpc/codecs.ts';
export { defineService, method, type } from '../traffic/rpc/contract.ts';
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
} from '../traffic/rpc/contract.ts';
export { implement } from '../traffic/rpc/routes.ts';
export type { Handlers, Implementation, MethodHandler, StreamHandler } from '../traffic/rpc/routes.ts';
export { answerMetadata, sendHeaders, setCookie } from '../traffic/rpc/answer-metadata.ts';
export type { AnswerMetadata, Metadata } from '../traffic/rpc/metadata.ts';
export type { Call, CommonMiddleware, Handler, Middleware } from '../traffic/rpc/middleware.ts';
export { authentication, type Authentication } from '../traffic/rpc/middleware/authentication.ts';
export { idempotencyKeys, type IdempotencyKeysOptions } from '../traffic/rpc/middleware/idempotency.ts';
export type { IdempotencyStore } from '../traffic/rpc/middleware/stored-keys.ts';
export { limited, type LimitedOptions } from '../traffic/rpc/middleware/limited.ts';
export { logging, type CallRecord, type LoggingOptions } from '../traffic/rpc/middleware/logging.ts';
export { callMetrics, type CallMetrics, type MethodMetrics } from '../traffic/rpc/middleware/metrics.ts';
export { tracing, type Span, type TracingOptions } from '../traffic/rpc/middleware/tracing.ts';
export type { TraceContext } from '../traffic/rpc/trace-context.ts';
export type { CallOptions, OutgoingCall, Within } from '../traffic/rpc/outgoing-call.ts';
export { protobufCodec, type ProtobufOptions, type ProtobufRoot } from '../traffic/rpc/protobuf/codec.ts';
export { protobufService, type ProtobufServiceOptions } from '../traffic/rpc/protobuf/service.ts';
export { rpcServer } from '../traffic/rpc/server.ts';
export type {
  CloseOptions,
  ListenOptions,
  RpcServer,
  RpcServerOptions,
  RpcServerStatus,
} from '../traffic/rpc/server.ts';
export type { RpcServers } from '../traffic/rpc/servers.ts';
export type { StatusDetail } from '../traffic/rpc/status.ts';
export type { ServiceClient, StreamCall } from '../traffic/rpc/service-client.ts';
