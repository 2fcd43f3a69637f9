import type { Clock } from '../../../core/clock.ts';
import type { NodeId } from '../../../core/node-id.ts';
import type { Channel } from '../../../core/transport.ts';
import { PendingCalls } from '../../../core/waiting/index.ts';
import { show } from '../compare.ts';
import { ConformanceError } from './case.ts';

/** How long a case waits for an expected event. */
export interface CaseWaitLimit {
  readonly clock: Clock;
  readonly timeoutMs: number;
}

/** Records a channel's messages and peer events in order, and lets a case wait for them. */
export class ChannelRecorder {
  /** The messages, with their senders. */
  readonly messages: { readonly from: NodeId; readonly message: unknown }[] = [];
  /** Peer events, such as `b up` and `b down`. */
  readonly peerEvents: string[] = [];
  /** Stops listening. */
  readonly stop: () => void;
  readonly #waitLimit: CaseWaitLimit;
  readonly #waiters = new PendingCalls();

  /** Starts listening. @param onMessage - called for each message, before any waiter resolves */
  constructor(
    channel: Channel,
    waitLimit: CaseWaitLimit,
    onMessage: (from: NodeId, message: unknown) => void = () => {},
  ) {
    this.#waitLimit = waitLimit;
    this.stop = channel.listen({
      message: (from, message) => {
        this.messages.push({ from, message });
        onMessage(from, message);
        this.#waiters.check();
      },
      peer: (id, up) => {
        this.peerEvents.push(`${id} ${up ? 'up' : 'down'}`);
        this.#waiters.check();
      },
    });
  }

  /** The messages without their senders. */
  get contents(): unknown[] {
    return this.messages.map(({ message }) => message);
  }

  /** Resolves once this many messages have arrived. */
  async count(messages: number): Promise<void> {
    await this.until(`${messages} messages`, () => this.messages.length >= messages);
  }

  /** Resolves once this peer event has been received. */
  async untilPeerEvent(event: string): Promise<void> {
    await this.until(`the peer event "${event}"`, () => this.peerEvents.includes(event));
  }

  /** Resolves when the condition holds. It is checked after each event. */
  async until(expected: string, condition: () => boolean): Promise<void> {
    if (condition() || (await this.#waiters.until(this.#waitLimit, () => condition() || undefined))) return;
    throw new ConformanceError(`expected ${expected} within ${this.#waitLimit.timeoutMs} ms; saw ${this.#summary()}`);
  }

  #summary(): string {
    const last = this.messages.length === 0 ? '' : `, the last ${show(this.contents.at(-1))}`;
    return `${this.messages.length} messages${last}, and the peer events ${show(this.peerEvents)}`;
  }
}
