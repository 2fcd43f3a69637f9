/** Delivers a node's messages to itself, which transports do not. */
import type { Clock } from '../../core/clock.ts';
import { copyData } from '../../core/copy-data.ts';
import type { NodeId } from '../../core/node-id.ts';
import { captureAsyncContext } from '../../core/system.ts';
import { trySend, type Channel, type ChannelListener, type DropReason } from '../../core/transport.ts';
import { soon } from '../../core/waiting/timers.ts';

/**
 * Sends a message to the channel's own node, under the codec and the size limit of the channel. Messages arrive in
 * order, and on Node.js in a later turn of the event loop, so that a busy caller cannot keep timers and sockets waiting.
 *
 * @throws whatever the codec throws for a value that it cannot encode
 */
function sendToSelf(
  channel: Channel,
  clock: Clock,
  message: unknown,
  deliver: (copy: unknown) => void,
): DropReason | null {
  const { codec, isClosed } = channel.localEnd?.() ?? {};
  if (isClosed === true) return 'closed';
  const bytes = codec?.encode(message);
  if (bytes !== undefined && bytes.length > channel.supports.maxBytes) return 'too-large';
  try {
    const copy = bytes === undefined ? copyData(message) : codec!.decode(bytes);
    soon(clock, () => deliver(copy));
  } catch {
    // A peer also drops a message that it cannot decode.
  }
  return null;
}

/** How often a node that waits for its own answers checks whether its transport has closed. */
const CLOSE_CHECK_MS = 100;

/** A node's connection to itself. Like one to a peer, it carries no async context, and is lost with the transport. */
export class SelfConnection {
  readonly #channel: Channel;
  readonly #clock: Clock;
  readonly #listener: SelfListener;
  readonly #context = captureAsyncContext();
  #isChecking = false;

  constructor(channel: Channel, clock: Clock, listener: SelfListener) {
    this.#channel = channel;
    this.#clock = clock;
    this.#listener = listener;
  }

  /** @throws whatever the codec throws for a value that it cannot encode */
  send(message: unknown): DropReason | null {
    this.#checkLater();
    return sendToSelf(this.#channel, this.#clock, message, (copy) => {
      const receive = (): void => this.#listener.receive(copy);
      if (this.#context === undefined) receive();
      else this.#context.runInAsyncScope(receive);
    });
  }

  /** A transport tells its listeners only of peers, and a stream may send nothing for long, so the close is polled. */
  #checkLater(): void {
    if (this.#isChecking) return;
    this.#isChecking = true;
    this.#clock.after(CLOSE_CHECK_MS, () => {
      this.#isChecking = false;
      if (this.#channel.localEnd?.()?.isClosed === true) this.#listener.lost();
      else if (this.#listener.isWaiting()) this.#checkLater();
    });
  }
}

interface SelfListener {
  receive(message: unknown): void;
  /** Whether a request to this node is pending. */
  isWaiting(): boolean;
  lost(): void;
}

/** Wraps a channel, so that its listener also gets the messages to `id`, the id of its own node. */
export function withLoopback(channel: Channel, id: NodeId, clock: Clock): Channel {
  let current: ChannelListener | null = null;
  const send = (to: NodeId, message: unknown): DropReason | null =>
    to === id
      ? sendToSelf(channel, clock, message, (copy) => current?.message(id, copy))
      : trySend(channel, to, message);
  return {
    name: channel.name,
    supports: channel.supports,
    maxBytesTo: (to) => (to === id ? channel.supports.maxBytes : channel.maxBytesTo?.(to)),
    send: (to, message) => send(to, message) === null,
    trySend: send,
    listen(listener) {
      const stop = channel.listen(listener);
      current = listener;
      return () => {
        current = null;
        stop();
      };
    },
  };
}
