import protobuf from 'protobufjs';
import { answerMetadata, defineService, implement, method, RequestError, type } from '../../../../src/entries/rpc.ts';
import type { CallContext } from '../../../../src/entries/rpc.ts';
import { STATUSES } from '../../../../src/traffic/rpc/status.ts';

/** The service that gRPC's interop cases call, with the names and field numbers that their clients expect. */
export const INTEROP_PROTO = `
  syntax = "proto3";
  package grpc.testing;
  message Empty {}
  message Payload { bytes body = 2; }
  message Wish { int32 code = 1; string message = 2; }
  message Request { int32 response_size = 2; Payload payload = 3; Wish response_status = 7; }
  message Response { Payload payload = 1; }
  message Part { Payload payload = 1; }
  message Total { int32 aggregated_payload_size = 1; }
  message Size { int32 size = 1; }
  message Sizes { repeated Size response_parameters = 2; Payload payload = 3; Wish response_status = 7; }
  service TestService {
    rpc EmptyCall(Empty) returns (Empty);
    rpc UnaryCall(Request) returns (Response);
    rpc StreamingInputCall(stream Part) returns (Total);
    rpc StreamingOutputCall(Sizes) returns (stream Response);
    rpc FullDuplexCall(stream Sizes) returns (stream Response);
    rpc UnimplementedCall(Empty) returns (Empty);
  }
  service UnimplementedService { rpc UnimplementedCall(Empty) returns (Empty); }
`;

export const interopRoot = protobuf.parse(INTEROP_PROTO).root;

export interface Message {
  readonly payload?: { readonly body: Uint8Array };
  readonly responseSize?: number;
  readonly responseParameters?: readonly { readonly size: number }[];
  readonly responseStatus?: { readonly code: number; readonly message: string };
  readonly aggregatedPayloadSize?: number;
}

const both = { input: type<Message>(), output: type<Message>() };

export const interop = defineService('grpc.testing.TestService', {
  emptyCall: method(),
  unaryCall: method(both),
  streamingInputCall: method({ ...both, stream: 'client' }),
  streamingOutputCall: method({ ...both, stream: 'server' }),
  fullDuplexCall: method({ ...both, stream: 'both' }),
});

export const [INITIAL, TRAILING] = ['x-grpc-test-echo-initial', 'x-grpc-test-echo-trailing-bin'];

export const ofSize = (size = 0): Message => ({ payload: { body: new Uint8Array(size) } });

function echo({ responseStatus: requestedStatus }: Message, context: CallContext): void {
  const [{ headers, trailers }, { [INITIAL]: initial, [TRAILING]: trailing }] = [
    answerMetadata(context),
    context.metadata,
  ];
  if (initial !== undefined) headers[INITIAL] = initial;
  if (trailing !== undefined) trailers[TRAILING] = trailing;
  if (requestedStatus !== undefined)
    throw new RequestError(STATUSES[requestedStatus.code]![1], requestedStatus.message, { outcome: 'unknown' });
}

function answersTo(request: Message, context: CallContext): Message[] {
  echo(request, context);
  return request.responseParameters!.map(({ size }) => ofSize(size));
}

/** The handlers for the interop cases. */
export const interopHandlers = implement(interop, {
  emptyCall() {},
  unaryCall: (request, context) => (echo(request, context), ofSize(request.responseSize)),
  async streamingInputCall(parts) {
    let aggregatedPayloadSize = 0;
    for await (const { payload } of parts) aggregatedPayloadSize += payload!.body.length;
    return { aggregatedPayloadSize };
  },
  streamingOutputCall: answersTo,
  async *fullDuplexCall(requests, context) {
    for await (const request of requests) yield* answersTo(request, context);
  },
});
