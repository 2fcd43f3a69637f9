import { messageCodec, type Fields } from '../messages.js';

/** A `google.protobuf.FileDescriptorProto`. The parts that nothing here reads have no types of their own. */
export interface FileDescriptor {
  readonly name: string;
  readonly package?: string | undefined;
  readonly dependency?: readonly string[];
  readonly messageType: readonly MessageDescriptor[];
  readonly enumType?: readonly EnumDescriptor[];
  readonly service?: readonly ServiceDescriptor[];
  readonly extension?: readonly FieldDescriptor[];
  readonly syntax: string;
  readonly edition?: number | undefined;
}

interface Named {
  readonly name: string;
  readonly [other: string]: unknown;
}

export interface MessageDescriptor extends Named {
  readonly field: readonly FieldDescriptor[];
  readonly nestedType?: readonly MessageDescriptor[];
  readonly enumType?: readonly EnumDescriptor[];
  readonly extension?: readonly FieldDescriptor[];
  readonly oneofDecl?: readonly Named[];
}

export interface FieldDescriptor extends Named {
  readonly number: number;
  /** Of an extension: the full name of its message, with a leading dot. */
  readonly extendee?: string | undefined;
}

export interface EnumDescriptor extends Named {
  readonly value: readonly Named[];
}

export interface ServiceDescriptor extends Named {
  readonly method: readonly Named[];
}

export const [OPTIONAL, REQUIRED, REPEATED] = [1, 2, 3];

const TYPES =
  'double float int64 uint64 int32 fixed64 fixed32 bool string group message bytes uint32 enum sfixed32 sfixed64 sint32 sint64';

/** The number that stands for the type of a field; 0 if there is no such type. */
export function typeNumber(type: string): number {
  return TYPES.split(' ').indexOf(type) + 1;
}

/** `user_id` as `userId`. */
export function camelCase(name: string): string {
  return name.replace(/_+(.?)/g, (_, letter: string) => letter.toUpperCase());
}

/** The message that stands for an entry of the map with this name. */
export function mapEntry(name: string, key: object, value: object): MessageDescriptor {
  const field = [key, value].map((type, i) => {
    const part = i === 0 ? 'key' : 'value';
    return { name: part, jsonName: part, number: i + 1, label: OPTIONAL, ...type };
  });
  return { name: `${camelCase(`_${name}`)}Entry`, field, options: { mapEntry: true } };
}

const name = [1, 'string'] as const;
const range = { start: [1, 'int32'], end: [2, 'int32'] } as const;

const features: Fields = {
  fieldPresence: [1, 'int32'],
  enumType: [2, 'int32'],
  repeatedFieldEncoding: [3, 'int32'],
  utf8Validation: [4, 'int32'],
  messageEncoding: [5, 'int32'],
};

const field: Fields = {
  name,
  extendee: [2, 'string'],
  number: [3, 'int32'],
  label: [4, 'int32'],
  type: [5, 'int32'],
  typeName: [6, 'string'],
  defaultValue: [7, 'string'],
  options: [8, { packed: [2, 'bool'], deprecated: [3, 'bool'], features: [21, features] }],
  oneofIndex: [9, 'int32'],
  jsonName: [10, 'string'],
  proto3Optional: [17, 'bool'],
};

const enumeration: Fields = {
  name,
  value: [2, { name, number: [2, 'int32'] }, 'repeated'],
  options: [3, { allowAlias: [2, 'bool'], deprecated: [3, 'bool'], features: [7, features] }],
};

const message: Fields = {
  name,
  field: [2, field, 'repeated'],
  nestedType: [3, () => message, 'repeated'],
  enumType: [4, enumeration, 'repeated'],
  extensionRange: [5, range, 'repeated'],
  extension: [6, field, 'repeated'],
  options: [7, { deprecated: [3, 'bool'], mapEntry: [7, 'bool'] }],
  oneofDecl: [8, { name }, 'repeated'],
};

const method: Fields = {
  name,
  inputType: [2, 'string'],
  outputType: [3, 'string'],
  options: [4, { deprecated: [33, 'bool'], idempotencyLevel: [34, 'int32'] }],
  clientStreaming: [5, 'bool'],
  serverStreaming: [6, 'bool'],
};

export const fileDescriptorCodec = /* @__PURE__ */ messageCodec<FileDescriptor>({
  name,
  package: [2, 'string'],
  dependency: [3, 'string', 'repeated'],
  messageType: [4, message, 'repeated'],
  enumType: [5, enumeration, 'repeated'],
  service: [6, { name, method: [2, method, 'repeated'] }, 'repeated'],
  extension: [7, field, 'repeated'],
  syntax: [12, 'string'],
  edition: [14, 'int32'],
});

/** The full names of all that a file declares. */
export function symbolsOf(file: FileDescriptor): string[] {
  const inside = (scope: string, parts: Partial<MessageDescriptor>): string[] => {
    const { field = [], nestedType = [], enumType = [], extension = [], oneofDecl = [] } = parts;
    const named = [...field, ...nestedType, ...enumType, ...extension, ...oneofDecl];
    return [
      ...[...named, ...enumType.flatMap(({ value }) => value)].map((one) => scope + one.name),
      ...nestedType.flatMap((nested) => inside(`${scope}${nested.name}.`, nested)),
    ];
  };
  const { messageType: nestedType, enumType = [], extension = [], service = [] } = file;
  const scope = file.package === undefined ? '' : `${file.package}.`;
  const methods = service.flatMap((one) => [one.name, ...one.method.map((rpc) => `${one.name}.${rpc.name}`)]);
  return [...inside(scope, { nestedType, enumType, extension }), ...methods.map((one) => scope + one)];
}

/** The extensions that a file declares, at any depth. */
export function extensionsOf({
  messageType,
  extension = [],
}: Pick<FileDescriptor, 'messageType' | 'extension'>): FieldDescriptor[] {
  const nested = messageType.map((one) => ({ messageType: one.nestedType ?? [], extension: one.extension ?? [] }));
  return [...extension, ...nested.flatMap(extensionsOf)];
}
