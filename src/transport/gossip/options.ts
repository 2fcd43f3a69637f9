import { MAX_NODE_ID_LENGTH, type NodeId } from '../../core/node-id.ts';
import { checkNumber, checkOptionKeys } from '../../core/options.ts';
import { MAX_CHANNEL_NAME_LENGTH } from '../port.ts';
import { refuseUnsetSecret, type Secret } from '../secrets.ts';
import { checkMilliseconds } from '../stream/options.ts';
import { namesBytes } from '../udp/datagram.ts';
import {
  checkUdpOptions,
  DATAGRAM_KEYS,
  MIN_MESSAGE_BYTES,
  type CheckedOptions,
  type UdpTransportOptions,
} from '../udp/options.ts';
import { GossipKeyring } from './keyring.ts';
import { SEAL_BYTES } from './seal.ts';

/** Options of `openGossipTransport`. */
export interface GossipTransportOptions extends Omit<UdpTransportOptions, 'secret' | 'maxQueuedBytes'> {
  /**
   * A secret shared by all nodes: at least 16 bytes (a string counts as UTF-8); 32 random bytes are best. All traffic
   * is then encrypted and authenticated with AES-256-GCM. You can pass a list of up to eight secrets: the node encrypts
   * with the first and accepts all. See `Keyring` to rotate the secret while nodes run. A leading byte-order mark and a
   * trailing line break are ignored.
   *
   * `undefined`, as from an unset environment variable, is refused beyond loopback; `null` means that the network is
   * trusted.
   *
   * @defaultValue none: anyone who can reach the port can read everything and claim to be any node
   */
  readonly secret?: Secret | readonly Secret[] | null | undefined;
  /**
   * The largest encoded message, in bytes. Twice this amount may be queued for each peer.
   *
   * @defaultValue 8 MiB: enough for the state of a group with tens of thousands of members
   */
  readonly maxMessageBytes?: number;
  /**
   * How many connections may be open at once, counted separately for outgoing and incoming ones. At the limit, a new
   * outgoing connection replaces one with nothing pending. A new incoming connection replaces one whose peer has not
   * identified itself, or else is refused.
   *
   * @defaultValue 256. A member of a large group has only a few connections at a time
   */
  readonly maxConnections?: number;
  /**
   * How long a connection may be idle before it is closed, in milliseconds.
   *
   * @defaultValue 5000, which is long enough for a request and its answer
   */
  readonly idleTimeoutMs?: number;
  /**
   * How long it may take to open a connection, in milliseconds.
   *
   * @defaultValue 5000. That leaves time for TCP to retry, which it does after one second and after three seconds
   */
  readonly handshakeTimeoutMs?: number;
}

/** The keys of {@link GossipTransportOptions}. */
const GOSSIP_KEYS = `${DATAGRAM_KEYS} maxMessageBytes maxConnections idleTimeoutMs handshakeTimeoutMs` as const;

/** Validated {@link GossipTransportOptions}, with defaults filled in. */
export interface CheckedGossipOptions extends Omit<CheckedOptions, 'secrets'> {
  readonly keyring: GossipKeyring | null;
  readonly maxMessageBytes: number;
  readonly maxConnections: number;
  readonly idleTimeoutMs: number;
  readonly handshakeTimeoutMs: number;
}

/** Validates the options and fills in the defaults. @throws InvalidOptionError */
export function checkGossipOptions(options: GossipTransportOptions): CheckedGossipOptions {
  checkOptionKeys('openGossipTransport', options, GOSSIP_KEYS);
  const { secret = null, ...others } = options;
  const { secrets: _, ...udp } = checkUdpOptions(others);
  refuseUnsetSecret(options, udp.listen.host);
  const keyring = secret === null ? null : new GossipKeyring(secret);
  const longestChannel = 'x'.repeat(MAX_CHANNEL_NAME_LENGTH);
  const minBytes = largestOverhead(udp.cluster, udp.id, longestChannel, keyring !== null) + MIN_MESSAGE_BYTES;
  return {
    ...udp,
    keyring,
    maxDatagramBytes: checkNumber('maxDatagramBytes', udp.maxDatagramBytes, { min: minBytes }),
    maxMessageBytes: checkNumber('maxMessageBytes', options.maxMessageBytes ?? 8 << 20, {
      min: udp.maxDatagramBytes,
      max: 1 << 30,
    }),
    maxConnections: checkNumber('maxConnections', options.maxConnections ?? 256, { min: 1 }),
    idleTimeoutMs: checkMilliseconds('idleTimeoutMs', options.idleTimeoutMs ?? 5000, 1),
    handshakeTimeoutMs: checkMilliseconds('handshakeTimeoutMs', options.handshakeTimeoutMs ?? 5000, 1),
  };
}

/**
 * The worst-case overhead of a message in bytes: version, flags, kind, names (with the longest receiver id) and
 * encryption.
 */
export function largestOverhead(cluster: string, from: NodeId, channel: string, isEncrypted: boolean): number {
  const to = 'x'.repeat(MAX_NODE_ID_LENGTH);
  return 3 + namesBytes({ cluster, from, to, channel }) + (isEncrypted ? SEAL_BYTES : 0);
}
