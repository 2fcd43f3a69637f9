/**
 * The TCP side of the gossip transport. It carries messages that are too large for a datagram, or whose channel
 * requires a connection.
 */
import { connect, type Server, type Socket } from 'node:net';
import type { NodeId } from '../../core/node-id.ts';
import { reportDrain, type DropReason } from '../../core/transport.ts';
import type { Counters } from '../counters.ts';
import { LENGTH_BYTES } from '../stream/frame.ts';
import type { UdpPeer } from '../udp/peers.ts';
import type { Endpoint } from '../udp/target.ts';
import type { CheckedGossipOptions } from './options.ts';
import { PacketSocket } from './packet-socket.ts';
import type { Packet } from './packet.ts';

/**
 * The size limit of a greeting (the first packet on a connection, which names the sender). It bounds the memory that an
 * unidentified peer can occupy.
 */
const MAX_GREETING_BYTES = 1024;

/** How long `close` tries to send what is queued, in milliseconds. */
const CLOSE_GRACE_MS = 200;

type GossipConnectionLimits = CheckedGossipOptions & { readonly maxFrameBytes: number };

/** The transport callbacks that {@link GossipConnections} needs. */
export interface GossipConnectionsOwner {
  /** Returns the encoded greeting that starts a connection. */
  encodeGreeting(to: NodeId): Buffer;
  /** Decodes and authenticates a packet. If it is rejected, counts the reason and returns `null`. */
  decodePacket(bytes: Buffer): Packet | null;
  /** Called with each incoming message. */
  deliver(packet: Packet): void;
}

/** A connection that this node dialled. */
interface DialedConnection {
  readonly socket: PacketSocket;
  readonly to: Endpoint;
}

/**
 * Connections that open on demand and close when idle. Each side dials its own connection if it knows the peer's
 * address, so a caller that only claims to be the peer does not get the peer's messages.
 */
export class GossipConnections {
  readonly #server: Server;
  readonly #limits: GossipConnectionLimits;
  readonly #refused: Counters;
  readonly #owner: GossipConnectionsOwner;
  readonly #sockets = new Set<PacketSocket>();
  readonly #outgoingConnections = new Map<NodeId, DialedConnection>();
  /** The newest incoming connection of each peer, by the id that it claims. */
  readonly #incomingConnections = new Map<NodeId, PacketSocket>();
  /** Connections whose greeting has not arrived, the oldest first. */
  readonly #unidentified = new Set<PacketSocket>();
  #acceptedCount = 0;

  /** @param server - a server that is already listening, created with `allowHalfOpen` */
  constructor(server: Server, limits: GossipConnectionLimits, refused: Counters, owner: GossipConnectionsOwner) {
    this.#server = server;
    this.#limits = limits;
    this.#refused = refused;
    this.#owner = owner;
    server.on('connection', (socket: Socket) => this.#accept(socket));
    server.on('error', () => refused.add('accept-failed')); // the server keeps listening
  }

  /** Sends bytes to a peer over an existing or a new connection, and updates the peer's counters. */
  send(peer: UdpPeer, bytes: Buffer): DropReason | null {
    const socket = this.#socketFor(peer);
    if (typeof socket === 'string') return socket;
    if (socket.queuedBytes + bytes.length > 2 * this.#limits.maxFrameBytes) return 'queue-full';
    const length = bytes.length + LENGTH_BYTES;
    peer.sent++;
    peer.sentBytes += bytes.length;
    peer.queuedBytes += length;
    socket.send(bytes, (error) => {
      peer.queuedBytes -= length;
      reportDrain(peer, error || socket.isDestroyed ? null : length);
      if (!error) return;
      peer.sent--; // the connection broke before the write
      peer.dropped++;
    });
    return null;
  }

  /** Closes all connections after trying to send what is queued. Resolves when the port is free. */
  async close(): Promise<void> {
    const unbound = new Promise((resolve) => this.#server.close(resolve));
    await Promise.all(Array.from(this.#sockets, (socket) => socket.close(CLOSE_GRACE_MS)));
    await unbound;
  }

  #socketFor(peer: UdpPeer): PacketSocket | DropReason {
    const { id, target } = peer;
    const accepted = target === null ? this.#incomingConnections.get(id) : undefined;
    if (accepted !== undefined) return accepted;
    const to = peer.endpoint();
    if (to === null) return 'unreachable';
    const dialed = this.#outgoingConnections.get(id);
    if (dialed?.to.address === to.address && dialed.to.port === to.port) return dialed.socket;
    dialed?.socket.end(); // the peer has moved
    return this.#dial(id, to);
  }

  #dial(id: NodeId, to: Endpoint): PacketSocket | DropReason {
    if (this.#outgoingConnections.size >= this.#limits.maxConnections && !this.#closeIdleConnection())
      return 'queue-full';
    const { maxFrameBytes, handshakeTimeoutMs, idleTimeoutMs } = this.#limits;
    const connection = connect({ host: to.address, port: to.port, allowHalfOpen: true, noDelay: true });
    const socket = this.#add(connection, maxFrameBytes);
    socket.peer = id;
    socket.setIdleTimeout(handshakeTimeoutMs);
    connection.once('connect', () => socket.setIdleTimeout(idleTimeoutMs));
    this.#outgoingConnections.set(id, { socket, to });
    socket.send(this.#owner.encodeGreeting(id), () => {});
    return socket;
  }

  /** Closes one dialed connection with an empty send queue, to free a slot. Returns whether there was one. */
  #closeIdleConnection(): boolean {
    for (const { socket } of this.#outgoingConnections.values()) {
      if (socket.queuedBytes > 0) continue;
      socket.end();
      return true;
    }
    return false;
  }

  #accept(connection: Socket): void {
    if (this.#acceptedCount >= this.#limits.maxConnections) {
      this.#refused.add('too-many-connections');
      const [oldest] = this.#unidentified;
      if (oldest === undefined) {
        connection.destroy();
        return;
      }
      this.#unidentified.delete(oldest);
      oldest.destroy();
    }
    this.#acceptedCount++;
    connection.once('close', () => this.#acceptedCount--);
    connection.setNoDelay(true);
    const socket = this.#add(connection, MAX_GREETING_BYTES);
    this.#unidentified.add(socket);
    socket.setIdleTimeout(this.#limits.handshakeTimeoutMs);
  }

  #add(connection: Socket, maxFrameBytes: number): PacketSocket {
    const socket = new PacketSocket(connection, maxFrameBytes, {
      frame: (from, bytes) => this.#receive(from, bytes),
      badLength: (from) => this.#refuse(from, 'bad-frame-length'),
      ended: (ended) => this.#unregister(ended),
    });
    this.#sockets.add(socket);
    connection.once('close', () => {
      this.#sockets.delete(socket);
      this.#unidentified.delete(socket);
    });
    return socket;
  }

  #receive(socket: PacketSocket, bytes: Buffer): void {
    const packet = this.#owner.decodePacket(bytes);
    if (packet === null) socket.destroy();
    else if (socket.peer === null) this.#onGreeting(socket, packet);
    else if (packet.kind !== 'message' || packet.from !== socket.peer) this.#refuse(socket, 'malformed');
    else this.#owner.deliver(packet);
  }

  #onGreeting(socket: PacketSocket, { kind, from }: Packet): void {
    if (kind !== 'greeting') return this.#refuse(socket, 'malformed');
    this.#unidentified.delete(socket);
    socket.peer = from;
    socket.maxFrameBytes = this.#limits.maxFrameBytes;
    socket.setIdleTimeout(2 * this.#limits.idleTimeoutMs); // twice as long, so that the dialing side times out first
    if (socket.canSend) this.#incomingConnections.set(from, socket);
  }

  #refuse(socket: PacketSocket, reason: string): void {
    this.#refused.add(reason);
    socket.destroy();
  }

  /** Stops routing packets to a socket that can no longer send. */
  #unregister(socket: PacketSocket): void {
    const { peer } = socket;
    if (peer === null) return;
    if (this.#outgoingConnections.get(peer)?.socket === socket) this.#outgoingConnections.delete(peer);
    if (this.#incomingConnections.get(peer) === socket) this.#incomingConnections.delete(peer);
  }
}
