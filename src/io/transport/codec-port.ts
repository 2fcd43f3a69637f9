import type { Codec } from '../../base/core/codec.js';
import { warn, type LogOptions } from '../../base/core/report.js';
import type { ChannelSupport } from '../../base/core/transport.js';
import { LocalChannel, type ChannelHost } from './port.js';

/** The codecs of a transport. */
export interface Codecs {
  readonly codec: Codec;
  /** Per-channel codecs, by channel name. */
  readonly codecs: Readonly<Record<string, Codec>>;
}

/** A transport channel with the codec of its messages. */
export class CodecChannel extends LocalChannel {
  readonly #defaultCodec: Codec;
  #channelCodec: Codec | null;
  #hasWarned = false;

  constructor(name: string, supports: ChannelSupport, host: ChannelHost, { codec, codecs }: Codecs) {
    super(name, supports, host);
    this.#defaultCodec = codec;
    this.#channelCodec = Object.hasOwn(codecs, name) ? codecs[name]! : null;
  }

  get codec(): Codec {
    return this.#channelCodec ?? this.#defaultCodec;
  }

  /** Sets this channel's codec, unless it already has its own. */
  setCodecIfUnset(codec: Codec | undefined): void {
    this.#channelCodec ??= codec ?? null;
  }

  /**
   * Ignores the `codec` option of a channel, and warns unless that codec is only an optimization (`onlySavesTime`).
   * Some transports ignored the option in earlier releases. They must keep ignoring it, or peers on those releases
   * could not decode the messages.
   */
  ignoreCodec(codec: Codec | undefined, options: LogOptions): void {
    if (this.#hasWarned || this.#channelCodec !== null || (codec ?? this.#defaultCodec) === this.#defaultCodec) return;
    if ((codec as { readonly onlySavesTime?: boolean }).onlySavesTime === true) return;
    this.#hasWarned = true;
    const remedy = 'name it in the option codecs of the transport, on all nodes';
    warn(options, 'unknown-option', `this transport ignores the option codec of channel ${this.name}; ${remedy}`);
  }

  /** The bytes of a message, valid until this codec encodes the next one. */
  encode(message: unknown): Uint8Array {
    const { codec } = this;
    return codec.encodeShared?.(message) ?? codec.encode(message);
  }
}
