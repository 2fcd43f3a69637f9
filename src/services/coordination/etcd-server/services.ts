import type { CallContext, ServedCall } from '../../../traffic/rpc/call-context.ts';
import { defineService, method, type, type StreamKind } from '../../../traffic/rpc/contract.ts';
import type { Implementation } from '../../../traffic/rpc/routes.ts';
import type { EtcdResponse } from '../etcd-gateway/responses.ts';
import type { EtcdCalls } from '../etcd-gateway/calls.ts';
import { unimplemented } from '../etcd-gateway/errors.ts';
import type { Fields } from '../etcd-gateway/fields.ts';
import type { Method, Methods } from '../etcd-gateway/methods.ts';
import { toWatchRequest, type WatchStreamRequest } from '../etcd-gateway/requests.ts';
import { WatchStream } from '../etcd-gateway/watch-stream.ts';
import type { CoordinationStore } from '../store.ts';
import { retryCall } from '../waits.ts';
import { toEtcdError } from './errors.ts';
import { needsLeader, tokenOf } from './guard.ts';
import type { EtcdMember } from './member.ts';
import { etcdCodec, ProtobufFields } from './protobuf.ts';
import { inBatches, type StreamTerminator } from './streams.ts';

/** The dependencies of {@link etcdServices}. */
export interface EtcdServiceDeps {
  readonly store: CoordinationStore;
  readonly calls: EtcdCalls;
  readonly member: EtcdMember;
  readonly methods: Methods;
  readonly needsToken: boolean;
  readonly streams: StreamTerminator;
}

type GrpcHandler = readonly [stream: StreamKind, handler: (input: never, context: CallContext) => unknown];

/** Builds the gRPC services for etcd's methods. */
export function etcdServices(deps: EtcdServiceDeps): Implementation[] {
  const codec = etcdCodec((revision) => deps.member.headerAt(revision));
  return Object.entries(deps.methods).map(([name, service]) => {
    const entries = Object.entries(service).map(([key, definition]) => [key, toHandler(deps, definition)] as const);
    const methods = Object.fromEntries(
      entries.map(([key, [stream]]) => [key, method({ input: type(), output: type(), stream })]),
    );
    const handlers = Object.fromEntries(entries.map(([key, [, handler]]) => [key, handler]));
    return { service: { ...defineService(name, methods), codec }, handlers };
  });
}

/**
 * Adapts an etcd method to a gRPC handler. The call's context also serves as `quota`, the memory quota for the
 * response.
 */
function toHandler(
  { store, calls, streams, needsToken }: EtcdServiceDeps,
  { answer, isRetriedInGrpc = false }: Method,
): GrpcHandler {
  const stream = (
    open: (requests: AsyncIterable<Fields>, signal: AbortSignal) => AsyncIterable<EtcdResponse>,
  ): GrpcHandler => [
    'both',
    (inputs: AsyncIterable<unknown>, { signal, metadata }) =>
      streams.run((streamSignal) => open(allFields(inputs), streamSignal), {
        signal,
        needsLeader: needsLeader(metadata),
      }),
  ];
  async function* keepAlive(requests: AsyncIterable<Fields>, signal: AbortSignal): AsyncGenerator<EtcdResponse> {
    for await (const batch of inBatches(requests, store.clock, signal))
      yield* await retryCall(store, signal, () => calls.keepAlive(batch, signal));
  }
  if (answer === 'keepAlive') return stream(keepAlive);
  if (answer === 'watch')
    return stream((requests, signal) => new WatchStream(calls.feed, signal).answerEach(watchRequests(requests)));
  const unary = async (input: unknown, context: CallContext): Promise<EtcdResponse> => {
    const fields = fieldsOf(input);
    const { metadata } = context;
    const caller = {
      host: metadata['host'] ?? '',
      mayBePeerHost: true,
      isAnonymous: needsToken && tokenOf(metadata) === undefined,
      quota: context as ServedCall,
    };
    try {
      if (!isRetriedInGrpc)
        return await calls.runInLane(fields.size, context, () => Promise.resolve(answer(fields, caller)));
      return await retryCall(store, context.signal, async () => answer(fields, caller));
    } catch (error) {
      throw toEtcdError(error);
    }
  };
  return ['none', unary];
}

/** Accepts only Protobuf input. The RPC server also decodes JSON and MessagePack, whose field types are unchecked. */
function fieldsOf(input: unknown): ProtobufFields {
  if (input instanceof ProtobufFields) return input;
  throw toEtcdError(unimplemented('non-Protobuf encodings', 'send application/grpc, or use the JSON gateway'));
}

async function* allFields(inputs: AsyncIterable<unknown>): AsyncGenerator<Fields> {
  for await (const input of inputs) yield fieldsOf(input);
}

async function* watchRequests(requests: AsyncIterable<Fields>): AsyncGenerator<WatchStreamRequest> {
  for await (const fields of requests) {
    const supportsFragments = true;
    const request = toWatchRequest(fields, supportsFragments);
    if (request !== undefined) yield request;
  }
}
