import { InvalidOptionError, QuorateError } from '../core/errors.ts';
import type { NodeId } from '../core/node-id.ts';
import { checkOptionKeys } from '../core/options.ts';
import type { ChannelOptions } from '../core/transport.ts';
import type { Counters } from './counters.ts';
import { isChannelName, MAX_CHANNEL_NAME_LENGTH, type LocalChannel } from './port.ts';

/** The limit on channels with a listener. Far more than programs need; it only bounds leaks. */
const MAX_LISTENING = 65_536;

/** How many channels without a listener are cached, so that the same name returns the same channel. */
const MAX_IDLE = 255;

/**
 * A transport's channels by name. A channel without a listener may be evicted, but its holder can still send on it and
 * listen again.
 */
export class Channels<Channel extends LocalChannel> {
  readonly #create: (name: string) => Channel;
  readonly #refused: Counters;
  readonly #activeChannels = new Map<string, Channel>();
  /** The oldest first. */
  readonly #idle = new Map<string, Channel>();

  /** @param refused - counts messages for channels without a listener */
  constructor(refused: Counters, create: (name: string) => Channel) {
    this.#refused = refused;
    this.#create = create;
  }

  get hasListeners(): boolean {
    return this.#activeChannels.size > 0;
  }

  /**
   * The channel of that name, made on first use.
   *
   * @throws InvalidOptionError
   */
  open(name: string, options?: ChannelOptions): Channel {
    checkOptionKeys('channel', options, 'codec stream orderedWith hasFlowControl');
    const existing = this.#activeChannels.get(name) ?? this.#idle.get(name);
    if (existing !== undefined) return existing;
    if (!isChannelName(name)) {
      const allowed = `1 to ${MAX_CHANNEL_NAME_LENGTH} printable ASCII characters without spaces`;
      throw new InvalidOptionError('name', name, allowed);
    }
    const channel = this.#create(name);
    this.#markIdle(channel);
    return channel;
  }

  /**
   * Registers a channel that gets a listener.
   *
   * @throws QuorateError with code `channel-in-use` if that name already has a listener, or `too-many-channels`
   */
  attach(channel: Channel): void {
    const { name } = channel;
    if (this.#activeChannels.has(name)) {
      const remedy = 'close that listener first, or give the second node a group of its own (option group)';
      throw new QuorateError('channel-in-use', `channel ${name} of this transport has a listener already; ${remedy}`);
    }
    if (this.#activeChannels.size >= MAX_LISTENING) {
      const remedy = 'stop listeners that are not needed';
      throw new QuorateError(
        'too-many-channels',
        `this transport already listens on ${MAX_LISTENING} channels, which is the limit; ${remedy}`,
      );
    }
    this.#idle.delete(name);
    this.#activeChannels.set(name, channel);
  }

  /** Unregisters a channel whose listener has stopped. */
  detach(channel: Channel): void {
    this.#activeChannels.delete(channel.name);
    this.#markIdle(channel);
  }

  /** Returns the channel for an incoming message. If it has no listener, counts the reason and returns `null`. */
  listening(name: string): Channel | null {
    const channel = this.#activeChannels.get(name);
    if (channel !== undefined) return channel;
    this.#refused.add(this.#idle.has(name) ? 'no-listener' : 'unknown-channel');
    return null;
  }

  /** Notifies all listeners that a peer has connected or disconnected. */
  notify(id: NodeId, up: boolean): void {
    for (const channel of this.#activeChannels.values()) channel.notify(id, up);
  }

  /** See `LocalChannel.notifyTimedOut`. */
  notifyTimedOut(id: NodeId): void {
    for (const channel of this.#activeChannels.values()) channel.notifyTimedOut(id);
  }

  /** See `LocalChannel.notifyGone`. */
  notifyGone(id: NodeId): void {
    for (const channel of this.#activeChannels.values()) channel.notifyGone(id);
  }

  #markIdle(channel: Channel): void {
    this.#idle.set(channel.name, channel);
    if (this.#idle.size > MAX_IDLE) this.#idle.delete(this.#idle.keys().next().value!);
  }
}
