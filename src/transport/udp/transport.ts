import type { RemoteInfo } from 'node:dgram';
import type { DropReason, Transport } from '../../core/transport.ts';
import { CodecChannel } from '../codec-port.ts';
import { Authenticator } from './authenticator.ts';
import { DatagramNode } from './datagram-node.ts';
import { encodeDatagram, parseDatagram, type Datagram } from './datagram.ts';
import { largestOverhead, type CheckedOptions } from './options.ts';
import type { UdpPeer } from './peers.ts';
import type { BoundSocket } from './socket.ts';

/** A transport over UDP, made by `openUdpTransport`. */
export interface UdpTransport extends Transport {
  /** The `host:port` that this transport listens on, with the actual port. */
  readonly address: string;
}

/** Why a datagram was dropped on arrival. Counted in `status().refused` under this name. */
export type DatagramRefusal =
  /** Its first byte names another version of the format. */
  | 'version'
  /** Its format is wrong, or its body cannot be decoded. */
  | 'malformed'
  /** It is larger than `maxDatagramBytes`. */
  | 'too-large'
  /** It is for another cluster. */
  | 'cluster'
  /** It is for another node. */
  | 'receiver'
  /** It claims to be from this node. */
  | 'own-id'
  /** Its tag is missing or wrong; or it has one, and this node has no secret to check it with. */
  | 'unauthenticated'
  /** Its source port is 0, where nothing can be sent. */
  | 'source'
  /** It is for a channel that this node has not opened. */
  | 'unknown-channel'
  /** It is for a channel that has no listener. */
  | 'no-listener';

/**
 * The UDP transport, which sends each message as one datagram. The base class owns the socket: its `postDatagram` sends
 * a datagram, and its `accept` delivers a received message to its channel.
 */
export class UdpNode extends DatagramNode<CodecChannel> implements UdpTransport {
  readonly #options: CheckedOptions;
  readonly #authenticator: Authenticator | null;

  constructor(options: CheckedOptions, bound: BoundSocket) {
    super(options, bound);
    this.#options = options;
    this.#authenticator = options.secrets === null ? null : new Authenticator(options.secrets);
  }

  protected createChannel(name: string): CodecChannel {
    const { id, cluster, secrets, maxDatagramBytes } = this.#options;
    const maxBytes = maxDatagramBytes - largestOverhead(cluster, id, name, secrets !== null);
    return new CodecChannel(name, { ordered: false, maxBytes }, this, this.#options);
  }

  protected send(channel: CodecChannel, peer: UdpPeer, message: unknown): DropReason | null {
    const endpoint = peer.endpoint();
    if (endpoint === null) return 'unreachable';
    const body = channel.encode(message);
    if (body.length > channel.supports.maxBytes) return 'too-large';
    const { id, cluster } = this.#options;
    const tagged = this.#authenticator !== null;
    const bytes = encodeDatagram({ cluster, from: id, to: peer.id, channel: channel.name, tagged }, body);
    this.#authenticator?.sign(bytes);
    return this.postDatagram(peer, endpoint, bytes);
  }

  protected receive(bytes: Buffer, from: RemoteInfo): void {
    const datagram = parseDatagram(bytes);
    const refusal = typeof datagram === 'string' ? datagram : this.#findRefusal(bytes, datagram, from);
    if (refusal === null) this.accept(datagram as Datagram, from);
    else this.refused.add(refusal);
  }

  /**
   * Returns why a datagram must be dropped, or `null`. The HMAC is checked last, so that a flood of invalid datagrams
   * costs little CPU.
   */
  #findRefusal(bytes: Buffer, datagram: Datagram, { port }: RemoteInfo): DatagramRefusal | null {
    const { id, cluster, maxDatagramBytes } = this.#options;
    if (bytes.length > maxDatagramBytes) return 'too-large';
    if (datagram.cluster !== cluster) return 'cluster';
    if (datagram.to !== id) return 'receiver';
    if (datagram.from === id) return 'own-id';
    if (port === 0) return 'source';
    if (datagram.tagged !== (this.#authenticator !== null)) return 'unauthenticated';
    return this.#authenticator?.verify(bytes) === false ? 'unauthenticated' : null;
  }
}
