import { trySend, type Channel, type Transport } from '../../../src/core/transport.ts';
import type { NodeId } from '../../../src/entries/core.ts';
import { MemoryNetwork, type MemoryTransportOptions } from '../../../src/entries/transport/memory.ts';

/** A network on which a node can freeze: its messages are dropped in both directions, but its connections stay open. */
export class SilentNetwork extends MemoryNetwork {
  readonly silent = new Set<NodeId>();
  /** How many messages each node has sent. */
  readonly sent = new Map<NodeId, number>();

  override transport(id: NodeId, options?: MemoryTransportOptions): Transport {
    const transport = super.transport(id, options);
    const lossy = (channel: Channel): Channel => {
      const send: NonNullable<Channel['trySend']> = (to, message) => {
        this.sent.set(id, (this.sent.get(id) ?? 0) + 1);
        return this.silent.has(id) || this.silent.has(to) ? null : trySend(channel, to, message);
      };
      return {
        name: channel.name,
        supports: channel.supports,
        send: (to, message) => send(to, message) === null,
        trySend: send,
        listen: (listener) => channel.listen(listener),
      };
    };
    return {
      id,
      channel: (name, given) => lossy(transport.channel(name, given)),
      setAddress: (peer, address) => transport.setAddress(peer, address),
      status: () => transport.status(),
      close: () => transport.close(),
      [Symbol.asyncDispose]: () => transport.close(),
    };
  }
}
