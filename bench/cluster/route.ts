import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';

/** Given the loopback address that a member listens on, returns the address at which the other members reach it. */
export type Route = (address: string) => Promise<string>;

export const direct: Route = async (address) => address;

/**
 * Routes through relays in this process, which last until it exits. Any number of chunks can be in flight, as on a long
 * link. The tests' `Relay` delays one chunk at a time, which would limit the bandwidth and up to double the delay.
 */
export function delayed(roundTripMs: number): Route {
  function forward(from: Socket, to: Socket): void {
    // Timers of equal duration fire in the order in which they were set.
    const later = (action: () => unknown): void => void setTimeout(action, roundTripMs / 2);
    from.setNoDelay(true);
    from.on('data', (chunk: Buffer) => later(() => to.write(chunk)));
    from.on('close', () => later(() => to.end()));
    from.on('error', () => {}); // `close` follows
  }
  return async (address) => {
    const relay = createServer((caller) => {
      const member = connect(Number(address.split(':')[1]), '127.0.0.1');
      forward(caller, member);
      forward(member, caller);
    });
    await once(relay.listen(0, '127.0.0.1').unref(), 'listening');
    return `127.0.0.1:${(relay.address() as AddressInfo).port}`;
  };
}
