import { parseAddress, type HostPort } from '../../core/address.ts';
import type { Codec } from '../../core/codec.ts';
import type { QuorateError } from '../../core/errors.ts';
import { checkNodeId, MAX_NODE_ID_LENGTH, type NodeId } from '../../core/node-id.ts';
import { checkNumber, checkOptionKeys } from '../../core/options.ts';
import type { LogOptions, ReportOptions } from '../../core/report.ts';
import { checkClusterName } from '../cluster-name.ts';
import type { Codecs } from '../codec-port.ts';
import { checkAddresses, resolveCodecs, checkReports, type Reports } from '../options.ts';
import { MAX_CHANNEL_NAME_LENGTH } from '../port.ts';
import { checkSecrets, refuseUnsetSecret, type Secret } from '../secrets.ts';
import { checkListen } from '../tcp/address.ts';
import { overhead } from './datagram.ts';

/** Options of `openUdpTransport`. */
export interface UdpTransportOptions extends ReportOptions {
  /** The id of this node. */
  readonly id: NodeId;
  /** The name of the cluster, 1 to 255 bytes as UTF-8. Nodes of different clusters ignore each other. */
  readonly cluster: string;
  /**
   * Where to receive: `host` is the interface, which should be an address that others can send to, and port 0 takes a
   * free port. The socket reaches peers of the same version of IP; only `::` reaches both. Whether `localhost` means
   * IPv4 or IPv6 depends on the machine.
   */
  readonly listen: HostPort;
  /**
   * The addresses of peers, as `host:port`, with IPv6 hosts in brackets. An entry for this node is ignored. Host names
   * are resolved; see `resolveEveryMs`.
   */
  readonly addresses?: Readonly<Record<NodeId, string>>;
  /**
   * A secret shared by all nodes of the cluster: at least 16 bytes (a string counts as UTF-8); 32 random bytes are
   * best. Each datagram then carries a 16-byte HMAC-SHA256 tag, which costs a few microseconds. Datagrams without a
   * valid tag are refused. You can pass a list of up to four secrets: the node signs with the first and accepts all, so
   * you can rotate the secret node by node. A leading byte-order mark and a trailing line break are ignored.
   *
   * Datagrams are not encrypted: use `openGossipTransport` for that. `undefined`, as from an unset environment
   * variable, is refused beyond loopback; `null` means that the network is trusted.
   *
   * @defaultValue none: anyone who can reach the port can claim to be any node
   */
  readonly secret?: Secret | readonly Secret[] | null | undefined;
  /** Turns messages into bytes. Both sides must use the same codec. @defaultValue `messagePackCodec()` */
  readonly codec?: Codec;
  /**
   * Codecs for individual channels, by channel name. Use them for channels on which `codec` is too slow.
   *
   * @defaultValue none
   */
  readonly codecs?: Readonly<Record<string, Codec>>;
  /**
   * The largest datagram sent and accepted, in bytes, including the names in its header and the authentication tag; at
   * most 65,507. Use the same value on all nodes.
   *
   * @defaultValue 1200, which fits every network path. IPv6 guarantees 1280 bytes, of which headers take 48 and tunnels
   * some more (QUIC also starts at 1200: RFC 9000, section 14). A larger datagram may be fragmented, and is lost if any
   * fragment is lost
   */
  readonly maxDatagramBytes?: number;
  /**
   * How many bytes may wait to be sent, for all peers together. Further messages are dropped and counted. Messages sent
   * in one event loop turn count until the next turn.
   *
   * @defaultValue 1 MiB. That is more than a socket's default buffer, so the transport does not drop a burst that the
   * socket could take
   */
  readonly maxQueuedBytes?: number;
  /**
   * How many peers without a configured address are remembered by the source of their datagrams. At the limit, the peer
   * that has been silent longest is forgotten until it sends again.
   *
   * @defaultValue 1024. That many peers take a few hundred KiB of memory
   */
  readonly maxLearnedPeers?: number;
  /**
   * The size of the socket's receive buffer, in bytes. Datagrams that do not fit are lost without being counted. The
   * operating system may limit the size.
   *
   * @defaultValue the operating system's default
   */
  readonly receiveBufferBytes?: number;
  /**
   * How long a resolved host name is cached, in milliseconds. Lookups happen when an address is set and when a message
   * is sent, one at a time per peer.
   *
   * @defaultValue 30,000, so that a node that moved is found within half a minute
   */
  readonly resolveEveryMs?: number;
  /**
   * How long after its last datagram a peer counts as connected in `status()`, in milliseconds. It affects nothing
   * else; use heartbeats to detect failures.
   *
   * @defaultValue 10,000, which covers ten heartbeats at one per second
   */
  readonly heardWithinMs?: number;
  /**
   * Called with each failed lookup of an address.
   *
   * @defaultValue none: the first of several consecutive failures goes to `onError` or `log`
   */
  readonly onLookupFailed?: (error: QuorateError) => void;
}

/** The option names shared by the UDP and gossip transports. */
export const DATAGRAM_KEYS = `id cluster listen addresses secret codec codecs maxDatagramBytes maxLearnedPeers
  receiveBufferBytes resolveEveryMs heardWithinMs onLookupFailed onError log`;

/** Validated {@link UdpTransportOptions}, with defaults filled in. */
export interface CheckedOptions extends Codecs, Reports, LogOptions {
  readonly id: NodeId;
  readonly cluster: string;
  readonly listen: HostPort;
  readonly addresses: ReadonlyMap<NodeId, HostPort>;
  readonly secrets: readonly [Uint8Array, ...Uint8Array[]] | null;
  readonly maxDatagramBytes: number;
  readonly maxQueuedBytes: number;
  readonly maxLearnedPeers: number;
  readonly receiveBufferBytes: number | null;
  readonly resolveEveryMs: number;
  /** How long after its last datagram a peer counts as connected. */
  readonly heardWithinMs: number;
}

/** The largest datagram of IPv4: 65,535 bytes less the headers of IP and UDP. */
const LARGEST_DATAGRAM = 65_507;

/** The minimum payload that `maxDatagramBytes` must leave for the message. */
export const MIN_MESSAGE_BYTES = 64;

/** Validates the options and fills in the defaults. @throws InvalidOptionError */
export function checkUdpOptions(options: UdpTransportOptions): CheckedOptions {
  const id = checkNodeId('id', options.id);
  const cluster = checkClusterName(options.cluster);
  const secret = options.secret ?? null;
  const secrets = secret === null ? null : checkSecrets(secret);
  const longestChannel = 'x'.repeat(MAX_CHANNEL_NAME_LENGTH);
  const maxOverhead = largestOverhead(cluster, id, longestChannel, secrets !== null);
  const maxDatagramBytes = checkNumber('maxDatagramBytes', options.maxDatagramBytes ?? 1200, {
    min: maxOverhead + MIN_MESSAGE_BYTES,
    max: LARGEST_DATAGRAM,
  });
  const where = checkOptionKeys('listen', options.listen, 'host port');
  const listen = checkListen(where, '{ host, port }; a client takes port 0');
  refuseUnsetSecret(options, listen.host);
  return {
    id,
    cluster,
    listen,
    addresses: checkAddresses(id, options.addresses, parseAddress),
    secrets,
    ...resolveCodecs(options),
    log: options.log,
    maxDatagramBytes,
    maxQueuedBytes: checkNumber('maxQueuedBytes', options.maxQueuedBytes ?? 1 << 20, { min: maxDatagramBytes }),
    maxLearnedPeers: checkNumber('maxLearnedPeers', options.maxLearnedPeers ?? 1024, { min: 0 }),
    receiveBufferBytes:
      options.receiveBufferBytes === undefined
        ? null
        : checkNumber('receiveBufferBytes', options.receiveBufferBytes, { min: 1, max: 0x7fff_ffff }),
    resolveEveryMs: checkNumber('resolveEveryMs', options.resolveEveryMs ?? 30_000, { min: 1 }),
    heardWithinMs: checkNumber('heardWithinMs', options.heardWithinMs ?? 10_000, { min: 1 }),
    ...checkReports(options, options.onLookupFailed),
  };
}

/** The overhead of a datagram on this channel, for the longest possible receiver id. */
export function largestOverhead(cluster: string, from: NodeId, channel: string, tagged: boolean): number {
  return overhead({ cluster, from, to: 'x'.repeat(MAX_NODE_ID_LENGTH), channel, tagged });
}
