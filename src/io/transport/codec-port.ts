import type { Codec } from '../../base/core/codec.js';
import type { ChannelSupport } from '../../base/core/transport.js';
import { Port, type PortHost } from './port.js';

/** The codecs of a transport. */
export interface Codecs {
  readonly codec: Codec;
  /** Those of single channels, by name. */
  readonly codecs: Readonly<Record<string, Codec>>;
}

/** A channel with the codec of its messages. */
export class CodecPort extends Port {
  readonly #general: Codec;
  #own: Codec | null;

  constructor(name: string, supports: ChannelSupport, host: PortHost, { codec, codecs }: Codecs) {
    super(name, supports, host);
    this.#general = codec;
    this.#own = Object.hasOwn(codecs, name) ? codecs[name]! : null;
  }

  get codec(): Codec {
    return this.#own ?? this.#general;
  }

  /** Takes a codec for this channel, unless it has one of its own. */
  suggest(codec: Codec | undefined): void {
    this.#own ??= codec ?? null;
  }

  /** The bytes of a message, valid until this codec encodes the next one. */
  encode(message: unknown): Uint8Array {
    const { codec } = this;
    return codec.encodeShared?.(message) ?? codec.encode(message);
  }
}
