import type { Codec } from '../../../core/codec.ts';
import { InvalidOptionError, isQuorateError, MalformedError } from '../../../core/errors.ts';
import { checkOptionKeys } from '../../../core/options.ts';
import { reasonOf } from '../../../core/reason.ts';
import { PROTOBUF_TYPE, type CallCodec, type MethodCodecs } from '../codecs.ts';
import { protoJsonCodec } from './json/codec.ts';
import { readMessage, withoutDefaults, type ProtoDecodeOptions, type MessageValues } from './read.ts';
import {
  declaredIn,
  isService,
  nameOf,
  type ProtoDeclaration,
  type MessageType,
  type Service,
  type ServiceMethod,
} from './reflected.ts';
import { writeMessage } from './write.ts';

/** The `.proto` files as parsed by `protobufjs`: `protobuf.parse(text).root`, or `await protobuf.load(file)`. */
export interface ProtobufRoot {
  /** Finds a service or a message type by name. */
  lookup(name: string): unknown;
}

/** Options of {@link protobufCodec}. */
export interface ProtobufOptions {
  /**
   * The JavaScript type of received 64-bit integers. With `'number'`, a message is rejected if it has an integer
   * outside the safe range.
   *
   * @defaultValue `'number'`
   */
  readonly int64?: 'number' | 'bigint';
  /**
   * Whether a received binary message keeps the fields that your `.proto` file lacks. They are sent again with the
   * message or a spread copy of it, so a read-modify-write does not erase newer fields. They are never sent
   * as part of another message type. Pass `false` in a gateway that must forward only the fields that it knows.
   *
   * @defaultValue true
   */
  readonly keepUnknownFields?: boolean;
}

/**
 * Encodes calls as Protocol Buffers, using the message types in a `.proto` file that `protobufjs` 8 has parsed. Use it
 * for a service made by `defineService`.
 *
 * Services and methods are matched by name, and the file may capitalize the first letter: `stock/reserve` matches
 * `rpc Reserve` in `service Stock`. If several packages have that service, include the package in the name of your
 * service, or servers and clients throw. Methods that are not in the file keep using JSON or MessagePack.
 *
 * Handlers and clients get plain objects: enums are strings, and the option `int64` sets the type of 64-bit integers. A
 * value of another type is converted if that is exact, such as `'42'` for a number. Any other is rejected with the code
 * `not-encodable` and the path of its field.
 *
 * @throws InvalidOptionError
 */
export function protobufCodec(root: ProtobufRoot, options: ProtobufOptions = {}): CallCodec {
  checkOptionKeys('protobufCodec', options, 'int64 keepUnknownFields');
  const decodeOptions = { ...decodeOptionsOf(options), fillsOptional: true };
  return {
    type: PROTOBUF_TYPE,
    of(service, name) {
      const services = servicesNamed(root, service);
      if (services.length > 1)
        throw new InvalidOptionError('the service name', service, `a full name: ${services.map(nameOf).join(' or ')}`);
      const methods = services[0]?.methods ?? {};
      const method = getOwn(methods, name) ?? getOwn(methods, capitalize(name));
      return method && methodCodecs(method, decodeOptions);
    },
  };
}

/** Validates the decoding options, and applies the defaults. @throws InvalidOptionError */
export function decodeOptionsOf({ int64 = 'number', keepUnknownFields = true }: ProtobufOptions): ProtoDecodeOptions {
  if (!['number', 'bigint'].includes(int64)) throw new InvalidOptionError('int64', int64, "'number' or 'bigint'");
  return { int64, keepUnknownFields };
}

export function servicesIn(root: ProtobufRoot): Service[] {
  return declaredIn(root as Partial<ProtoDeclaration>).filter(isService);
}

/** Returns the service with this full name, or else all services whose names end with it. */
export function servicesNamed(root: ProtobufRoot, name: string): Service[] {
  const [all, names] = [servicesIn(root), [name, capitalize(name)]];
  const exact = names.flatMap((candidate) => all.filter((service) => nameOf(service) === candidate));
  if (exact.length > 0) return exact.slice(0, 1);
  const suffixMatches = all.filter(({ fullName }) => names.some((candidate) => fullName.endsWith(`.${candidate}`)));
  if (suffixMatches.length > 0) return suffixMatches;
  return [Object(root.lookup(name) ?? root.lookup(capitalize(name))) as ProtoDeclaration].filter(isService);
}

function getOwn(methods: Service['methods'], name: string): ServiceMethod | undefined {
  return Object.hasOwn(methods, name) ? methods[name] : undefined;
}

/** Capitalises the last segment: `stock` becomes `Stock`, and `shop.stock` becomes `shop.Stock`. */
function capitalize(name: string): string {
  return name.replace(/[^.]*$/, (last) => last.slice(0, 1).toUpperCase() + last.slice(1));
}

/**
 * Creates the binary and ProtoJSON codecs of a method.
 *
 * @param onRead - called with each decoded message
 */
export function methodCodecs(
  method: ServiceMethod,
  decodeOptions: ProtoDecodeOptions,
  onRead?: (values: MessageValues) => void,
): MethodCodecs {
  const { resolvedRequestType: input, resolvedResponseType: output } = method.resolve();
  const binary = (type: MessageType): Codec => ({
    encode: (value) => writeMessage(type, value, 'program'),
    decode(bytes) {
      try {
        const values = readMessage(type, bytes, decodeOptions);
        onRead?.(values);
        return values;
      } catch (cause) {
        if (isQuorateError(cause, 'too-large') || isQuorateError(cause, 'overloaded')) throw cause; // the heap is full
        throw new MalformedError(`the value does not match its Protobuf type: ${reasonOf(cause)}`, { cause });
      }
    },
  });
  const path = `${nameOf(method.parent!)}/${method.name}`;
  const shared = { path, withoutDefaults: (value: unknown) => withoutDefaults(input, value, decodeOptions) };
  const json = {
    input: protoJsonCodec(input, binary(input)),
    output: protoJsonCodec(output, binary(output)),
    ...shared,
  };
  return { input: binary(input), output: binary(output), ...shared, json, declared: method };
}
