/** Delivers a node's messages to itself, which transports do not. */
import type { Clock } from '../../base/core/clock.js';
import { copyData } from '../../base/core/copy-data.js';
import type { NodeId } from '../../base/core/node-id.js';
import { trySend, type Channel, type ChannelListener, type DropReason } from '../../base/core/transport.js';
import { soon } from '../../base/waiting/timers.js';

/**
 * Sends a message to the channel's own node, under the codec and the size limit of the channel. Messages arrive in
 * order, and on Node.js in a later turn of the event loop, so that a busy caller cannot keep timers and sockets waiting.
 *
 * @throws whatever the codec throws for a value that it cannot encode
 */
export function sendToSelf(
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
