import type { Codec } from '../core/codec.ts';
import { InvalidOptionError } from '../core/errors.ts';
import type { ChannelSupport } from '../core/transport.ts';
import { LocalChannel, type ChannelHost } from './port.ts';

/** The codecs of a transport. */
export interface Codecs {
  readonly codec: Codec;
  /** Per-channel codecs, by channel name. */
  readonly codecs: Readonly<Record<string, Codec>>;
}

/** A transport channel with the codec of its messages. */
export class CodecChannel extends LocalChannel {
  readonly #defaultCodec: Codec;
  /** The codec of this channel alone, if it has one. */
  ownCodec: Codec | null;

  constructor(name: string, supports: ChannelSupport, host: ChannelHost, { codec, codecs }: Codecs) {
    super(name, supports, host);
    this.#defaultCodec = codec;
    this.ownCodec = Object.hasOwn(codecs, name) ? codecs[name]! : null;
  }

  get codec(): Codec {
    return this.ownCodec ?? this.#defaultCodec;
  }

  /** Sets this channel's codec, unless it already has its own. */
  setCodecIfUnset(codec: Codec | undefined): void {
    this.ownCodec ??= codec ?? null;
  }

  /** The bytes of a message, valid until this codec encodes the next one. */
  encode(message: unknown): Uint8Array {
    const { codec } = this;
    return codec.encodeShared?.(message) ?? codec.encode(message);
  }
}

/**
 * Checks the `codec` option of a channel on a transport that takes codecs only from its own options. A codec that is
 * only an optimization (`onlySavesTime`) is ignored.
 *
 * @throws InvalidOptionError if the channel would use another codec than the caller asks for
 */
export function refuseCodec(channel: CodecChannel, codec: Codec | undefined): void {
  if (channel.ownCodec !== null || (codec ?? channel.codec) === channel.codec) return;
  if ((codec as { readonly onlySavesTime?: boolean }).onlySavesTime === true) return;
  const remedy = `left out on this transport; pass it in the transport's option codecs, as ${channel.name}, on all nodes`;
  throw new InvalidOptionError('codec', codec, remedy);
}
