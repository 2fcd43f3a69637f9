import type { Clock } from '../../../base/core/clock.js';
import type { NodeId } from '../../../base/core/node-id.js';
import type { Channel } from '../../../base/core/transport.js';
import { onDeadline } from '../../../base/waiting/index.js';
import { show } from '../compare.js';
import { ConformanceError } from './case.js';

/** How long a case waits for an expected event. */
export interface Patience {
  readonly clock: Clock;
  readonly timeoutMs: number;
}

/** Records a channel's messages and peer events in order, and lets a case wait for them. */
export class Watch {
  /** The messages, with their senders. */
  readonly messages: { readonly from: NodeId; readonly message: unknown }[] = [];
  /** Peer events, such as `b up` and `b down`. */
  readonly notices: string[] = [];
  /** Stops listening. */
  readonly stop: () => void;
  readonly #patience: Patience;
  readonly #waiters = new Set<() => void>();

  /** Starts listening. @param onMessage - called for each message, before any waiter resolves */
  constructor(channel: Channel, patience: Patience, onMessage: (from: NodeId, message: unknown) => void = () => {}) {
    this.#patience = patience;
    this.stop = channel.listen({
      message: (from, message) => {
        this.messages.push({ from, message });
        onMessage(from, message);
        this.#changed();
      },
      peer: (id, up) => {
        this.notices.push(`${id} ${up ? 'up' : 'down'}`);
        this.#changed();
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
  async noticed(notice: string): Promise<void> {
    await this.until(`the notice "${notice}"`, () => this.notices.includes(notice));
  }

  /** Resolves when the condition holds. It is checked after each event. */
  until(expected: string, condition: () => boolean): Promise<void> {
    return new Promise((resolve, reject) => {
      const { clock, timeoutMs } = this.#patience;
      const cancel = onDeadline(clock, timeoutMs, () => {
        this.#waiters.delete(look);
        reject(new ConformanceError(`expected ${expected} within ${timeoutMs} ms; saw ${this.#seen()}`));
      });
      const look = (): void => {
        if (!condition()) return;
        cancel();
        this.#waiters.delete(look);
        resolve();
      };
      this.#waiters.add(look);
      look();
    });
  }

  #seen(): string {
    const last = this.messages.length === 0 ? '' : `, the last ${show(this.contents.at(-1))}`;
    return `${this.messages.length} messages${last}, and the notices ${show(this.notices)}`;
  }

  #changed(): void {
    for (const look of this.#waiters) look();
  }
}
