import { once } from 'node:events';
import { createServer, type IncomingMessage, type RequestListener } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import { createServer as createTcpServer, type AddressInfo, type Server as TcpServer, type Socket } from 'node:net';
import { onTestFinished } from 'vitest';

/** A test server that can be killed abruptly and restarted on the same port. */
export class SmallServer {
  /** How many connections were accepted. */
  accepted = 0;
  readonly #createServer: () => TcpServer;
  #server: TcpServer | undefined;
  readonly #sockets = new Set<Socket>();
  #port = 0;

  private constructor(make: () => TcpServer) {
    this.#createServer = make;
  }

  static async tcp(connection: (socket: Socket) => void = () => {}): Promise<SmallServer> {
    return await SmallServer.#launch(() => createTcpServer(connection));
  }

  static async http(answer: RequestListener): Promise<SmallServer> {
    return await SmallServer.#launch(() => createServer(answer));
  }

  static async https(identity: { cert: string; key: string }, answer: RequestListener): Promise<SmallServer> {
    return await SmallServer.#launch(() => createSecureServer(identity, answer));
  }

  static async #launch(make: () => TcpServer): Promise<SmallServer> {
    const server = new SmallServer(make);
    await server.start();
    onTestFinished(() => server.die());
    return server;
  }

  /** Registers a handler for HTTP upgrade requests. */
  onUpgrade(listener: (request: IncomingMessage, socket: Socket, head: Buffer) => void): void {
    this.#server!.on('upgrade', listener);
  }

  /** The server's node name, as `host:port`. */
  get node(): string {
    return `127.0.0.1:${this.#port}`;
  }

  async start(): Promise<void> {
    const server = (this.#server = this.#createServer());
    server.on('connection', (socket: Socket) => {
      this.accepted++;
      this.#sockets.add(socket);
      socket.on('error', () => {}); // health checks may disconnect abruptly
      socket.on('close', () => this.#sockets.delete(socket));
    });
    server.listen(this.#port, '127.0.0.1');
    await once(server, 'listening');
    this.#port = (server.address() as AddressInfo).port;
  }

  /** Stops listening, and destroys all connections. */
  async die(): Promise<void> {
    const server = this.#server;
    this.#server = undefined;
    if (server === undefined) return;
    const closed = once(server, 'close');
    server.close();
    for (const socket of this.#sockets) socket.destroy();
    await closed;
  }

  /** Resolves when the other side has closed all connections. */
  async idle(): Promise<void> {
    for (const socket of this.#sockets) {
      socket.resume();
      await new Promise((resolve) => socket.once('close', resolve)); // whether it closes cleanly or with an error
    }
  }
}

/** A port at which nothing listens. */
export async function freePort(): Promise<number> {
  const server = createTcpServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  server.close();
  await once(server, 'close');
  return port;
}

/** Check options with a signal that never aborts. */
export const neverAborted = { signal: new AbortController().signal };
