import type { DropReason, NodeId, Transport } from '../../../src/entries/core.ts';

/** Forwards the intercepted message. Returns the drop reason, or `null` if it was sent. */
type Send = () => DropReason | null;

/** Passes each message sent on a channel to `handle`, which forwards it or returns a drop reason. */
export function intercept(
  transport: Transport,
  name: string,
  handle: (to: NodeId, message: unknown, send: Send) => DropReason | null,
): void {
  const channel = transport.channel(name);
  const trySend = channel.trySend!.bind(channel);
  channel.trySend = (to, message) => handle(to, message, () => trySend(to, message));
}
