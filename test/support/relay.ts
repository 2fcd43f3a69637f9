import { connect, createServer } from 'node:net';
import type { AddressInfo, Server, Socket } from 'node:net';
import { systemClock } from '../../src/entries/core.ts';

type Direction = 'up' | 'down';

export interface RelayOptions {
  /** Keeps the forwarded bytes in {@link Relay.passed}. */
  readonly record?: boolean;
  /** Creates a predicate for each connection. It sees the chunks of both directions, and returns false to drop one. */
  readonly filter?: () => (chunk: Buffer) => boolean;
}

/**
 * A fault-injecting TCP proxy on loopback. It can delay, re-chunk or drop the bytes between its clients and a target,
 * but never reorders them.
 */
export class Relay implements AsyncDisposable {
  /** The port to connect to, instead of the target's. */
  readonly port: number;
  /** The relay's `host:port`. */
  readonly address: string;
  /** The forwarded bytes, by direction: `up` is towards the target. Empty without `record`. */
  readonly passed: Record<Direction, Buffer[]> = { up: [], down: [] };
  /** How many connections were made. */
  connections = 0;
  /** Returns the delay for each chunk, in milliseconds. */
  delayMs: () => number = () => 0;
  /** Returns the maximum size of each forwarded chunk. */
  pieceBytes: () => number = () => Infinity;
  /** Drops a connection after this many more bytes to the target, even in the middle of a chunk. */
  cutAfterBytes = Infinity;
  readonly #server: Server;
  readonly #target: { readonly host: string; readonly port: number };
  readonly #options: RelayOptions;
  readonly #sockets = new Set<Socket>();
  readonly #frozen = new WeakSet<Socket>();
  #resumed: Promise<void> | null = null;
  #release: () => void = () => {};

  private constructor(server: Server, target: string, options: RelayOptions) {
    this.#server = server;
    const [host, port] = target.split(':');
    this.#target = { host: host!, port: Number(port) };
    this.#options = options;
    this.port = (server.address() as AddressInfo).port;
    this.address = `127.0.0.1:${this.port}`;
    server.on('connection', (socket) => this.#accept(socket));
  }

  /** @param target - `host:port`, or a port on 127.0.0.1 */
  static async open(target: string | number, options: RelayOptions = {}): Promise<Relay> {
    const server = createServer();
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    return new Relay(server, typeof target === 'number' ? `127.0.0.1:${target}` : target, options);
  }

  /** How many sockets are open: two for each connection. */
  get sockets(): number {
    return this.#sockets.size;
  }

  /** Breaks all connections. */
  cut(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  /** Pauses forwarding until {@link Relay.resume}. Connections stay open. */
  stall(): void {
    this.#resumed ??= new Promise((resolve) => (this.#release = resolve));
  }

  resume(): void {
    this.#resumed = null;
    this.#release();
  }

  /** Permanently stops forwarding on the open connections, without closing them. New connections work. */
  freeze(): void {
    for (const socket of this.#sockets) this.#frozen.add(socket);
  }

  async close(): Promise<void> {
    this.resume();
    this.cut();
    await new Promise((resolve) => this.#server.close(resolve));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #accept(socket: Socket): void {
    this.connections++;
    const other = connect(this.#target);
    const accepts = this.#options.filter?.() ?? (() => true);
    this.#pipe('up', socket, other, accepts);
    this.#pipe('down', other, socket, accepts);
  }

  #pipe(direction: Direction, from: Socket, to: Socket, accepts: (chunk: Buffer) => boolean): void {
    this.#sockets.add(from);
    from.setNoDelay(true);
    from.on('error', () => {});
    let last = Promise.resolve();
    from.on('data', (chunk: Buffer) => {
      if (!accepts(chunk)) return;
      from.pause(); // so that a stalled relay exerts backpressure, as a network does
      if (this.#frozen.has(from)) return;
      last = last.then(() => this.#forward(direction, chunk, to)).then(() => void from.resume());
    });
    const afterData = async (close: () => void): Promise<void> => {
      await last;
      await this.#resumed;
      if (!this.#frozen.has(from)) close();
    };
    from.on('end', () => void afterData(() => to.end()));
    from.on('close', () => {
      this.#sockets.delete(from);
      void afterData(() => to.destroy());
    });
  }

  async #forward(direction: Direction, chunk: Buffer, to: Socket): Promise<void> {
    for (let at = 0; at < chunk.length && !to.destroyed;) {
      const ms = this.delayMs();
      if (ms > 0) await new Promise<void>((resolve) => void systemClock.after(ms, resolve));
      if (this.#resumed !== null) await this.#resumed;
      const left = direction === 'up' ? this.cutAfterBytes : Infinity;
      const slice = chunk.subarray(at, at + Math.min(this.pieceBytes(), left));
      at += slice.length;
      if (this.#options.record) this.passed[direction].push(slice);
      await new Promise<void>((resolve) => to.write(slice, () => resolve()));
      if (direction === 'up') this.cutAfterBytes -= slice.length;
      if (this.cutAfterBytes > 0) continue;
      this.cutAfterBytes = Infinity;
      to.destroy();
      return;
    }
  }
}
