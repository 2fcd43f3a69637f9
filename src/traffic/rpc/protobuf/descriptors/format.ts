/** The subset of Protobuf's `descriptor.proto` that gRPC reflection needs, with a codec for it. */
import { messageCodec, type Fields } from '../messages.ts';

/** The descriptor fields that list nested declarations. */
const NESTED_DECLARATION_KEYS = [
  'extension',
  'messageType',
  'nestedType',
  'field',
  'oneofDecl',
  'enumType',
  'service',
  'method',
];

/**
 * A `google.protobuf.FileDescriptorProto`, or a declaration inside it. Its other properties are listed in the `Fields`
 * tables below.
 */
export interface Descriptor {
  readonly name: string;
  readonly package?: string | undefined;
  readonly dependency?: readonly string[];
  readonly [other: string]: unknown;
}

export const [OPTIONAL, REQUIRED, REPEATED] = [1, 2, 3];

/** The field types, in the order of their numbers in `FieldDescriptorProto.Type`. */
const TYPES =
  'double float int64 uint64 int32 fixed64 fixed32 bool string group message bytes uint32 enum sfixed32 sfixed64 sint32 sint64';

/** The descriptor's number for a field type; 0 if the type is unknown. */
export function typeNumber(type: string): number {
  return TYPES.split(' ').indexOf(type) + 1;
}

/** Converts `user_id` to `userId`. */
export function camelCase(name: string): string {
  return name.replace(/_+(.?)/g, (_, letter: string) => letter.toUpperCase());
}

/** Builds the synthetic entry message for a map field. */
export function mapEntry(name: string, key: object, value: object): Descriptor {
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

export const fileDescriptorCodec = /* @__PURE__ */ messageCodec<Descriptor>({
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

/** Lists all nested declarations with their full names. Enum values are scoped as siblings of their enum. */
export function symbolsOf(parent: Descriptor, scope = parent.package): { symbol: string; part: Descriptor }[] {
  const listOf = (owner: Descriptor, key: string) => (owner[key] ?? []) as readonly Descriptor[];
  const parts = NESTED_DECLARATION_KEYS.flatMap((key) => listOf(parent, key));
  return [...parts.flatMap((part) => listOf(part, 'value')), ...parts].flatMap((part) => {
    const symbol = scope === undefined ? part.name : `${scope}.${part.name}`;
    return [{ symbol, part }, ...symbolsOf(part, symbol)];
  });
}
