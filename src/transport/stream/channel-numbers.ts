/**
 * On a connection, a frame identifies its channel by a one-byte number instead of by name. This file assigns those
 * numbers.
 */
import { CodecChannel } from '../codec-port.ts';

/** The highest channel number. A number takes one byte, and 0 is reserved for control frames. */
const MAX_NUMBER = 255;

/** A channel that may have a number. */
export class NumberedChannel extends CodecChannel {
  /** The number that {@link ChannelNumbers} last assigned to this channel. */
  number = 0;
  /** Channels with the same queue name keep the order of their messages among each other. */
  queueName = this.name;
  /** See `ChannelOptions.hasFlowControl`. */
  hasFlowControl = false;
}

/** A channel name announced by the peer, with the cached local channel that last listened to it. */
export interface InboundChannel {
  readonly name: string;
  localChannel: NumberedChannel | null;
}

/**
 * Assigns the one-byte numbers that identify channels in outgoing frames. If there are more channels than numbers, a
 * number is reassigned, and must be announced to each peer again before use.
 */
export class ChannelNumbers {
  readonly #channelsByNumber: (NumberedChannel | undefined)[] = [];
  #lastAssigned = 0;

  /** Returns the channel, with a new number if it has none or its number was reassigned. */
  withNumber(channel: NumberedChannel): NumberedChannel {
    if (this.#channelsByNumber[channel.number] !== channel) this.#assign(channel);
    return channel;
  }

  /** Assigns the next number whose channel has no listener, or simply the next number if all have listeners. */
  #assign(channel: NumberedChannel): void {
    for (let tries = 0; tries <= MAX_NUMBER; tries++) {
      this.#lastAssigned = (this.#lastAssigned % MAX_NUMBER) + 1;
      if (this.#channelsByNumber[this.#lastAssigned]?.hasListener !== true) break;
    }
    channel.number = this.#lastAssigned;
    this.#channelsByNumber[this.#lastAssigned] = channel;
  }
}
