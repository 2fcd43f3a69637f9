import { connect, type Socket } from 'node:net';
import { connect as connectSecurely, type ConnectionOptions } from 'node:tls';
import { WebSocket } from 'ws';
import { sendInParts } from '../../../src/transport/websocket/message.ts';

/** A connection used by an attack. Its methods never throw: writes after it closes are dropped. */
export interface AttackSocket {
  /** Resolves when the socket has connected or closed. */
  readonly connected: Promise<void>;
  readonly closed: Promise<void>;
  readonly over: boolean;
  /** Writes bytes, and waits if there is backpressure. */
  write(bytes: Uint8Array): Promise<void>;
  stopReading(): void;
  destroy(): void;
}

/** Opens a raw TCP socket. */
export function dialTcp(port: number): AttackSocket {
  return new PlainSocket(connect(port, '127.0.0.1'), 'connect');
}

/** Opens a TLS socket with the given client certificate, if any. The server's certificate is not verified. */
export function dialTls(port: number, options: ConnectionOptions): AttackSocket {
  const unchecked = { rejectUnauthorized: false, checkServerIdentity: () => undefined };
  return new PlainSocket(connectSecurely({ port, host: '127.0.0.1', ...unchecked, ...options }), 'secureConnect');
}

export function dialWebSocket(port: number): AttackSocket {
  return new UpgradedSocket(new WebSocket(`ws://127.0.0.1:${port}/`, { perMessageDeflate: false }));
}

class PlainSocket implements AttackSocket {
  readonly connected: Promise<void>;
  readonly closed: Promise<void>;
  over = false;
  readonly #socket: Socket;

  constructor(socket: Socket, connected: 'connect' | 'secureConnect') {
    this.#socket = socket;
    socket.on('error', () => {});
    socket.resume();
    this.closed = new Promise((resolve) => {
      socket.once('close', () => {
        this.over = true;
        resolve();
      });
    });
    this.connected = Promise.race([this.closed, new Promise<void>((resolve) => socket.once(connected, resolve))]);
  }

  async write(bytes: Uint8Array): Promise<void> {
    if (this.over || this.#socket.write(bytes)) return;
    await Promise.race([this.closed, new Promise<void>((resolve) => this.#socket.once('drain', resolve))]);
  }

  stopReading(): void {
    this.#socket.pause();
  }

  destroy(): void {
    this.#socket.destroy();
  }
}

class UpgradedSocket implements AttackSocket {
  readonly connected: Promise<void>;
  readonly closed: Promise<void>;
  over = false;
  readonly #socket: WebSocket;

  constructor(socket: WebSocket) {
    this.#socket = socket;
    socket.on('error', () => {});
    this.closed = new Promise((resolve) => {
      socket.once('close', () => {
        this.over = true;
        resolve();
      });
    });
    this.connected = Promise.race([this.closed, new Promise<void>((resolve) => socket.once('open', resolve))]);
  }

  async write(bytes: Uint8Array): Promise<void> {
    const socket = this.#socket;
    if (socket.readyState !== WebSocket.OPEN || bytes.length === 0) return;
    const sent = new Promise<void>((resolve) =>
      sendInParts(bytes, (part, last) => (last ? socket.send(part, () => resolve()) : socket.send(part))),
    );
    await Promise.race([this.closed, sent]);
  }

  stopReading(): void {
    this.#socket.pause();
  }

  destroy(): void {
    this.#socket.terminate();
  }
}
