import { fileURLToPath } from 'node:url';
import { create, createFileRegistry, fromBinary, type FileRegistry } from '@bufbuild/protobuf';
import { FileDescriptorProtoSchema, FileDescriptorSetSchema, type FileDescriptorProto } from '@bufbuild/protobuf/wkt';
import protobuf from 'protobufjs';
import {
  implement,
  method,
  protobufService,
  type,
  type MethodCodecs,
  type ProtobufOptions,
} from '../../../../src/entries/rpc.ts';
import { describeFiles } from '../../../../src/traffic/rpc/protobuf/descriptors/files.ts';
import { fileDescriptorCodec } from '../../../../src/traffic/rpc/protobuf/descriptors/format.ts';

export const root = protobuf.loadSync(fileURLToPath(new URL('protos/shop.proto', import.meta.url)));

export interface Item {
  readonly itemName?: string;
  readonly count?: bigint;
  readonly tag?: Uint8Array;
}

const items = { input: type<Item>(), output: type<Item>() };

export const stock = protobufService(root, 'shop.Stock', {
  int64: 'bigint',
  methods: {
    reserve: method(items),
    watch: method({ ...items, stream: 'server' }),
    load: method({ ...items, stream: 'client' }),
    pass: method({ ...items, stream: 'both' }),
    reset: method(),
    echoAll: method({ input: type<object>(), output: type<object>() }),
  },
});

export const shop = implement(stock, {
  reserve: (item) => ({ ...item, count: item.count! + 1n }),
  watch: (item) => [item, item],
  async load(all) {
    let count = 0n;
    for await (const item of all) count += item.count!;
    return { count };
  },
  pass: (all) => all,
  reset: () => {},
  echoAll: (value) => value,
});

/** The codecs of a method whose input and output are `Outer`, a message with these fields. */
export function codecsOf(fields: string, syntax = 'proto3', options: ProtobufOptions = {}): MethodCodecs {
  const parsed = protobuf.parse(`syntax = "${syntax}"; enum Role { ADMIN = 0; GUEST = 1; }
    message Outer { ${fields} } service S { rpc M(Outer) returns (Outer); }`);
  return protobufService(parsed.root, 'S', options).codec!.of('S', 'm')!;
}

/**
 * Builds a `@bufbuild/protobuf` registry from encoded file descriptors. It requires each file to follow its imports.
 */
export function registryOf(files: readonly Uint8Array[]): FileRegistry {
  const all = files.map((bytes) => fromBinary(FileDescriptorProtoSchema, bytes));
  const ordered = new Set<FileDescriptorProto>();
  const add = (file: FileDescriptorProto): void => {
    for (const name of file.dependency) add(all.find((other) => other.name === name)!);
    ordered.add(file);
  };
  all.forEach(add);
  return createFileRegistry(create(FileDescriptorSetSchema, { file: [...ordered] }));
}

/** Builds a registry from the descriptors of these services. */
export function serviceRegistryOf(from: protobuf.Root, ...services: string[]): FileRegistry {
  const methods = services.flatMap((name) => from.lookupService(name).methodsArray);
  return registryOf(describeFiles(methods as never, []).map((file) => fileDescriptorCodec.encode(file)));
}
