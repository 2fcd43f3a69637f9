import type { Codec } from '../../../core/codec.ts';
import { InvalidOptionError } from '../../../core/errors.ts';
import { isPlain } from '../../../core/is-plain.ts';
import { checkOptionKeys } from '../../../core/options.ts';
import { reasonOf } from '../../../core/reason.ts';
import type { SchemaResult } from '../../../core/standard-schema.ts';
import { PROTOBUF_TYPE, type MethodCodecs } from '../codecs.ts';
import {
  andThen,
  isReserved,
  isUnchecked,
  method,
  type AnySchema,
  type MessageSchema,
  type Method,
  type Methods,
  type ServiceDefinition,
  type StreamKind,
} from '../contract.ts';
import {
  decodeOptionsOf,
  methodCodecs,
  servicesIn,
  servicesNamed,
  type ProtobufOptions,
  type ProtobufRoot,
} from './codec.ts';
import { jsonSchemaOf } from './json/schema.ts';
import { layoutOf } from './layout.ts';
import { nameOf, prepare, type MessageType, type Service, type ServiceMethod } from './reflected.ts';
import { writeMessage } from './write.ts';

/** Options of {@link protobufService}. */
export interface ProtobufServiceOptions<M extends Methods> extends ProtobufOptions {
  /**
   * The methods that you use, with their types, schemas and timeouts, as for `defineService`. Each name and `stream`
   * must match the `.proto` file.
   *
   * @defaultValue all methods, with values of the type `any`
   */
  readonly methods?: M;
}

/**
 * Defines a service from a `.proto` file that `protobufjs` 8 has parsed. Method names are in lower camel case. A method
 * with an `idempotency_level` is idempotent. Servers and clients use Protobuf for this service automatically: you do
 * not need the option `codecs`.
 *
 * Values have the same form as with {@link protobufCodec}, except that an unset optional field is always missing, even
 * in proto2 and editions.
 *
 * The server sends only the fields of the output message, in every format. It also applies an output schema from
 * `methods`. A client applies that schema again, so it must accept its own result, and leave it unchanged.
 *
 * A value of another type is converted if that is exact, so a handler can return a database row.
 *
 * - Any field accepts `null`, which is not sent.
 * - A number accepts a bigint, or digits such as `'42'`.
 * - A `string` accepts a number, a bigint, or a `Date`, which is sent as ISO 8601.
 * - A `bool` accepts 0 and 1.
 *
 * Any other value is rejected:
 *
 * - When it is sent: a number out of range, 19.99 or `NaN` for an integer, `null` in a list, a lone surrogate, an unknown
 *   enum name, an unknown number of a closed enum, two values in one `oneof`, a key such as `price_cents` if the field
 *   `priceCents` is missing, a map key beyond 2⁵³ if your bundler left out the package `long`. The call fails as with any
 *   codec.
 * - When it arrives (`malformed`): an integer beyond ±(2⁵³ − 1) without `int64: 'bigint'`, a string that is not UTF-8
 *   (even in proto2), a missing `required` field, more than 100 levels of nesting.
 *
 * An object that sets the type's own fields is treated as the message itself: `{ fields: { a: { numberValue: 1 } } }`
 * is the `Struct` `{ a: 1 }`. Everything nested in a plain value is treated
 * as plain too. An object that would arrive empty is rejected, such as `{ minutes: 5 }` for a `Duration`.
 *
 * In JSON, unknown keys are skipped. If a key appears twice, the last one wins; a field that appears under both of its
 * names is rejected. `httpClient` streams are newline-delimited ProtoJSON, so client and server must both use
 * `protobufService` for them.
 *
 * The schemas of a `protobufService` follow Standard JSON Schema (`draft-2020-12` and `draft-07`), and describe the
 * JSON that quorate writes. The OpenAPI document is generated from them.
 *
 * You can also send a `Long` or a string for a 64-bit integer, base64 for `bytes`, an enum's number, a class instance
 * for a message, and `{ '@type': url, ...fields }` for an `Any`. Well-known types accept plain values: a `Date` or
 * `'2030-01-31T12:00:00Z'` for a `Timestamp`, `'1.5s'` for a `Duration`, `['user_id', 'name']` or `'userId,name'` for a
 * `FieldMask`, the bare value for a wrapper, and JSON values for `Struct`, `ListValue` and `Value`.
 *
 * ProtoJSON writes names in camel case or as their `json_name`, 64-bit integers as strings, `bytes` as base64, and
 * enums by name. `NaN`, `Infinity` and `-0` are strings, and a default without presence is omitted. Well-known types
 * are plain values, and an `Any` has its fields with `@type`, which must name a loaded type. An `Any` that holds a
 * well-known type has its plain value under `value`.
 *
 * ProtoJSON also accepts the names in the file, a number up to 2⁵³ − 1 for a 64-bit integer, a string for any number,
 * URL-safe or unpadded base64, an enum's number, `null` for a default, and other time zones.
 *
 * @param name - the service's name with its package, such as `shop.Stock`
 * @throws InvalidOptionError
 */
export function protobufService<M extends Methods = Readonly<Record<string, Method<AnySchema, AnySchema, 'none'>>>>(
  root: ProtobufRoot,
  name: string,
  options: ProtobufServiceOptions<M> = {},
): ServiceDefinition<M> {
  checkOptionKeys('protobufService', options, 'int64 keepUnknownFields methods');
  const decodeOptions = decodeOptionsOf(options);
  const service = findService(root, name);
  const declared = methodsOf(service);
  const chosen: readonly (readonly [string, Method | undefined])[] =
    options.methods === undefined
      ? [...declared.keys()].map((key) => [key, undefined])
      : Object.entries(options.methods);
  const [methods, codecs] = [{} as Record<string, Method>, new Map<string, MethodCodecs>()];
  const decoded = new WeakSet<object>();
  for (const [key, userMethod] of chosen) {
    const declaration = declared.get(key);
    if (declaration === undefined) throw new InvalidOptionError('a name in methods', key, oneOf([...declared.keys()]));
    const types = typesOf(declaration);
    const protoCodecs = methodCodecs(declaration, decodeOptions, (values) => decoded.add(values));
    const stream = streamOf(declaration);
    if (userMethod !== undefined && userMethod.stream !== stream)
      throw new InvalidOptionError(`methods.${key}.stream`, userMethod.stream, `'${stream}', as in the .proto file`);
    // Input from a remote caller is validated strictly, without type conversion.
    const exactInput = { ...protoCodecs.input, encode: (value: unknown) => writeMessage(types.input, value, 'peer') };
    const input = createSchema(types.input, [exactInput], decoded, userMethod?.input);
    const output = createSchema(
      types.output,
      [protoCodecs.output, protoCodecs.json!.output],
      decoded,
      userMethod?.output,
    );
    const level = declaration.options?.['idempotency_level'];
    const idempotent = userMethod?.idempotent === true || level === 'IDEMPOTENT' || level === 'NO_SIDE_EFFECTS';
    methods[key] = method({ ...(userMethod as object), input, output, stream, idempotent });
    codecs.set(key, protoCodecs);
  }
  const codec = { type: PROTOBUF_TYPE, of: (_: string, key: string) => codecs.get(key) };
  return Object.freeze({ name: nameOf(service), methods: methods as M, codec });
}

function findService(root: ProtobufRoot, name: string): Service {
  const matches = typeof name === 'string' ? servicesNamed(root, name) : [];
  if (matches.length === 1) return matches[0]!;
  const names = (matches.length > 1 ? matches : servicesIn(root)).map(nameOf);
  throw new InvalidOptionError('name', name, oneOf(names));
}

function oneOf(names: readonly string[]): string {
  return names.length === 0 ? 'in the .proto file, which has none' : `one of ${names.join(', ')}`;
}

/**
 * A service's methods by lowerCamelCase name. A method keeps its original name if the converted one is reserved or
 * taken. A reserved original name gets a trailing `_`.
 */
function methodsOf({ methods }: Service): Map<string, ServiceMethod> {
  const byName = new Map<string, ServiceMethod>();
  for (const [name, declared] of Object.entries(methods)) {
    const camel = name.replace(/^.|_+([a-z])/gi, (first, next?: string) => next?.toUpperCase() ?? first.toLowerCase());
    const isTaken = byName.has(camel) || (camel !== name && Object.hasOwn(methods, camel));
    const key = isTaken || isReserved(camel) ? name : camel;
    byName.set(isReserved(key) ? `${key}_` : key, declared);
  }
  return byName;
}

function typesOf(declared: ServiceMethod): Record<'input' | 'output', MessageType> {
  try {
    const { resolvedRequestType, resolvedResponseType } = declared.resolve();
    return { input: prepare(resolvedRequestType), output: prepare(resolvedResponseType) };
  } catch (cause) {
    const allowed = `fully defined (${reasonOf(cause)}); use protobuf.load, since protobuf.parse ignores imports`;
    throw new InvalidOptionError('the method', nameOf(declared), allowed);
  }
}

function streamOf({ requestStream, responseStream }: ServiceMethod): StreamKind {
  if (requestStream === true) return responseStream === true ? 'both' : 'client';
  return responseStream === true ? 'server' : 'none';
}

/**
 * A schema that normalises a value from another codec, such as MessagePack, to the form of a decoded Protobuf message,
 * and then applies the user's schema. It also implements Standard JSON Schema, describing the message's ProtoJSON.
 *
 * @param codecs - the codecs that write the message, the binary one first
 * @param decoded - the values that are already normalised
 */
function createSchema(
  type: MessageType,
  codecs: readonly [Codec, ...Codec[]],
  decoded: WeakSet<object>,
  userSchema: AnySchema | undefined,
): MessageSchema {
  const [codec] = codecs;
  const validate = (received: unknown, isNormalised: boolean): ReturnType<AnySchema['~standard']['validate']> => {
    let value = received;
    try {
      if (!isNormalised) value = codec.decode(codec.encode(value ?? {}));
    } catch (error) {
      return { issues: [{ message: reasonOf(error) }] };
    }
    return userSchema === undefined ? { value } : userSchema['~standard'].validate(value);
  };
  const describe = ({ target }: { readonly target: string }): object => jsonSchemaOf(type, target);
  const standard = {
    version: 1,
    vendor: 'quorate',
    validate: (value: unknown) => validate(value, decoded.has(value as object)),
    jsonSchema: { input: describe, output: describe },
  } as const;
  const hasUserSchema = userSchema !== undefined && !isUnchecked(userSchema);
  const validateOutput = (value: unknown) =>
    andThen(validate(value, false), (result) => (hasUserSchema ? checkFields(type, result) : result));
  const ofHandler = { '~standard': { ...standard, validate: validateOutput } };
  return { '~standard': standard, message: { hasUserSchema, codecs, ofHandler } };
}

/** Rejects the result of a transform that has created a key outside the message, which Protobuf would drop. */
function checkFields(type: MessageType, result: SchemaResult<unknown>): SchemaResult<unknown> {
  const path = result.issues === undefined ? findForeignKey(type, result.value) : undefined;
  if (path === undefined) return result;
  return { issues: [{ message: `is not a field of its message; move this transform to the caller`, path }] };
}

/** The path of the first key that is not a field of its message. */
function findForeignKey(type: MessageType | undefined, value: unknown): string[] | undefined {
  if (type === undefined || typeof value !== 'object' || value === null || !isPlain(value)) return undefined;
  const { names, slots, wellKnownType } = layoutOf(type);
  if (wellKnownType !== undefined) return undefined;
  const foreign = Object.keys(value).find((key) => !names.has(key));
  if (foreign !== undefined) return [foreign];
  for (const { name, message, repeated, key } of slots) {
    if (message === undefined) continue;
    const field = (value as Record<string, object | undefined>)[name];
    for (const item of repeated || key !== undefined ? Object.values(field ?? {}) : [field]) {
      const path = findForeignKey(message, item);
      if (path !== undefined) return [name, ...path];
    }
  }
  return undefined;
}
