/**
 * A gRPC server and client for `quorate/rpc`. The other side can be written in any language. Needs Node.js.
 *
 * @module rpc/grpc
 */
export { ClosedError, isQuorateError, QuorateError, TimeoutError } from '../../base/core/errors.js';
export { RequestError } from '../../io/requests/request.js';
export type { GrpcTlsOptions } from '../../traffic/rpc/grpc/tls.js';
export { openGrpcServer, type GrpcServer, type GrpcServerStatus } from '../../traffic/rpc/grpc/server.js';
export type { GrpcServerOptions } from '../../traffic/rpc/grpc/server-options.js';
export { grpcClient, type GrpcClient, type GrpcClientStatus } from '../../traffic/rpc/grpc/client.js';
export type { GrpcClientOptions } from '../../traffic/rpc/grpc/client-options.js';
export type { GrpcConnectionStatus } from '../../traffic/rpc/grpc/connections.js';
