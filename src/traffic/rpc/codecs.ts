import { isBytes } from '../../core/bytes.ts';
import type { Codec } from '../../core/codec.ts';
import { messagePackCodec } from '../../core/codec/messagepack.ts';
import { InvalidOptionError, isQuorateError, MalformedError } from '../../core/errors.ts';
import { checkLiveList } from '../../core/options.ts';
import { reasonOf } from '../../core/reason.ts';
import { RequestError } from '../../host/requests/request.ts';
import { notEncodable } from './errors.ts';
import { json } from './json.ts';
import type { ServiceMethod } from './protobuf/reflected.ts';

/** Encodes the inputs and outputs of calls as bytes, as {@link protobufCodec} does. */
export interface CallCodec {
  /** The content type, such as `application/json`. Client and server must use it for the same format. */
  readonly type: string;
  /** Returns the codecs for a method, or `undefined` if the method needs another codec. */
  of(service: string, method: string): MethodCodecs | undefined;
}

/** Encodes and decodes the values of one method. For a streaming method it handles each item. */
export interface MethodCodecs {
  readonly input: Codec;
  readonly output: Codec;
  /** The method's name in its `.proto` file, such as `shop.Stock/Reserve`. gRPC and Connect use this name. */
  readonly path?: string;
  /** The ProtoJSON codecs of the method. gRPC and Connect use them instead of plain JSON. */
  readonly json?: MethodCodecs;
  /** The method in its `.proto` file, which reflection describes. @internal */
  readonly declared?: ServiceMethod;
  /** Removes the fields of an input that decoding fills in. @internal */
  readonly withoutDefaults?: (input: unknown) => unknown;
}

export const PROTOBUF_TYPE = 'application/protobuf';
export const JSON_TYPE = 'application/json';

/** MessagePack for the values of calls. */
export const messagePack: Codec = /* @__PURE__ */ messagePackCodec();

const jsonCodecs: MethodCodecs = { input: json, output: json };

/**
 * Encodes the values of calls as JSON, which cannot carry bytes. Pass it in a client's `codecs`; all servers support
 * it.
 */
export function jsonCodec(): CallCodec {
  return { type: JSON_TYPE, of: () => jsonCodecs };
}

/** The codecs that every server supports, by content type. They are schemaless, so they can also encode errors. */
export const COMMON_CODECS: ReadonlyMap<string, Codec> = new Map([
  [JSON_TYPE, json],
  ['application/msgpack', messagePack],
]);

/** The error for a content type that a method does not support. */
export function unsupportedTypeError(type: string, supported: Iterable<string>): RequestError {
  const remedy = `use ${[...supported].join(' or ')}`;
  return new RequestError('unsupported-type', `the content type ${type.slice(0, 80)} is not supported; ${remedy}`);
}

/** Validates the option `codecs` of servers and clients. @throws InvalidOptionError */
export function checkCodecs(codecs: Iterable<CallCodec> = []): readonly CallCodec[] {
  const all = checkLiveList('codecs', codecs, 'codecs');
  for (const { type } of all) {
    if (!CONTENT_TYPE.test(type))
      throw new InvalidOptionError(
        'the type of a codec',
        type,
        'a content type in lower case, such as application/cbor',
      );
  }
  return all;
}

const CONTENT_TYPE = /^[a-z0-9.+-]+\/[a-z0-9.+-]+$/;

/** A service's codecs in order of preference: the service's own codec, then the client's. */
export function preferredCodecs(
  serviceCodec: CallCodec | undefined,
  clientCodecs: readonly CallCodec[],
): readonly CallCodec[] {
  return serviceCodec === undefined ? clientCodecs : [serviceCodec, ...clientCodecs];
}

/** Encodes a value. `null` and `undefined` bypass the codec, which may not support them, and yield `null`. */
export function encodeValue(codec: Codec, value: unknown): Uint8Array | null {
  return value === undefined || value === null ? null : codec.encode(value);
}

/**
 * Like {@link encodeValue}, for gRPC and Connect, which always send bytes. In Protobuf, a missing value becomes the
 * empty message.
 */
export function encodeMessage(codecs: MethodCodecs, side: 'input' | 'output', value: unknown): Uint8Array {
  return codecs[side].encode(value ?? (codecs.path === undefined ? null : {}));
}

/** Decodes a value from {@link encodeValue}. @throws MalformedError */
export function decodeValue(codec: Codec, value: unknown): unknown {
  if (value === null) return null;
  if (!isBytes(value)) throw new MalformedError('the encoded value is not bytes');
  try {
    return codec.decode(value);
  } catch (cause) {
    throw isQuorateError(cause)
      ? cause
      : new MalformedError(`the codec cannot read the value: ${reasonOf(cause)}`, { cause });
  }
}

/** Encodes a handler's output. If this fails, the call has still taken effect. */
export function encodeOutput(codec: Codec, output: unknown): unknown {
  try {
    return encodeValue(codec, output);
  } catch (cause) {
    throw notEncodable('the codec', cause);
  }
}

/** Decodes a server's output. If this fails, the call has still taken effect. */
export function decodeOutput(codec: Codec, output: unknown): unknown {
  try {
    return decodeValue(codec, output);
  } catch (cause) {
    const message = `the answer cannot be read: ${(cause as Error).message}`;
    throw new MalformedError(message, { outcome: 'unknown', cause });
  }
}
