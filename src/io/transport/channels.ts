import { LinkedMap } from '../../base/collections/linked-map.js';
import { InvalidOptionError, QuorateError } from '../../base/core/errors.js';
import type { NodeId } from '../../base/core/node-id.js';
import { checkOptionKeys } from '../../base/core/options.js';
import type { ChannelOptions } from '../../base/core/transport.js';
import type { Counters } from './counters.js';
import { isChannelName, MAX_CHANNEL_NAME_LENGTH, type Port } from './port.js';

/** How many channels of a transport may have a listener: far above what programs need, and a bound on what they leak. */
const MAX_LISTENING = 65_536;

/** How many others are remembered, so that the same name gives the same channel. */
const MAX_IDLE = 255;

/**
 * The channels of a transport by name. One that nobody listens to may be forgotten: whoever still has it goes on sending, and may
 * listen again.
 */
export class Channels<Channel extends Port> {
  readonly #make: (name: string) => Channel;
  readonly #refused: Counters;
  readonly #listening = new Map<string, Channel>();
  readonly #idle = new LinkedMap<string, Channel>();

  /** @param refused - counts messages that nobody listens to */
  constructor(refused: Counters, make: (name: string) => Channel) {
    this.#refused = refused;
    this.#make = make;
  }

  /**
   * The channel of that name, made on first use.
   *
   * @throws InvalidOptionError
   */
  open(name: string, options?: ChannelOptions): Channel {
    checkOptionKeys('channel', options, 'codec stream');
    const known = this.#listening.get(name) ?? this.#idle.get(name);
    if (known !== undefined) return known;
    if (!isChannelName(name)) {
      const allowed = `1 to ${MAX_CHANNEL_NAME_LENGTH} printable ASCII characters without spaces`;
      throw new InvalidOptionError('name', name, allowed);
    }
    const channel = this.#make(name);
    this.#rest(channel);
    return channel;
  }

  /**
   * Registers a channel that gets a listener.
   *
   * @throws QuorateError with code `channel-in-use` when somebody listens to that name already, `too-many-channels`
   */
  attach(channel: Channel): void {
    const { name } = channel;
    if (this.#listening.has(name)) {
      const remedy = 'close that listener first, or give the second node a group of its own (option group)';
      throw new QuorateError('channel-in-use', `channel ${name} of this transport has a listener already; ${remedy}`);
    }
    if (this.#listening.size >= MAX_LISTENING) {
      const remedy = 'stop listeners that are not needed';
      throw new QuorateError(
        'too-many-channels',
        `this transport already listens on ${MAX_LISTENING} channels, which is the limit; ${remedy}`,
      );
    }
    this.#idle.delete(name);
    this.#listening.set(name, channel);
  }

  /** Its listener stopped. */
  detach(channel: Channel): void {
    this.#listening.delete(channel.name);
    this.#rest(channel);
  }

  /** The channel that a message is for; `null`, after counting why, when nobody listens to it. */
  listening(name: string): Channel | null {
    const channel = this.#listening.get(name);
    if (channel !== undefined) return channel;
    this.#refused.add(this.#idle.has(name) ? 'no-listener' : 'unknown-channel');
    return null;
  }

  /** Tells all listeners that a peer came or went. */
  notify(id: NodeId, up: boolean): void {
    for (const channel of this.#listening.values()) channel.notify(id, up);
  }

  #rest(channel: Channel): void {
    this.#idle.set(channel.name, channel);
    if (this.#idle.size > MAX_IDLE) this.#idle.delete(this.#idle.first!.name);
  }
}
