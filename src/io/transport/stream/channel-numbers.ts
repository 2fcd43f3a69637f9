import { CodecPort } from '../codec-port.js';

/** Numbers have one byte, and 0 is for control. */
const MAX_NUMBER = 255;

/** A channel that may have a number. */
export class NumberedPort extends CodecPort {
  /** What {@link ChannelNumbers} gave it last. */
  number = 0;
}

/** A channel as the other side named it, and who listened to it last. */
export interface Inbound {
  readonly name: string;
  port: NumberedPort | null;
}

/**
 * The numbers that stand for channels in the frames of this side. There may be more channels than numbers: then one gets the number
 * of another, which must be told to each peer before it is used.
 */
export class ChannelNumbers {
  readonly #holders: (NumberedPort | undefined)[] = [];
  #last = 0;

  /** The number of a channel now, which changes when others need theirs. */
  of(channel: NumberedPort): number {
    if (this.#holders[channel.number] !== channel) this.#assign(channel);
    return channel.number;
  }

  /** Takes the next number that no channel with a listener has; and the next one of all when there is none. */
  #assign(channel: NumberedPort): void {
    for (let tries = 0; tries <= MAX_NUMBER; tries++) {
      this.#last = (this.#last % MAX_NUMBER) + 1;
      if (this.#holders[this.#last]?.hasListener !== true) break;
    }
    channel.number = this.#last;
    this.#holders[this.#last] = channel;
  }
}
