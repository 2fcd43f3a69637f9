/**
 * Types and helpers for the objects into which `protobufjs` parses a `.proto` file: messages, fields, enums and
 * services.
 */

/** The parts of a `protobufjs` reflection object that this library uses. */
export interface ProtoDeclaration {
  readonly name: string;
  /** The full name with a leading dot, such as `.shop.Stock`. */
  readonly fullName: string;
  readonly parent: ProtoDeclaration | null;
  readonly nestedArray?: readonly ProtoDeclaration[];
  readonly comment: string | null;
  readonly options?: Readonly<Record<string, unknown>>;
  /** For a top-level declaration, `edition` is `proto2` or a year. It is missing for proto3. */
  toJSON(): { readonly edition?: string };
}

export interface MessageType extends ProtoDeclaration {
  readonly fields: Readonly<Record<string, Field>>;
  readonly fieldsArray: readonly Field[];
  readonly fieldsById: Readonly<Record<number, Field | undefined>>;
  readonly oneofsArray: readonly OneOf[];
  /** The inclusive ranges of field numbers reserved for extensions. */
  readonly extensions?: readonly (readonly [number, number])[];
  /** Whether the type is declared by a proto2 group. */
  readonly group?: boolean;
  lookup(name: string): ProtoDeclaration | null;
  /** Resolves the fields' features, which are unavailable until this is called. */
  setup(): MessageType;
  encode(message: object): { finish(): Uint8Array };
}

export interface Field extends ProtoDeclaration {
  readonly id: number;
  /** The name as written in the `.proto` file. `name` is in camel case, unless the file was read with `keepCase`. */
  readonly protoName?: string;
  /** The ProtoJSON name. Like `protoName`, it is missing in `protobufjs` 7. */
  readonly jsonName?: string;
  /** The scalar type, such as `int32`, if `resolvedType` is null. */
  readonly type: string;
  readonly resolvedType: MessageType | Enum | null;
  readonly typeDefault: unknown;
  /** The key type, for a map field. */
  readonly keyType?: string;
  /** Whether its values are of the class `Long`. */
  readonly long: boolean;
  readonly repeated: boolean;
  readonly required: boolean;
  readonly packed: boolean;
  /** Truthy if the field tracks presence. May be false for a message field, although those always do. */
  readonly hasPresence: unknown;
  /** Whether it is written as a group. */
  readonly delimited: boolean;
  /** The field's `oneof`. A proto3 `optional` field has a synthetic one. */
  readonly partOf: OneOf | null;
  /** On a field that an extension added to a message: the extension's declaration. */
  readonly declaringField: Field | null;
  /** On an extension's declaration: the field that it added to the extended message. */
  readonly extensionField: Field | null;
  resolve(): unknown;
}

export interface OneOf extends ProtoDeclaration {
  readonly oneof: readonly string[];
  readonly isProto3Optional: boolean;
}

export interface Enum extends ProtoDeclaration {
  readonly values: Readonly<Record<string, number>>;
  readonly valuesById: Readonly<Record<number, string>>;
}

export interface Service extends ProtoDeclaration {
  readonly methods: Readonly<Record<string, ServiceMethod>>;
}

export interface ServiceMethod extends ProtoDeclaration {
  readonly requestStream?: boolean;
  readonly responseStream?: boolean;
  resolve(): { readonly resolvedRequestType: MessageType; readonly resolvedResponseType: MessageType };
}

export function isMessage(declared: ProtoDeclaration | null): declared is MessageType {
  return declared !== null && 'fieldsArray' in declared;
}

export function isService(declared: ProtoDeclaration | null): declared is Service {
  return declared !== null && 'methods' in declared;
}

/** The full name, without the leading dot that `protobufjs` adds. */
export function nameOf({ fullName }: ProtoDeclaration): string {
  return fullName.slice(1);
}

/** All nested declarations, at any depth. */
export function declaredIn({ nestedArray = [] }: Pick<ProtoDeclaration, 'nestedArray'>): ProtoDeclaration[] {
  return nestedArray.flatMap((declared) => [declared, ...declaredIn(declared)]);
}

/** The top-level declaration that contains this one. */
export function topLevelOf(declared: ProtoDeclaration): ProtoDeclaration {
  return isMessage(declared.parent) ? topLevelOf(declared.parent) : declared;
}

export function editionOf(declared: ProtoDeclaration): string {
  return topLevelOf(declared).toJSON().edition ?? 'proto3';
}

/** The value of an editions feature, if it is set on the declaration, an enclosing message or the file. */
export function featureOf({ options, parent }: ProtoDeclaration, name: string): unknown {
  const value = (options?.['features'] as ProtoDeclaration['options'])?.[name];
  return value ?? (isMessage(parent) ? featureOf(parent, name) : undefined);
}

/** Whether an enum allows only the numbers that it names. */
export function isClosed(type: Enum): boolean {
  return featureOf(type, 'enum_type') === 'CLOSED' || editionOf(type) === 'proto2';
}

/**
 * Whether `protobufjs` has found the optional package `long`. If not, `protobufjs` rounds 64-bit map keys above 2^53.
 */
export function hasLong({ parent }: Field): boolean {
  const Type = parent!.constructor as unknown as { fromJSON(name: string, json: object): MessageType };
  return Type.fromJSON('Probe', { fields: { probe: { type: 'int64', id: 1 } } }).fields['probe']!.long;
}

const prepared = /* @__PURE__ */ new WeakSet<MessageType>();

/**
 * Resolves the field types and features of a message and of all messages that it uses.
 *
 * @throws Error if a type is not declared
 */
export function prepare(type: MessageType): MessageType {
  if (prepared.has(type)) return type;
  const reachable = new Set([type.setup()]);
  for (const { fieldsArray } of reachable) {
    for (const field of fieldsArray) {
      field.resolve();
      if (isMessage(field.resolvedType)) reachable.add(field.resolvedType);
    }
  }
  for (const resolved of reachable) prepared.add(resolved);
  return type;
}

/** The type that the URL in a `google.protobuf.Any` names. */
export function packedType(any: MessageType, url: string): MessageType | undefined {
  let current: ProtoDeclaration | undefined = any;
  while (current.parent !== null) current = current.parent;
  // Walk the namespaces by hand. `lookup` caches every name, so untrusted URLs would grow its cache without limit.
  for (const part of url.slice(url.lastIndexOf('/') + 1).split('.'))
    current = current?.nestedArray?.find(({ name }) => name === part);
  return current !== undefined && isMessage(current) ? prepare(current) : undefined;
}

/** A field's name in the `.proto` file. For a group, this is the type's name in lower case. */
export function protoNameOf({ name, protoName = name, resolvedType }: Field): string {
  return isMessage(resolvedType) && resolvedType.group === true ? protoName.toLowerCase() : protoName;
}

/** The key of a field in ProtoJSON. */
export function jsonNameOf(field: Field): string {
  const { declaringField, name, jsonName = name, protoName = name } = field;
  if (declaringField !== null) return `[${extensionNameOf(declaringField)}]`;
  return protoNameOf(field) === protoName ? jsonName : jsonName.toLowerCase();
}

function extensionNameOf(field: Field): string {
  field.resolve();
  return `${field.parent!.fullName}.${protoNameOf(field)}`.slice(1);
}

/** The name of a type in `google.protobuf`, such as `Timestamp`; an empty string for any other type. */
export function wellKnownName({ name, parent }: ProtoDeclaration): string {
  return parent?.name === 'protobuf' && parent.fullName === '.google.protobuf' ? name : '';
}

/** Whether a well-known name is that of a message which only wraps a scalar. */
export function isWrapper(name: string): boolean {
  return /^(Double|Float|U?Int(32|64)|Bool|String|Bytes)Value$/.test(name);
}
