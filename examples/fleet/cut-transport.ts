import type { Channel, ChannelOptions, NodeId, Transport } from 'quorate/core';

/** Wraps a transport to simulate a network partition: drops all messages to and from selected peers. */
export class CutTransport implements Transport {
  readonly id: NodeId;
  /** The unreachable peers. */
  cutOff: ReadonlySet<NodeId> = new Set();
  readonly #inner: Transport;

  constructor(inner: Transport) {
    this.id = inner.id;
    this.#inner = inner;
  }

  channel(name: string, options?: ChannelOptions): Channel {
    const { supports, ...inner } = bound(this.#inner.channel(name, options));
    return {
      name,
      supports,
      send: (to, message) => !this.cutOff.has(to) && inner.send(to, message),
      listen: (listener) =>
        inner.listen({ message: (from, message) => void (this.cutOff.has(from) || listener.message(from, message)) }),
    };
  }

  setAddress(id: NodeId, address: string | null): void {
    this.#inner.setAddress(id, address);
  }

  status(): ReturnType<Transport['status']> {
    return this.#inner.status();
  }

  close(): Promise<void> {
    return this.#inner.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

function bound(channel: Channel): Pick<Channel, 'supports' | 'send' | 'listen'> {
  return {
    supports: channel.supports,
    send: (to, message) => channel.send(to, message),
    listen: (listener) => channel.listen(listener),
  };
}
