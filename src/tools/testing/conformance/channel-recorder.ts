import type { Clock } from '../../../base/core/clock.ts';
import type { NodeId } from '../../../base/core/node-id.ts';
import type { Channel } from '../../../base/core/transport.ts';
import { onDeadline } from '../../../base/waiting/index.ts';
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
  readonly #waiters = new Set<() => void>();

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
        this.#notifyWaiters();
      },
      peer: (id, up) => {
        this.peerEvents.push(`${id} ${up ? 'up' : 'down'}`);
        this.#notifyWaiters();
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
  until(expected: string, condition: () => boolean): Promise<void> {
    return new Promise((resolve, reject) => {
      const { clock, timeoutMs } = this.#waitLimit;
      const cancel = onDeadline(clock, timeoutMs, () => {
        this.#waiters.delete(check);
        reject(new ConformanceError(`expected ${expected} within ${timeoutMs} ms; saw ${this.#summary()}`));
      });
      const check = (): void => {
        if (!condition()) return;
        cancel();
        this.#waiters.delete(check);
        resolve();
      };
      this.#waiters.add(check);
      check();
    });
  }

  #summary(): string {
    const last = this.messages.length === 0 ? '' : `, the last ${show(this.contents.at(-1))}`;
    return `${this.messages.length} messages${last}, and the peer events ${show(this.peerEvents)}`;
  }

  #notifyWaiters(): void {
    for (const check of this.#waiters) check();
  }
}
