import { once } from 'node:events';
import { createServer, type Http2Session } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { create, createFileRegistry, type DescService } from '@bufbuild/protobuf';
import { FieldDescriptorProto_Type, FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';
import { ConnectError, type HandlerContext } from '@connectrpc/connect';
import { connectNodeAdapter } from '@connectrpc/connect-node';
import * as grpcJs from '@grpc/grpc-js';
import { fromJSON } from '@grpc/proto-loader';
import protobuf from 'protobufjs';
import { onTestFinished } from 'vitest';
import { protobufCodec } from '../../../../src/entries/rpc.ts';
import { INITIAL, interopHandlers, interopRoot, ofSize, TRAILING, type Message } from './interop.ts';
import { serve } from './scene.ts';

/** A server that implements the interop cases. */
export interface PeerServer {
  readonly address: string;
  /** The number of open client-streaming calls. */
  readonly streams: () => number;
}

const answersTo = ({ responseParameters = [] }: Message): Message[] =>
  responseParameters.map(({ size }) => ofSize(size));

export async function ourServer(): Promise<PeerServer> {
  const rpc = { services: [interopHandlers], codecs: [protobufCodec(interopRoot)] };
  const { grpc, server } = await serve(rpc, { compression: 'gzip' });
  return { address: grpc.address, streams: () => server.status().running };
}

type Duplex = grpcJs.ServerDuplexStream<Message, Message>;

export async function grpcJsServer(
  options: grpcJs.ServerOptions = {},
  credentials = grpcJs.ServerCredentials.createInsecure(),
): Promise<PeerServer> {
  const [server, open] = [new grpcJs.Server(options), new Set<unknown>()];
  const watch = (call: Duplex) => open.add(call.on('cancelled', () => open.delete(call)));
  /** Sends the headers, and returns the trailers. */
  const echo = (call: Duplex): grpcJs.Metadata => {
    const [headers, trailers] = [new grpcJs.Metadata(), new grpcJs.Metadata()];
    for (const value of call.metadata.get(INITIAL)) headers.add(INITIAL, value);
    for (const value of call.metadata.get(TRAILING)) trailers.add(TRAILING, value);
    if (headers.get(INITIAL).length > 0) call.sendMetadata(headers);
    return trailers;
  };
  const errorOf = ({ responseStatus: requestedStatus }: Message) =>
    requestedStatus && { code: requestedStatus.code, details: requestedStatus.message };
  const definitions = fromJSON(interopRoot.toJSON(), { defaults: true });
  const handlers = {
    EmptyCall: (_: unknown, answer: grpcJs.sendUnaryData<Message>) => answer(null, {}),
    UnaryCall(call: Duplex & { request: Message }, answer: grpcJs.sendUnaryData<Message>) {
      answer(errorOf(call.request) ?? null, ofSize(call.request.responseSize), echo(call));
    },
    StreamingInputCall(call: Duplex, answer: grpcJs.sendUnaryData<Message>) {
      let aggregatedPayloadSize = 0;
      watch(call);
      call.on('data', ({ payload }: Message) => (aggregatedPayloadSize += payload!.body.length));
      call.on('end', () => answer(null, { aggregatedPayloadSize }));
    },
    StreamingOutputCall(call: Duplex & { request: Message }) {
      for (const answer of answersTo(call.request)) call.write(answer);
      call.end();
    },
    FullDuplexCall(call: Duplex) {
      const trailers = echo(call);
      watch(call);
      call.on('data', (request: Message) => {
        if (errorOf(request)) call.emit('error', errorOf(request));
        else for (const answer of answersTo(request)) call.write(answer);
      });
      call.on('end', () => call.end(trailers));
    },
  };
  server.addService(definitions['grpc.testing.TestService'] as grpcJs.ServiceDefinition, handlers as never);
  onTestFinished(() => server.forceShutdown());
  const port = await new Promise<number>((resolve, reject) =>
    server.bindAsync('127.0.0.1:0', credentials, (error, bound) => (error ? reject(error) : resolve(bound))),
  );
  return { address: `127.0.0.1:${port}`, streams: () => open.size };
}

/** Builds the service descriptor that connect-node requires, without generated code. */
function describeService(): DescService {
  const { BYTES, INT32, STRING, MESSAGE } = FieldDescriptorProto_Type;
  const scalars: Record<string, FieldDescriptorProto_Type> = { bytes: BYTES, int32: INT32, string: STRING };
  const all = (interopRoot.lookup('grpc.testing') as protobuf.Namespace).nestedArray;
  const messageType = all
    .filter((one) => one instanceof protobuf.Type)
    .map(({ name, fieldsArray }) => ({
      name,
      field: fieldsArray.map(({ name: field, id, type, repeated }) => ({
        ...{ name: field, jsonName: field, number: id, label: repeated ? 3 : 1 },
        ...(type in scalars ? { type: scalars[type]! } : { type: MESSAGE, typeName: `.grpc.testing.${type}` }),
      })),
    }));
  const method = interopRoot.lookupService('TestService').methodsArray.map((one) => ({
    name: one.name,
    inputType: `.grpc.testing.${one.requestType}`,
    outputType: `.grpc.testing.${one.responseType}`,
    clientStreaming: one.requestStream === true,
    serverStreaming: one.responseStream === true,
  }));
  const service = [{ name: 'TestService', method }];
  const file = [{ name: 'test.proto', syntax: 'proto3', package: 'grpc.testing', messageType, service }];
  return createFileRegistry(create(FileDescriptorSetSchema, { file })).getService('grpc.testing.TestService')!;
}

export async function connectNodeServer(): Promise<PeerServer> {
  const open = new Set<unknown>();
  const watch = ({ signal }: HandlerContext) => (open.add(signal), (signal.onabort = () => open.delete(signal)));
  const echo = ({ responseStatus: requestedStatus }: Message, context: HandlerContext): void => {
    const [initial, trailing] = [INITIAL, TRAILING].map((name) => context.requestHeader.get(name));
    if (initial) context.responseHeader.set(INITIAL, initial);
    if (trailing) context.responseTrailer.set(TRAILING, trailing);
    if (requestedStatus) throw new ConnectError(requestedStatus.message, requestedStatus.code);
  };
  const handlers = {
    emptyCall: () => ({}),
    unaryCall: (request: Message, context: HandlerContext) => (echo(request, context), ofSize(request.responseSize)),
    async streamingInputCall(parts: AsyncIterable<Message>, context: HandlerContext) {
      let aggregatedPayloadSize = 0;
      watch(context);
      for await (const { payload } of parts) aggregatedPayloadSize += payload!.body.length;
      return { aggregatedPayloadSize };
    },
    async *streamingOutputCall(request: Message) {
      yield* answersTo(request);
    },
    async *fullDuplexCall(requests: AsyncIterable<Message>, context: HandlerContext) {
      watch(context);
      for await (const request of requests) yield* (echo(request, context), answersTo(request));
    },
  };
  const server = createServer(
    connectNodeAdapter({ routes: (router) => router.service(describeService(), handlers as never) }),
  );
  server.on('session', (session: Http2Session) => onTestFinished(() => session.destroy()));
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return { address: `127.0.0.1:${(server.address() as AddressInfo).port}`, streams: () => open.size };
}
