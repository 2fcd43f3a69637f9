/** What `protobufjs` makes of a declaration in a `.proto` file, as far as it is used here. */
export interface Declared {
  readonly name: string;
  /** With a leading dot, such as `.shop.Stock`. */
  readonly fullName: string;
  readonly parent: Declared | null;
  readonly nestedArray?: readonly Declared[];
  readonly comment: string | null;
  readonly options?: Readonly<Record<string, unknown>>;
  /** At the top of a file, `edition` is `proto2` or a year. It is missing for proto3. */
  toJSON(): { readonly edition?: string };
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
  encode(message: object): { finish(): Uint8Array };
}

export interface Field extends Declared {
  readonly id: number;
  /** As the file spells it. `name` is in camel case, unless the file was read with `keepCase`. */
  readonly protoName?: string;
  /** Both names are missing in `protobufjs` 7. */
  readonly jsonName?: string;
  /** Such as `int32`, if `resolvedType` is null. */
  readonly type: string;
  readonly resolvedType: MessageType | Enum | null;
  readonly typeDefault: unknown;
  /** Of a map. */
  readonly keyType?: string;
  /** Whether its values are of the class `Long`. */
  readonly long: boolean;
  readonly repeated: boolean;
  readonly required: boolean;
  readonly packed: boolean;
  /** Truthy or falsy. It can be false for a message, which always has presence. */
  readonly hasPresence: unknown;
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

/** The declaration at the top of the file that has this one. */
export function topOf(declared: Declared): Declared {
  return isMessage(declared.parent) ? topOf(declared.parent) : declared;
}

export function editionOf(declared: Declared): string {
  return topOf(declared).toJSON().edition ?? 'proto3';
}

/** A feature of editions, if the declaration, a message around it or its file sets it. */
export function featureOf({ options, parent }: Declared, name: string): unknown {
  const own = (options?.['features'] as Declared['options'])?.[name];
  return own ?? (isMessage(parent) ? featureOf(parent, name) : undefined);
}

/** Whether an enum allows only the numbers that it names. */
export function isClosed(type: Enum): boolean {
  return featureOf(type, 'enum_type') === 'CLOSED' || editionOf(type) === 'proto2';
}

/** Whether `protobufjs` has found the package `long`. Without it, it rounds large keys of maps. */
export function hasLong({ parent }: Field): boolean {
  const Type = parent!.constructor as unknown as { fromJSON(name: string, json: object): MessageType };
  return Type.fromJSON('Probe', { fields: { probe: { type: 'int64', id: 1 } } }).fields['probe']!.long;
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

/** Such as `Timestamp` for a type of the package `google.protobuf`; else the empty text. */
export function wellKnownName({ name, parent }: Declared): string {
  return parent?.name === 'protobuf' && parent.fullName === '.google.protobuf' ? name : '';
}

/** Whether a well-known name is that of a message which only wraps a scalar. */
export function isWrapper(name: string): boolean {
  return /^(Double|Float|U?Int(32|64)|Bool|String|Bytes)Value$/.test(name);
}
