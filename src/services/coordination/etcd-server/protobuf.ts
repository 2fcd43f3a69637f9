import { PROTOBUF_TYPE, type CallCodec } from '../../../traffic/rpc/codecs.ts';
import { messageCodec } from '../../../traffic/rpc/protobuf/messages.ts';
import type { EtcdResponse } from '../etcd-gateway/responses.ts';
import { Fields } from '../etcd-gateway/fields.ts';
import { MESSAGES } from './messages.ts';

/** The fields of a request that came as Protobuf. The codec has checked their types. */
export class ProtobufFields extends Fields {
  /** The encoded size of the whole request. */
  readonly size: number;
  readonly #message: Readonly<Record<string, unknown>>;

  constructor(message: unknown, size = 0) {
    super();
    this.size = size;
    this.#message = message as Readonly<Record<string, unknown>>;
  }

  protected get(name: string): unknown {
    return this.#message[name];
  }

  protected nested(value: unknown): Fields {
    return new ProtobufFields(value);
  }

  bytes(name: string): string {
    const bytes = this.#message[name] as Uint8Array | undefined;
    return bytes === undefined ? '' : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1');
  }

  integer(name: string): bigint {
    return (this.#message[name] as bigint | undefined) ?? 0n;
  }
}

/**
 * Prepares a binary string for the codec. A long string becomes a `Buffer`, which copies it several times faster than
 * the codec would.
 */
export const toBytes = (text: string): Uint8Array | string => (text.length > 64 ? Buffer.from(text, 'latin1') : text);

/**
 * Creates the codec that decodes requests to {@link ProtobufFields} and encodes responses.
 *
 * @param headerAt - builds the full header for a revision
 */
export function etcdCodec(headerAt: (revision: number) => object): CallCodec {
  return {
    type: PROTOBUF_TYPE,
    of(_, method) {
      const [requestCodec, responseCodec] = (MESSAGES[method] ?? [{}, {}]).map((fields) =>
        messageCodec(fields, toBytes),
      );
      return {
        input: { ...requestCodec!, decode: (bytes) => new ProtobufFields(requestCodec!.decode(bytes), bytes.length) },
        output: {
          ...responseCodec!,
          encode: (value: EtcdResponse) => responseCodec!.encode({ ...value, header: headerAt(value.header.revision) }),
        },
      };
    },
  };
}
