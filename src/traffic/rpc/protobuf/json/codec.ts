import { NotEncodableError } from '../../../../base/codec/encode-error.js';
import type { Codec } from '../../../../base/core/codec.js';
import { MalformedError } from '../../../../base/core/errors.js';
import { reasonOf } from '../../../../base/core/reason.js';
import { encoder } from '../../../../base/core/utf8.js';
import { json, type JsonMapping } from '../../json.js';
import { LOSSLESS_DECODING, readMessage } from '../read.js';
import type { MessageType } from '../reflected.js';
import { writeMessage } from '../write.js';
import { toJson } from './to-json.js';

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
