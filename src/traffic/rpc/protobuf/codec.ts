import { isBytes } from '../../../base/core/bytes.js';
import type { Codec } from '../../../base/core/codec.js';
import { InvalidOptionError, isQuorateError, MalformedError, QuorateError } from '../../../base/core/errors.js';
import { isPlain } from '../../../base/core/is-plain.js';
import { PROTOBUF_TYPE, type CallCodec, type MethodCodecs } from '../codecs.js';
import { checkMessage, type MessageFields } from './fit.js';

/** What the package `protobufjs` makes of `.proto` files: `protobuf.parse(text).root`, or `await protobuf.load(file)`. */
export interface ProtobufRoot {
  /** Finds a service or a type of messages by its name. */
  lookup(name: string): unknown;
}

/** A type of messages of `protobufjs`. */
interface MessageType extends MessageFields {
  /** Until then, no field knows that it is required. */
  setup(): MessageType;
  fromObject(value: object): object;
  toObject(message: object, options: object): unknown;
  encode(message: object): { finish(): Uint8Array };
  decode(bytes: Uint8Array): object;
}

/** A method of a service in a `.proto` file. */
interface ProtobufMethod {
  /** Such as `.shop.Stock.Reserve`. */
  readonly fullName: string;
  resolve(): { readonly resolvedRequestType: MessageType; readonly resolvedResponseType: MessageType };
}

/**
 * Writes the values of calls as Protocol Buffers, by the types that a `.proto` file gives to its methods. The package `protobufjs` 8 reads the
 * file. A service and its methods are found by their names; their first letters may be capital there: `stock/reserve` is `rpc Reserve` of
 * `service Stock`. Other methods go on with JSON or MessagePack.
 *
 * Handlers and clients get plain objects: enums are texts, and 64-bit integers are numbers in the safe range. A value that would
 * arrive with another meaning is refused with the code `not-encodable` and the path of its field.
 *
 * @throws InvalidOptionError
 */
export function protobufCodec(root: ProtobufRoot): CallCodec {
  if (typeof (Object(root) as Partial<ProtobufRoot>).lookup !== 'function')
    throw new InvalidOptionError('root', root, 'the root of protobufjs, such as protobuf.parse(text).root');
  return { type: PROTOBUF_TYPE, of: (service, method) => codecsOf(root, service, method) };
}

function codecsOf(root: ProtobufRoot, service: string, name: string): MethodCodecs | undefined {
  const found = Object(root.lookup(service) ?? root.lookup(capital(service))) as {
    readonly methods?: Readonly<Record<string, ProtobufMethod>>;
  };
  const method = found.methods?.[name] ?? found.methods?.[capital(name)];
  if (method === undefined) return undefined;
  const { resolvedRequestType, resolvedResponseType } = method.resolve();
  const path = method.fullName.slice(1).replace(/\.(?=[^.]*$)/, '/');
  return { input: messageCodec(resolvedRequestType), output: messageCodec(resolvedResponseType), path };
}

/** `stock` as `Stock`, and `shop.stock` as `shop.Stock`. */
function capital(name: string): string {
  return name.replace(/[^.]*$/, (last) => last.slice(0, 1).toUpperCase() + last.slice(1));
}

/** Fields that are not there have their default, since zeros and empty texts are not sent. */
const TO_OBJECT = { defaults: true, enums: String };

function messageCodec(type: MessageType): Codec {
  let ready: MessageType | undefined;
  return {
    encode(value) {
      try {
        checkMessage((ready ??= type.setup()), value);
        return type.encode(type.fromObject(value as object)).finish();
      } catch (cause) {
        if (isQuorateError(cause)) throw cause;
        const message = `the value does not fit its message: ${(cause as Error).message}`;
        throw new QuorateError('not-encodable', message, { cause });
      }
    },
    decode(bytes) {
      try {
        return toPlain(type.toObject(type.decode(bytes), TO_OBJECT));
      } catch (cause) {
        if (isQuorateError(cause)) throw cause;
        throw new MalformedError('the value is not the message that it must be', { cause });
      }
    },
  };
}

/** Values as the other codecs have them: messages that are not there are left out, bytes are no Buffer, and integers are numbers. */
function toPlain(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (isBytes(value)) return new Uint8Array(value.buffer, value.byteOffset, value.length);
  if (Array.isArray(value)) return value.map(toPlain);
  if ('__isLong__' in value && !isPlain(value)) return toNumber(value);
  const fields = Object.entries(value).filter(([, field]) => field !== null);
  return Object.fromEntries(fields.map(([name, field]) => [name, toPlain(field)]));
}

function toNumber(integer: object): number {
  const number = Number(integer);
  if (Number.isSafeInteger(number)) return number;
  throw new MalformedError('a 64-bit integer is beyond the safe range of numbers; use a string in the .proto file');
}
