/**
 * Converts `protobufjs` messages, enums and services into the descriptors of `descriptor.proto`, which gRPC reflection
 * sends to clients.
 */
import {
  featureOf,
  isClosed,
  isMessage,
  jsonNameOf,
  prepare,
  protoNameOf,
  type ProtoDeclaration,
  type Enum,
  type Field,
  type MessageType,
  type ServiceMethod,
} from '../reflected.ts';
import { mapEntry, OPTIONAL, REPEATED, REQUIRED, typeNumber, type Descriptor } from './format.ts';

/** A file's syntax. Every edition is described as edition 2023, plus the features that differ. */
export type Syntax = 'proto2' | 'proto3' | 'editions';

/** Builds descriptors for the messages, enums and extensions in a list of declarations. */
export function describeAll(
  declarations: readonly ProtoDeclaration[],
  syntax: Syntax,
): { nestedType: Descriptor[]; enumType: Descriptor[]; extension: Descriptor[] } {
  return {
    nestedType: declarations.filter(isMessage).map((type) => describeMessage(type, syntax)),
    enumType: declarations
      .filter((declared) => 'valuesById' in declared)
      .map((declared) => describeEnum(declared as Enum, syntax)),
    extension: declarations.filter(isExtension).map((field) => describeField(field, syntax)),
  };
}

export function isExtension(declared: ProtoDeclaration): declared is Field {
  return 'extensionField' in declared && declared.extensionField !== null;
}

/** A message's fields, without the extensions that `protobufjs` mixes in. */
export function ownFields(type: MessageType): Field[] {
  return prepare(type).fieldsArray.filter(({ declaringField }) => declaringField === null);
}

function describeMessage(type: MessageType, syntax: Syntax): Descriptor {
  const fields = ownFields(type);
  const inner = describeAll(type.nestedArray ?? [], syntax);
  // Protobuf represents each proto3 `optional` field as a synthetic oneof, and requires these to follow the real
  // oneofs.
  const oneofs = [...new Set(fields.flatMap(({ partOf }) => partOf ?? []))].sort(
    (a, b) => Number(a.isProto3Optional) - Number(b.isProto3Optional),
  );
  return {
    name: type.name,
    ...inner,
    field: fields.map((field) => ({
      ...describeField(field, syntax),
      oneofIndex: field.partOf === null ? undefined : oneofs.indexOf(field.partOf),
    })),
    nestedType: [...inner.nestedType, ...fields.filter(({ keyType }) => keyType !== undefined).map(entryOf)],
    oneofDecl: oneofs.map(({ name, oneof, isProto3Optional }) => ({
      name: isProto3Optional ? `_${protoNameOf(type.fields[oneof[0]!]!)}` : name,
    })),
    extensionRange: type.extensions?.map(([start, last]) => ({ start, end: last + 1 })),
    options: omitIfEmpty({ deprecated: deprecated(type) }),
  };
}

function entryOf(field: Field): Descriptor {
  return mapEntry(protoNameOf(field), { type: typeNumber(field.keyType!) }, typeOf(field));
}

function typeOf({ type, resolvedType }: Field): { type: number; typeName?: string } {
  if (resolvedType === null) return { type: typeNumber(type) };
  return { type: typeNumber(isMessage(resolvedType) ? 'message' : 'enum'), typeName: resolvedType.fullName };
}

function describeField(field: Field, syntax: Syntax): Descriptor {
  field.resolve();
  const { id, keyType, repeated, required, packed, extensionField, partOf } = field;
  const common = { name: protoNameOf(field), number: id, jsonName: extensionField ? undefined : jsonNameOf(field) };
  if (keyType !== undefined) {
    const typeName = `${field.parent!.fullName}.${entryOf(field).name}`;
    const options = omitIfEmpty({ deprecated: deprecated(field) });
    return { ...common, label: REPEATED, type: typeNumber('message'), typeName, options };
  }
  const overridesPacking = syntax !== 'editions' && canBePacked(field) && packed !== (syntax === 'proto3');
  return {
    ...common,
    label: repeated ? REPEATED : required && syntax === 'proto2' ? REQUIRED : OPTIONAL,
    ...typeOf(field),
    ...(field.delimited && syntax === 'proto2' && { type: typeNumber('group') }),
    extendee: extensionField?.parent!.fullName,
    defaultValue: defaultOf(field),
    proto3Optional: partOf?.isProto3Optional === true || undefined,
    options: omitIfEmpty({
      packed: overridesPacking ? packed : undefined,
      deprecated: deprecated(field),
      features: syntax === 'editions' ? omitIfEmpty(featuresOf(field)) : undefined,
    }),
  };
}

function canBePacked({ repeated, type, resolvedType }: Field): boolean {
  return repeated && type !== 'string' && type !== 'bytes' && !isMessage(resolvedType);
}

/** Values of several different enums in `google.protobuf.FeatureSet`, which is why the numbers repeat. */
const [IMPLICIT, LEGACY_REQUIRED, CLOSED, EXPANDED, NOT_VERIFIED, DELIMITED] = [2, 3, 2, 2, 3, 2];

/** The features in which a field differs from the defaults of edition 2023, as `google.protobuf.FeatureSet` values. */
function featuresOf(field: Field): object {
  const isImplicit = !field.repeated && !field.hasPresence && !isMessage(field.resolvedType);
  return {
    fieldPresence: field.required ? LEGACY_REQUIRED : isImplicit ? IMPLICIT : undefined,
    repeatedFieldEncoding: canBePacked(field) && !field.packed ? EXPANDED : undefined,
    utf8Validation:
      field.type === 'string' && featureOf(field, 'utf8_validation') === 'NONE' ? NOT_VERIFIED : undefined,
    messageEncoding: field.delimited ? DELIMITED : undefined,
  };
}

/** A field's declared default value, in the text form that descriptors use. */
function defaultOf({ type, options, typeDefault }: Field): string | undefined {
  const declaredDefault = options?.['default'] as string | number | boolean | undefined;
  if (declaredDefault === undefined) return undefined;
  if (type === 'bytes')
    return Array.from(typeDefault as Uint8Array, (byte) => `\\${byte.toString(8).padStart(3, '0')}`).join('');
  if (typeof declaredDefault !== 'number') return String(declaredDefault);
  if (type.endsWith('64')) return String(typeDefault);
  return String(declaredDefault).replace('Infinity', 'inf').toLowerCase();
}

function describeEnum(declared: Enum, syntax: Syntax): Descriptor {
  const { name, values, valuesById } = declared;
  const value = Object.entries(values).map(([key, number]) => ({ name: key, number }));
  const options = omitIfEmpty({
    allowAlias: value.length > Object.keys(valuesById).length || undefined,
    deprecated: deprecated(declared),
    features: syntax === 'editions' && isClosed(declared) ? { enumType: CLOSED } : undefined,
  });
  return { name, value, options };
}

const IDEMPOTENCY_LEVELS: readonly unknown[] = ['NO_SIDE_EFFECTS', 'IDEMPOTENT'];

export function describeService(name: string, methods: readonly ServiceMethod[]): Descriptor {
  const method = methods.map((declared) => ({
    name: declared.name,
    inputType: declared.resolve().resolvedRequestType.fullName,
    outputType: declared.resolve().resolvedResponseType.fullName,
    clientStreaming: declared.requestStream,
    serverStreaming: declared.responseStream,
    options: omitIfEmpty({
      deprecated: deprecated(declared),
      idempotencyLevel: IDEMPOTENCY_LEVELS.indexOf(declared.options?.['idempotency_level']) + 1 || undefined,
    }),
  }));
  return { name, method };
}

function deprecated({ options }: ProtoDeclaration): true | undefined {
  return options?.['deprecated'] === true || undefined;
}

function omitIfEmpty(options: object): object | undefined {
  return Object.values(options).some((value) => value !== undefined) ? options : undefined;
}
