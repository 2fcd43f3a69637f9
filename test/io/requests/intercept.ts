import type { DropReason, NodeId, Transport } from '../../../src/entries/core.js';

/** Sends a message on; returns why it was dropped. */
type Send = () => DropReason | null;

/** Hands all that a node sends on a channel to a test, which sends it on, or says why it is dropped. */
export function intercept(
  transport: Transport,
  name: string,
  handle: (to: NodeId, message: unknown, send: Send) => DropReason | null,
): void {
  const channel = transport.channel(name);
  const trySend = channel.trySend!.bind(channel);
  channel.trySend = (to, message) => handle(to, message, () => trySend(to, message));
}
