import { Relay } from '../../test/support/relay.ts';

/**
 * A loopback network that can be partitioned. Connections stay open, and data waits until the partition heals, as in
 * TCP.
 */
export class Network {
  readonly #relays: Relay[] = [];

  /** The address at which a port is reached through this network. */
  async relay(port: number): Promise<string> {
    const relay = await Relay.open(port);
    this.#relays.push(relay);
    return relay.address;
  }

  /** Stalls all traffic. */
  cut(): void {
    for (const relay of this.#relays) relay.stall();
  }

  /** Resumes all traffic. */
  heal(): void {
    for (const relay of this.#relays) relay.resume();
  }

  /** Closes all ports and connections. */
  close(): void {
    for (const relay of this.#relays) void relay.close();
  }
}
