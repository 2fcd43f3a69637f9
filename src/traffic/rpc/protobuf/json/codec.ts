import type { Codec } from '../../../../core/codec.ts';
import { NotEncodableError } from '../../../../core/codec/encode-error.ts';
import { MalformedError } from '../../../../core/errors.ts';
import { reasonOf } from '../../../../core/reason.ts';
import { encoder } from '../../../../core/utf8.ts';
import { json, type JsonMapping } from '../../json.ts';
import { LOSSLESS_DECODING, readMessage } from '../read.ts';
import type { MessageType } from '../reflected.ts';
import { writeMessage } from '../write.ts';
import { toJson } from './to-json.ts';

/** The ProtoJSON codec. Values pass through the binary codec, so that both codecs accept and return the same values. */
export function protoJsonCodec(type: MessageType, binary: Codec): Codec & JsonMapping {
  const mapping: JsonMapping = {
    toJson(value) {
      const bytes = binary.encode(value ?? {});
      try {
        return toJson(type, readMessage(type, bytes, LOSSLESS_DECODING));
      } catch (cause) {
        if (cause instanceof NotEncodableError) throw cause;
        throw new NotEncodableError('', `cannot be written as JSON: ${reasonOf(cause)}`, cause);
      }
    },
    fromJson(value) {
      let bytes: Uint8Array;
      try {
        bytes = writeMessage(type, value, 'json');
      } catch (cause) {
        throw new MalformedError(`the JSON does not match its Protobuf type: ${reasonOf(cause)}`, { cause });
      }
      return binary.decode(bytes);
    },
  };
  return {
    ...mapping,
    encode: (value) => encoder.encode(JSON.stringify(mapping.toJson(value))),
    decode: (bytes) => mapping.fromJson(json.decode(bytes)),
  };
}
