/** What `protobufjs` makes of a declaration in a `.proto` file, as far as it is used here. */
export interface Declared {
  readonly name: string;
  /** With a leading dot, such as `.shop.Stock`. */
  readonly fullName: string;
  readonly parent: Declared | null;
  readonly nestedArray?: readonly Declared[];
  /** Unknown for what was parsed from a text, and for the well-known types. */
  readonly filename: string | null;
  readonly comment: string | null;
  readonly options?: Readonly<Record<string, unknown>>;
  /** Those of editions, which `protobufjs` also derives for proto2 and proto3. */
  readonly _features: Readonly<Record<string, string | undefined>>;
  /** Of a declaration at the top of a file: `proto2`, `proto3` or a year. */
  readonly _edition: string | null;
  readonly _defaultEdition: string;
}

export interface MessageType extends Declared {
  readonly fields: Readonly<Record<string, Field>>;
  readonly fieldsArray: readonly Field[];
  readonly fieldsById: Readonly<Record<number, Field | undefined>>;
  readonly oneofsArray: readonly OneOf[];
  /** The ranges of numbers that extensions may have, with both ends. */
  readonly extensions?: readonly (readonly [number, number])[];
  /** Whether a group of proto2 declares it. */
  readonly group?: boolean;
  lookup(name: string): Declared | null;
  /** Until then, no field knows its features. */
  setup(): MessageType;
  /** Says why a message cannot be written without a conversion. */
  verify(message: object): string | null;
  fromObject(value: object): object;
  encode(message: object): { finish(): Uint8Array };
}

export interface Field extends Declared {
  readonly id: number;
  /** As the file spells it. `name` is in camel case, unless the file was read with `keepCase`. */
  readonly protoName: string;
  readonly jsonName: string;
  /** Such as `int32`, if `resolvedType` is null. */
  readonly type: string;
  readonly resolvedType: MessageType | Enum | null;
  readonly typeDefault: unknown;
  /** Of a map. */
  readonly keyType?: string;
  readonly repeated: boolean;
  readonly required: boolean;
  readonly packed: boolean;
  /** Whether it is written as a group. */
  readonly delimited: boolean;
  /** Its `oneof`. An `optional` field of proto3 has one of its own. */
  readonly partOf: OneOf | null;
  /** Of an extension, as a field of the message that it extends: where it is declared. */
  readonly declaringField: Field | null;
  /** The other way round. */
  readonly extensionField: Field | null;
  resolve(): unknown;
}

export interface OneOf extends Declared {
  readonly oneof: readonly string[];
  readonly isProto3Optional: boolean;
}

export interface Enum extends Declared {
  readonly values: Readonly<Record<string, number>>;
  readonly valuesById: Readonly<Record<number, string>>;
}

export interface Service extends Declared {
  readonly methods: Readonly<Record<string, ServiceMethod>>;
}

export interface ServiceMethod extends Declared {
  readonly requestStream?: boolean;
  readonly responseStream?: boolean;
  resolve(): { readonly resolvedRequestType: MessageType; readonly resolvedResponseType: MessageType };
}

export function isMessage(declared: Declared | null): declared is MessageType {
  return declared !== null && 'fieldsArray' in declared;
}

export function isService(declared: Declared | null): declared is Service {
  return declared !== null && 'methods' in declared;
}

/** The full name, as all but `protobufjs` write it. */
export function nameOf({ fullName }: Declared): string {
  return fullName.slice(1);
}

/** All that is declared inside, at any depth. */
export function declaredIn({ nestedArray = [] }: Pick<Declared, 'nestedArray'>): Declared[] {
  return nestedArray.flatMap((declared) => [declared, ...declaredIn(declared)]);
}

/** Whether a field that is not set can be told from one that has its default. */
export function hasPresence(field: Field): boolean {
  if (field.repeated || field.keyType !== undefined) return false;
  const isAlways = field.partOf !== null || field.declaringField !== null || isMessage(field.resolvedType);
  return isAlways || field._features['field_presence'] !== 'IMPLICIT';
}

const prepared = /* @__PURE__ */ new WeakSet<MessageType>();

/** Has the fields of a type, and of all types in it, find their types and features. @throws Error if a type is not declared */
export function prepare(type: MessageType): MessageType {
  if (prepared.has(type)) return type;
  const found = new Set([type.setup()]);
  for (const { fieldsArray } of found) {
    for (const field of fieldsArray) {
      field.resolve();
      if (isMessage(field.resolvedType)) found.add(field.resolvedType);
    }
  }
  for (const one of found) prepared.add(one);
  return type;
}

/** The type that the URL in a `google.protobuf.Any` names. */
export function packedType(any: MessageType, url: string): MessageType | undefined {
  let found: Declared | undefined = any;
  while (found.parent !== null) found = found.parent;
  // Not by lookup, which remembers each name that it is asked for.
  for (const part of url.slice(url.lastIndexOf('/') + 1).split('.'))
    found = found?.nestedArray?.find(({ name }) => name === part);
  return found !== undefined && isMessage(found) ? prepare(found) : undefined;
}

/** The name of a field in its file. That of a group is the name of its type, in lower case. */
export function protoNameOf({ protoName, resolvedType }: Field): string {
  return isMessage(resolvedType) && resolvedType.group === true ? protoName.toLowerCase() : protoName;
}

/** The key of a field in ProtoJSON. */
export function jsonNameOf(field: Field): string {
  const { declaringField, jsonName, protoName } = field;
  if (declaringField !== null) return `[${extensionNameOf(declaringField)}]`;
  return protoNameOf(field) === protoName ? jsonName : jsonName.toLowerCase();
}

function extensionNameOf(field: Field): string {
  field.resolve();
  return `${field.parent!.fullName}.${protoNameOf(field)}`.slice(1);
}

/** Such as `Timestamp` for a type of the package `google.protobuf`; else the empty text. */
export function wellKnownName({ name, parent }: Declared): string {
  return parent?.name === 'protobuf' && parent.fullName === '.google.protobuf' ? name : '';
}

/** Whether a well-known name is that of a message which only wraps a scalar. */
export function isWrapper(name: string): boolean {
  return /^(Double|Float|U?Int(32|64)|Bool|String|Bytes)Value$/.test(name);
}
