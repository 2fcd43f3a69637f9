import { connect } from 'node:net';
import type { Socket } from 'node:net';
import { connect as connectSecurely, type ConnectionOptions } from 'node:tls';
import { messagePackCodec } from '../../src/entries/codec.ts';
import type { Transport } from '../../src/entries/core.ts';
import {
  openTcpTransport,
  type HostPort,
  type StreamTransport,
  type StreamTransportOptions,
} from '../../src/entries/transport/tcp.ts';
import { spinUntil } from '../support/until.ts';
import type { Authority } from './certificates.ts';

/** Options common to all byte stream transports. */
export interface StreamOptions extends StreamTransportOptions {
  readonly listen: HostPort | null;
}

/** A raw connection to a transport, on which the test writes the protocol by hand. */
export interface RawConnection {
  readonly received: Buffer[];
  /** Resolves when the connection has closed. */
  readonly closed: Promise<void>;
  write(bytes: Uint8Array): void;
  /** Writes the bytes, then closes gracefully. */
  end(bytes: Uint8Array): void;
  /** Destroys the connection abruptly. */
  reset(): void;
  /** Stops reading. */
  pause(): void;
}

/** Adapts one byte stream transport, such as TCP or WebSocket, to the shared tests. */
export interface StreamKind {
  open(options: StreamOptions): Promise<StreamTransport>;
  /** Converts `host:port` to this transport's address format. */
  address(hostPort: string): string;
  /** @param id - the dialer's id, for transports that require a client certificate */
  dial(address: string, id: string): Promise<RawConnection>;
}

export const LOOPBACK: HostPort = { host: '127.0.0.1', port: 0 };

export const tcp: StreamKind = {
  open: (options) => openTcpTransport(options),
  address: (hostPort) => hostPort,
  dial: (address) => {
    const [host, port] = address.split(':');
    const socket = connect({ host: host!, port: Number(port) });
    return wrapRawSocket(socket, 'connect');
  },
};

/** TCP with mutual TLS, using node certificates issued by `authority`. */
export function tls(authority: Authority): StreamKind {
  return {
    open: async (options) => openTcpTransport({ ...options, tls: await authority.identity(options.id) }),
    address: (hostPort) => hostPort,
    dial: async (address, id) => dialSecurely(address, await authority.identity(id)),
  };
}

/** Opens a raw TLS connection that presents the given certificate, if any, and does not verify the server. */
export function dialSecurely(address: string, options: ConnectionOptions): Promise<RawConnection> {
  const [host, port] = address.split(':');
  const unchecked = { rejectUnauthorized: false, checkServerIdentity: () => undefined };
  const socket = connectSecurely({ host: host!, port: Number(port), ...unchecked, ...options });
  return wrapRawSocket(socket, 'secureConnect');
}

/** Waits for a plain or TLS socket to connect, and wraps it as a `RawConnection`. */
export async function wrapRawSocket(socket: Socket, connected: 'connect' | 'secureConnect'): Promise<RawConnection> {
  const received: Buffer[] = [];
  socket.on('data', (chunk: Buffer) => received.push(chunk));
  socket.on('error', () => {});
  const closed = new Promise<void>((resolve) => socket.once('close', () => resolve()));
  await Promise.race([closed, new Promise((resolve) => socket.once(connected, resolve))]);
  return {
    received,
    closed,
    write: (bytes) => void socket.write(bytes),
    end: (bytes) => void socket.end(bytes),
    reset: () => void socket.destroy(),
    pause: () => void socket.pause(),
  };
}

/** Opens nodes and raw connections for a test, and closes them on `reset`. */
export class StreamBench {
  readonly kind: StreamKind;
  readonly open: StreamTransport[] = [];
  readonly #rawConnections: RawConnection[] = [];

  constructor(kind: StreamKind) {
    this.kind = kind;
  }

  async node(id: string, options: Partial<StreamOptions> = {}): Promise<StreamTransport> {
    const transport = await this.kind.open({ id, cluster: 'test', listen: LOOPBACK, reconnectMinMs: 5, ...options });
    this.open.push(transport);
    return transport;
  }

  /** Opens a dial-only node that knows the addresses of `nodes`. */
  client(id: string, nodes: readonly Transport[], options: Partial<StreamOptions> = {}): Promise<StreamTransport> {
    const addresses = Object.fromEntries(nodes.map((node) => [node.id, node.status().address!]));
    return this.node(id, { listen: null, addresses, ...options });
  }

  async dial(transport: Transport, id = 'x'): Promise<RawConnection> {
    const connection = await this.kind.dial(transport.status().address!, id);
    this.#rawConnections.push(connection);
    return connection;
  }

  readonly reset = async (): Promise<void> => {
    for (const connection of this.#rawConnections.splice(0)) connection.reset();
    await Promise.all(this.open.splice(0).map((transport) => transport.close()));
  };
}

const codec = messagePackCodec();

/** A frame: its length, its first byte, its body. */
export function frame(first: number, body: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(5 + body.length);
  new DataView(bytes.buffer).setUint32(0, 1 + body.length);
  bytes[4] = first;
  bytes.set(body, 5);
  return bytes;
}

/** A frame of the handshake. */
function controlFrame(fields: Record<string, unknown>): Uint8Array {
  return frame(0, codec.encode(fields));
}

/** Builds the hello frame from node `x` to node `a`, with optional field overrides. */
export function helloFrame(fields: Record<string, unknown> = {}): Uint8Array {
  const hello = { type: 'hello', version: 1, cluster: 'test', id: 'x', incarnation: '1', to: 'a', maxFrameBytes: 1024 };
  return controlFrame({ ...hello, features: [], ...fields });
}

/** Splits the received bytes into complete frames. */
export function framesIn(received: readonly Buffer[]): Uint8Array[] {
  const bytes = Buffer.concat(received);
  const frames: Uint8Array[] = [];
  for (let at = 0; at + 4 <= bytes.length && at + 4 + bytes.readUInt32BE(at) <= bytes.length;) {
    const end = at + 4 + bytes.readUInt32BE(at);
    frames.push(new Uint8Array(bytes.subarray(at + 4, end)));
    at = end;
  }
  return frames;
}

/** Decodes the handshake frames in the received bytes. */
export function controlFramesIn(received: readonly Buffer[]): Record<string, unknown>[] {
  const controls = framesIn(received).filter((bytes) => bytes[0] === 0);
  return controls.map((bytes) => codec.decode(bytes.subarray(1)) as Record<string, unknown>);
}

/** Resolves once the transport has counted `count` refusals for `reason`. */
export function untilRefused(transport: Transport, reason: string, count = 1): Promise<void> {
  const show = (): string => `${count} times ${reason} in ${JSON.stringify(transport.status())}`;
  return spinUntil(() => (transport.status().refused[reason] ?? 0) >= count, show);
}
