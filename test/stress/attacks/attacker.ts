import type { ConnectionOptions } from 'node:tls';
import { messagePackCodec } from '../../../src/entries/codec.ts';
import { systemClock } from '../../../src/entries/core.ts';
import { frame, helloFrame } from '../../transport/stream-bench.ts';
import { Random } from '../fuzz/random.ts';
import { dialTcp, dialTls, dialWebSocket, type AttackSocket } from './attack-socket.ts';
import type { TransportName } from './attacked-transport.ts';

const codec = messagePackCodec();

/** Builds the control frame that names channel 1. */
export function channelName(name: string): Uint8Array {
  return frame(0, Uint8Array.of(1, ...Buffer.from(name)));
}

/** Builds a message frame for channel 1. */
export function message(value: unknown): Uint8Array {
  return frame(1, codec.encode(value));
}

/** The number of node ids that an attack uses with TLS, where its certificate must list each id. */
const CERTIFIED_IDS = 16;

/** The server under test and the credentials for connecting to it. */
export interface AttackTarget {
  readonly address: string;
  readonly transport: TransportName;
  /** For `tls`: a certificate for the attack's ids ({@link idsOf}), from a CA that the server trusts. */
  readonly certified?: ConnectionOptions;
  /** For `tls`: a certificate from an untrusted CA. */
  readonly foreign?: ConnectionOptions;
}

/** The node ids that an attack's certificate must list. */
export function idsOf(attack: string): string[] {
  return ['somebody', ...Array.from({ length: CERTIFIED_IDS }, (_, i) => idOf(attack, i))];
}

function idOf(attack: string, number: number): string {
  return `${attack.replaceAll(' ', '-')}-${number}`;
}

/** The state of one running attack: opens, tracks and counts its connections to the node. */
export class Attacker {
  readonly random: Random;
  /** The number of connections opened so far. */
  count = 0;
  stopped = false;
  readonly entrance: AttackTarget;
  readonly #port: number;
  readonly #name: string;
  readonly #sockets = new Set<AttackSocket>();
  #ids = 0;

  constructor(name: string, entrance: AttackTarget) {
    this.#name = name;
    this.entrance = entrance;
    this.#port = Number(/:(\d+)/.exec(entrance.address)![1]);
    this.random = new Random(1, name.length);
  }

  stop(): void {
    this.stopped = true;
    for (const socket of this.#sockets) socket.destroy();
  }

  /** Opens a raw TCP connection, without a TLS or WebSocket handshake. */
  dialTcp(): Promise<AttackSocket> {
    return this.#track(dialTcp(this.#port));
  }

  /** Opens a TLS connection with the given client certificate, if any. */
  dialTls(options: ConnectionOptions): Promise<AttackSocket> {
    return this.#track(dialTls(this.#port, options));
  }

  /** Opens a connection that is ready for frames, but sends none. */
  dial(): Promise<AttackSocket> {
    const { transport, certified = {} } = this.entrance;
    if (transport === 'tls') return this.dialTls(certified);
    return transport === 'websocket' ? this.#track(dialWebSocket(this.#port)) : this.dialTcp();
  }

  /** Opens a connection and sends a hello frame, with a fresh id by default. */
  async open(id = this.#newId()): Promise<AttackSocket> {
    const connection = await this.dial();
    await connection.write(helloFrame({ id, incarnation: String(this.count), maxFrameBytes: 1 << 20 }));
    return connection;
  }

  #newId(): string {
    const number = this.#ids++;
    return idOf(this.#name, this.entrance.certified === undefined ? number : number % CERTIFIED_IDS);
  }

  async #track(socket: AttackSocket): Promise<AttackSocket> {
    this.#sockets.add(socket);
    void socket.closed.then(() => this.#sockets.delete(socket));
    await socket.connected;
    this.count++;
    return socket;
  }
}

export function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => void systemClock.after(ms, resolve));
}
