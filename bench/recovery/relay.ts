import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';

/** A network on the loopback address that can be cut. A cut closes nothing: bytes wait for its end, as they do in TCP. */
export class Network {
  readonly #servers: Server[] = [];
  readonly #sockets = new Set<Socket>();
  #held: (() => void)[] | null = null;

  /** The address at which a port is reached through this network. */
  async relay(port: number): Promise<string> {
    const server = createServer({ noDelay: true }, (near) => {
      const far = connect({ port, host: '127.0.0.1', noDelay: true });
      this.#forward(near, far);
      this.#forward(far, near);
    });
    this.#servers.push(server);
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return `127.0.0.1:${(server.address() as AddressInfo).port}`;
  }

  /** Nobody hears anybody from now on. */
  cut(): void {
    this.#held ??= [];
  }

  /** Ends the cut. */
  heal(): void {
    const held = this.#held ?? [];
    this.#held = null;
    for (const deliver of held) deliver();
  }

  /** Closes all ports and connections. */
  close(): void {
    for (const server of this.#servers) server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  #forward(from: Socket, to: Socket): void {
    this.#sockets.add(from);
    from.on('data', (bytes) => this.#pass(() => to.write(bytes)));
    from.on('error', () => {}); // `close` follows
    from.on('close', () => {
      this.#sockets.delete(from);
      this.#pass(() => to.end());
    });
  }

  #pass(deliver: () => void): void {
    if (this.#held === null) deliver();
    else this.#held.push(deliver);
  }
}
