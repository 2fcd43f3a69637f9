import type { Codec } from '../../base/core/codec.ts';
import { warn, type LogOptions } from '../../base/core/report.ts';
import type { ChannelSupport } from '../../base/core/transport.ts';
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

/** The channels for which {@link ignoreCodec} has warned. */
const warned = /* @__PURE__ */ new WeakSet<CodecChannel>();

/**
 * Ignores the `codec` option of a channel, and warns unless that codec is only an optimization (`onlySavesTime`).
 * Compatibility: some transports ignored the option in earlier releases. They must keep ignoring it, or peers on those
 * releases could not decode the messages.
 */
export function ignoreCodec(channel: CodecChannel, codec: Codec | undefined, options: LogOptions): void {
  if (warned.has(channel) || channel.ownCodec !== null || (codec ?? channel.codec) === channel.codec) return;
  if ((codec as { readonly onlySavesTime?: boolean }).onlySavesTime === true) return;
  warned.add(channel);
  const remedy = 'name it in the option codecs of the transport, on all nodes';
  warn(options, 'unknown-option', `this transport ignores the option codec of channel ${channel.name}; ${remedy}`);
}
