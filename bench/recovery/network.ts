import { Relay } from '../../test/support/relay.js';

/** A network on the loopback address that can be cut. A cut closes nothing: bytes wait for its end, as they do in TCP. */
export class Network {
  readonly #relays: Relay[] = [];

  /** The address at which a port is reached through this network. */
  async relay(port: number): Promise<string> {
    const relay = await Relay.open(port);
    this.#relays.push(relay);
    return relay.address;
  }

  /** Nobody hears anybody from now on. */
  cut(): void {
    for (const relay of this.#relays) relay.stall();
  }

  /** Ends the cut. */
  heal(): void {
    for (const relay of this.#relays) relay.resume();
  }

  /** Closes all ports and connections. */
  close(): void {
    for (const relay of this.#relays) void relay.close();
  }
}
