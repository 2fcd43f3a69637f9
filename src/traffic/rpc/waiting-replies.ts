/** Holds RPC responses while a transport's send queue is full, and sends them in order once there is space. */
import type { Clock } from '../../core/clock.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { DropReason } from '../../core/transport.ts';
import { sleepInBackground } from '../../core/waiting/index.ts';
import { Budget } from './budget.ts';
import { messagePack } from './codecs.ts';

/** Why a response was not sent, or `null` if it was. */
export type UnsentReason = DropReason | 'cancelled' | null;

/**
 * The maximum delay between attempts to send a waiting response. Transports have no `drain` event, so the oldest
 * response for each peer polls with backoff.
 */
const MAX_BACKOFF_MS = 100;

/** The responses that wait for space in the send queues of a transport. */
export class WaitingReplies {
  readonly #clock: Clock;
  readonly #budget: Budget;
  readonly #queues = new Map<NodeId, { last?: Promise<unknown> }>();

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#budget = new Budget('sending', clock);
  }

  /**
   * Queues a response until the peer's send queue has space. It keeps a copy of the output, because the handler may
   * modify the original meanwhile.
   */
  add(peer: NodeId, output: unknown, send: (output: unknown) => UnsentReason): Promise<UnsentReason> {
    const connection = this.#queues.get(peer) ?? {};
    const holder = { connection, stalled: () => (bytes = undefined) };
    let bytes = this.#budget.mayExceed(holder) ? copyOf(output) : undefined;
    if (bytes === undefined) return Promise.resolve('queue-full');
    this.#budget.take(holder, bytes.length);
    const poll = async (): Promise<UnsentReason> => {
      for (let ms = 1; bytes !== undefined; ms = Math.min(2 * ms, MAX_BACKOFF_MS)) {
        const reason = send(messagePack.decode(bytes));
        if (reason !== 'queue-full') return reason;
        await sleepInBackground(this.#clock, ms);
      }
      return 'queue-full';
    };
    const sent = (connection.last?.then(poll, poll) ?? poll()).finally(() => {
      this.#budget.release(holder);
      if (connection.last === sent) this.#queues.delete(peer);
    });
    this.#queues.set(peer, connection);
    return (connection.last = sent);
  }
}

function copyOf(output: unknown): Uint8Array | undefined {
  try {
    return messagePack.encode(output ?? null);
  } catch {
    return undefined; // the value needs the transport's custom codec, so it cannot be copied
  }
}
