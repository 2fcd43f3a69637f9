import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';

/** A way to a server on this machine that tests can cut. */
export interface Cable extends AsyncDisposable {
  /** Connect to this port in place of that of the server. */
  readonly port: number;
  /** Ends all connections; new ones are let through. */
  cut(): void;
  /** Lets nothing through, in either direction, until it is called with false. Neither end notices. */
  silence(isSilent: boolean): void;
  /** The same for the connections that are there: new ones work. */
  freeze(): void;
  /** Ends all connections, and takes no others. */
  close(): Promise<void>;
}

/**
 * Lays a cable to a port of this machine.
 *
 * @param filter - makes for each connection what sees its data, of both directions, and says whether that gets through
 */
export async function layCable(
  port: number,
  filter: () => (data: Buffer) => boolean = () => () => true,
): Promise<Cable> {
  const sockets = new Set<Socket>();
  let isSilent = false;
  const add = (socket: Socket): void => {
    sockets.add(socket);
    socket.on('error', () => {}).on('close', () => sockets.delete(socket));
    if (isSilent) socket.pause();
  };
  const server = createServer((socket) => {
    const target = connect(port, '127.0.0.1');
    const passes = filter();
    for (const [from, to] of [[socket, target] as const, [target, socket] as const]) {
      from.on('data', (data) => void (passes(data) && to.write(data))).on('close', () => to.destroy());
      add(from);
    }
  });
  const cut = (): void => {
    for (const socket of sockets) socket.destroy();
  };
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const close = async (): Promise<void> => {
    cut();
    await new Promise((resolve) => server.close(resolve));
  };
  return {
    port: (server.address() as AddressInfo).port,
    cut,
    silence(value) {
      isSilent = value;
      for (const socket of sockets) void (value ? socket.pause() : socket.resume());
    },
    freeze() {
      for (const socket of sockets) socket.pause();
    },
    close,
    [Symbol.asyncDispose]: close,
  };
}
