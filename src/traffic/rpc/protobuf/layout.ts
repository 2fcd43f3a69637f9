import {
  hasLong,
  isMessage,
  isWrapper,
  jsonNameOf,
  prepare,
  protoNameOf,
  wellKnownName,
  type Field,
  type MessageType,
} from './reflected.ts';
import { enumScalar, scalarOf, type Scalar } from './scalars.ts';

/** Precomputed field information for encoding and decoding. `protobufjs` would recompute much of it on each access. */
export interface FieldInfo extends Pick<Field, 'name' | 'repeated' | 'required'> {
  readonly field: Field;
  readonly jsonName: string;
  /** The field's message type. Exactly one of `message` and `scalar` is set. */
  readonly message: MessageType | undefined;
  readonly scalar: Scalar | undefined;
  /** The default value of a scalar field. */
  readonly initial: unknown;
  /** The key type, for a map field. */
  readonly key: Scalar | undefined;
  /**
   * Whether this is a map with 64-bit keys that `protobufjs` would round above 2^53, because the `long` package is
   * missing.
   */
  readonly roundsKeys: boolean;
  /** Whether a reader can tell "not set" from the default. */
  readonly hasPresence: boolean;
  /** The names of the other fields in its `oneof`. */
  readonly oneofSiblings: readonly string[];
  /** The cache of {@link nestedLayoutOf}. */
  nested: Layout | undefined;
}

/** The fields of a message type, indexed once. */
export interface Layout {
  /** The full name of the message type. */
  readonly typeName: string;
  /** The list of `protobufjs` that this layout was computed from. */
  readonly source: readonly Field[];
  /** One entry for each field of the message. */
  readonly slots: readonly FieldInfo[];
  readonly required: readonly FieldInfo[];
  /** The fields that a decoded message always has. */
  readonly withoutPresence: readonly FieldInfo[];
  readonly byId: Readonly<Record<number, FieldInfo | undefined>>;
  /** The fields by JSON name and by `.proto` name, both of which ProtoJSON accepts. */
  readonly byJsonKey: ReadonlyMap<string, FieldInfo>;
  readonly names: ReadonlySet<string>;
  /** The fields by {@link looseNameOf}. */
  readonly byLooseName: ReadonlyMap<string, FieldInfo>;
  /** The name of a well-known type that has its own form in JSON. All wrappers are `Wrapper`. */
  readonly wellKnownType: string | undefined;
}

/** Cached layouts, keyed by `fieldsArray`, which `protobufjs` replaces when a later file extends the type. */
const layouts = /* @__PURE__ */ new WeakMap<readonly Field[], Layout>();

export function layoutOf(type: MessageType): Layout {
  let layout = layouts.get(type.fieldsArray);
  if (layout === undefined) layouts.set(type.fieldsArray, (layout = createLayout(prepare(type))));
  return layout;
}

/** The layout of a field's message type, without a lookup for each value. */
export function nestedLayoutOf(info: FieldInfo): Layout {
  const type = info.message!;
  return info.nested?.source === type.fieldsArray ? info.nested : (info.nested = layoutOf(type));
}

function createLayout(type: MessageType): Layout {
  const slots = Object.entries(type.fields).map(fieldInfoOf); // keys are interned strings, which are faster to look up
  const entriesBy = <Key>(keyOf: (field: Field) => Key) => slots.map((info) => [keyOf(info.field), info] as const);
  const name = wellKnownName(type);
  return {
    typeName: type.fullName,
    source: type.fieldsArray,
    slots,
    required: slots.filter(({ required }) => required),
    withoutPresence: slots.filter(({ hasPresence }) => !hasPresence),
    byId: Object.fromEntries(entriesBy(({ id }) => id)),
    byJsonKey: new Map([...entriesBy(protoNameOf), ...entriesBy(jsonNameOf)]),
    names: new Set(Object.keys(type.fields)),
    byLooseName: new Map(slots.map((info) => [looseNameOf(info.name), info])),
    wellKnownType: isWrapper(name)
      ? 'Wrapper'
      : /^(Any|Duration|FieldMask|ListValue|Struct|Timestamp|Value)$/.exec(name)?.[0],
  };
}

/** Normalises a name, so that `user_id` and `userId` compare equal. */
export function looseNameOf(name: string): string {
  return name.replaceAll('_', '').toLowerCase();
}

function defaultValueOf({ type, resolvedType, typeDefault }: Field): unknown {
  if (type === 'bytes') return new Uint8Array(typeDefault as ArrayLike<number>);
  if (resolvedType === null) return type.endsWith('64') ? BigInt(String(typeDefault)) : typeDefault;
  return isMessage(resolvedType) ? undefined : (resolvedType.valuesById[typeDefault as number] ?? typeDefault);
}

function fieldInfoOf([name, field]: [string, Field]): FieldInfo {
  field.resolve();
  const { type, repeated, required, keyType, resolvedType, partOf } = field;
  const message = isMessage(resolvedType) ? resolvedType : undefined;
  return {
    field,
    name,
    repeated,
    required,
    jsonName: jsonNameOf(field),
    message,
    scalar: resolvedType === null ? scalarOf(type) : isMessage(resolvedType) ? undefined : enumScalar(resolvedType),
    initial: defaultValueOf(field),
    key: keyType === undefined ? undefined : scalarOf(keyType),
    roundsKeys: keyType?.endsWith('64') === true && !hasLong(field),
    hasPresence: !repeated && keyType === undefined && Boolean(message ?? field.hasPresence),
    oneofSiblings: partOf?.oneof.filter((other) => other !== name) ?? [],
    nested: undefined,
  };
}
