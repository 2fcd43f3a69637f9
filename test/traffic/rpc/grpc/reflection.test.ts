import { createFileRegistry, fromBinary, toJson } from '@bufbuild/protobuf';
import { FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt';
import protobuf from 'protobufjs';
import { describe, expect, it } from 'vitest';
import { defineService, implement, method, protobufService, RequestError } from '../../../../src/entries/rpc.ts';
import { envelope } from '../../../../src/traffic/rpc/envelopes.ts';
import { reflectionFields } from '../../../../src/traffic/rpc/grpc/standard-files.ts';
import { messageCodec } from '../../../../src/traffic/rpc/protobuf/messages.ts';
import { statusOf } from '../../../../src/traffic/rpc/status.ts';
import { registryOf, root, shop } from '../protobuf/shop.ts';
import { guard, SERVICES } from './reflection-scene.ts';
import { dial, send, serve } from './scene.ts';

interface Answer {
  readonly originalRequest: object;
  readonly fileDescriptorResponse?: { readonly fileDescriptorProto: Uint8Array[] };
  readonly listServicesResponse?: { readonly service: { readonly name: string }[] };
  readonly errorResponse?: { readonly errorCode: number };
}

const questions = messageCodec<object>(reflectionFields('ServerReflectionRequest'));
const answers = messageCodec<Answer>(reflectionFields('ServerReflectionResponse'));

/** Sends all the reflection requests on one stream. */
async function ask(address: string, all: readonly object[], version = 'v1') {
  const body = Buffer.concat(all.map((question) => envelope(0, questions.encode(question))));
  const path = `grpc.reflection.${version}.ServerReflection/ServerReflectionInfo`;
  const { status, messages } = await send(await dial(address), path, body, { 'content-type': 'application/grpc' });
  return { status, told: messages.map((bytes) => answers.decode(bytes)) };
}

const filesOf = ({ fileDescriptorResponse }: Answer): Uint8Array[] => fileDescriptorResponse!.fileDescriptorProto;

describe('reflection', () => {
  it.each(['v1', 'v1alpha'])('lists and describes the services that have a .proto file (%s)', async (version) => {
    const plain = implement(defineService('plain', { get: method() }), { get: () => {} });
    const { grpc } = await serve({ services: [shop, plain] });
    const asked = [{ listServices: '' }, ...SERVICES.map((name) => ({ fileContainingSymbol: name }))];
    const { told } = await ask(grpc.address, asked, version);
    expect(told.map(({ originalRequest }) => originalRequest)).toEqual(asked);
    expect(told[0]!.listServicesResponse!.service.map(({ name }) => name)).toEqual(SERVICES);
    const registry = registryOf(told.slice(1).flatMap(filesOf));
    expect(SERVICES.map((name) => registry.getService(name)!.methods.length)).toEqual([3, 1, 1, 6]);
  });

  it('describes only the methods that are served', async () => {
    const few = protobufService(root, 'shop.Stock', { methods: { reset: method() } });
    const { grpc } = await serve({ services: [implement(few, { reset: () => {} })] });
    const symbols = ['shop.Stock.Reserve', 'shop.Item', 'shop.Unserved', 'shop.Stock.Reset'];
    const { told } = await ask(
      grpc.address,
      symbols.map((name) => ({ fileContainingSymbol: name })),
    );
    expect(told.map(({ errorResponse }) => errorResponse?.errorCode)).toEqual([5, 5, 5, undefined]);
  });

  it('sends the imports of a file once on a stream', async () => {
    const { grpc } = await serve({ services: [shop] });
    const { told } = await ask(grpc.address, [
      { fileContainingSymbol: 'shop.Item.count' },
      { fileByFilename: 'shop.proto' },
    ]);
    expect(told.map((answer) => filesOf(answer).length)).toEqual([10, 1]);
  });

  it('answers in an order that @bufbuild/protobuf can resolve', async () => {
    const { grpc } = await serve({ services: [shop] });
    const { told } = await ask(grpc.address, [{ fileContainingSymbol: 'shop.Stock' }]);
    const files = filesOf(told[0]!).map((bytes) => fromBinary(FileDescriptorProtoSchema, bytes));
    const registry = createFileRegistry(files[0]!, (name) => files.find((file) => file.name === name));
    expect(registry.getService('shop.Stock')?.file.name).toBe('shop');
  });

  it('describes the message types of error details', async () => {
    const { grpc } = await serve({ services: [shop] });
    const { told } = await ask(grpc.address, [{ fileContainingSymbol: 'google.rpc.ErrorInfo' }]);
    const registry = registryOf(filesOf(told[0]!));
    const { details } = statusOf(new RequestError('sold-out', 'none', { retryAfterMs: 1500 }), 'a/b');
    const read = details.map(({ type, value }) => {
      const schema = registry.getMessage(type)!;
      return toJson(schema, fromBinary(schema, value));
    });
    const metadata = { code: 'sold-out', outcome: 'failed', method: 'a/b' };
    expect(read).toEqual([{ reason: 'SOLD_OUT', domain: 'quorate', metadata }, { retryDelay: '1.500s' }]);
  });

  it('finds extensions', async () => {
    const { grpc } = await serve({ services: [shop] });
    const fileContainingExtension = { containingType: 'old.Record', extensionNumber: 100 };
    const { told } = await ask(grpc.address, [
      { allExtensionNumbersOfType: 'old.Record' },
      { fileContainingExtension },
    ]);
    expect(told[0]).toMatchObject({ allExtensionNumbersResponse: { extensionNumber: [100] } });
    expect(registryOf(filesOf(told[1]!)).getExtension('old.extra_note')?.number).toBe(100);
  });

  it('keeps the stream open after invalid or unresolvable requests', async () => {
    const { grpc } = await serve({ services: [shop] });
    const wrong = [{}, { fileByFilename: 'none' }, { fileContainingExtension: {} }, { allExtensionNumbersOfType: '' }];
    const { status, told } = await ask(grpc.address, [...wrong, { listServices: '' }]);
    expect([status, ...told.map(({ errorResponse }) => errorResponse?.errorCode)]).toEqual([0, 3, 5, 5, 5, undefined]);
  });

  it("goes through the server's middleware, unlike the health service", async () => {
    const { grpc } = await serve({ services: [shop], middleware: [guard] });
    expect(await ask(grpc.address, [{ listServices: '' }])).toEqual({ status: 16, told: [] });
    const fields = { 'content-type': 'application/grpc' };
    const check = send(await dial(grpc.address), 'grpc.health.v1.Health/Check', envelope(0, new Uint8Array(0)), fields);
    expect((await check).status).toBe(0);
  });

  it('can be turned off', async () => {
    const { grpc } = await serve({ services: [shop] }, { reflection: false });
    expect((await ask(grpc.address, [{ listServices: '' }])).status).toBe(12);
  });
});

it('reflection finds a service without a package, and each extension of its message', async () => {
  const parsed = protobuf.parse(`syntax = "proto2"; message M { extensions 1 to 9; }
    extend M { optional bool a = 1; optional bool b = 2; optional bool c = 3; } service S { rpc Get(M) returns (M); }`);
  const { grpc } = await serve({ services: [implement(protobufService(parsed.root, 'S'), { get: () => ({}) })] });
  const { told } = await ask(grpc.address, [{ listServices: '' }, { allExtensionNumbersOfType: 'M' }]);
  expect(told[0]!.listServicesResponse!.service).toContainEqual({ name: 'S' });
  expect(told[1]).toMatchObject({ allExtensionNumbersResponse: { extensionNumber: [1, 2, 3] } });
});
