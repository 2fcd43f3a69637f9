/**
 * A gRPC server and client for `quorate/rpc`. The other side can be written in any language. Needs Node.js.
 *
 * @module rpc/grpc
 */
export { ClosedError, isQuorateError, QuorateError, TimeoutError } from '../../core/errors.ts';
export { RequestError } from '../../host/requests/request.ts';
export type { GrpcTlsOptions } from '../../traffic/rpc/grpc/tls.ts';
export { openGrpcServer, type GrpcServer, type GrpcServerStatus } from '../../traffic/rpc/grpc/server.ts';
export type { GrpcServerOptions } from '../../traffic/rpc/grpc/server-options.ts';
export { grpcClient, type GrpcClient, type GrpcClientStatus } from '../../traffic/rpc/grpc/client.ts';
export type { GrpcClientOptions } from '../../traffic/rpc/grpc/client-options.ts';
export type { GrpcConnectionStatus } from '../../traffic/rpc/grpc/connections.ts';
