import type { Codec } from '../../core/codec.ts';
import { InvalidOptionError, type QuorateError } from '../../core/errors.ts';
import { checkNodeId, type NodeId } from '../../core/node-id.ts';
import { checkNumber, defaultUpTo } from '../../core/options.ts';
import type { ReportOptions, Warner } from '../../core/report.ts';
import { systemRandomId } from '../../core/system.ts';
import type { Codecs } from '../codec-port.ts';
import { checkAddresses, resolveCodecs, checkReports, type Reports } from '../options.ts';
import type { Secret } from '../secrets.ts';
import type { StreamConnector } from './byte-stream.ts';
import type { LocalIdentity } from './handshake.ts';
import { MAX_LABEL_LENGTH } from './hello.ts';
import { createProver, type Prover } from './prover.ts';

/** The options that the TCP and WebSocket transports share. */
export interface StreamTransportOptions extends ReportOptions {
  /** The id of this node. */
  readonly id: NodeId;
  /** The name of the cluster, 1 to 256 characters. Nodes of different clusters refuse each other. */
  readonly cluster: string;
  /** The addresses of the peers, by id, in the transport's format. An entry for this node is ignored. */
  readonly addresses?: Readonly<Record<NodeId, string>>;
  /**
   * Identifies this run of the node. A peer drops its connection to the previous run, unless it has an address for this
   * node and that run still answers. A gpid works.
   *
   * @defaultValue a random string, which is enough to tell runs apart
   */
  readonly incarnation?: string;
  /** Turns messages into bytes. Both sides must use the same codec. @defaultValue `messagePackCodec()` */
  readonly codec?: Codec;
  /**
   * Codecs for individual channels, by channel name. Use them for channels on which `codec` is too slow.
   *
   * @defaultValue none
   */
  readonly codecs?: Readonly<Record<string, Codec>>;
  /**
   * The largest frame accepted and sent, in bytes; the largest message is one byte smaller than this.
   *
   * @defaultValue 8 MiB. That fits large batches, and is small enough to buffer for each connection
   */
  readonly maxFrameBytes?: number;
  /**
   * How many bytes may wait for one peer. Further messages are dropped and counted. A channel with more than 64 KiB
   * waiting leaves the last eighth to the others.
   *
   * @defaultValue 16 MiB or twice `maxFrameBytes`, whichever is larger. A fast network sends 16 MiB in about a tenth of
   * a second
   */
  readonly maxQueuedBytes?: number;
  /**
   * How many clients may be connected at once. A client is a peer that this node has no address for; peers with an
   * address are never refused. As many handshakes, and at least 256, may be unfinished. Beyond that, a new connection
   * replaces the oldest.
   *
   * @defaultValue 4096, like `maxSessions` of a replicated state
   */
  readonly maxConnections?: number;
  /**
   * How long connecting and the handshake may take together, in milliseconds. Leave it out on slow links: the default
   * limits apply to each step, such as TCP, TLS, the WebSocket upgrade, or a message of the handshake.
   *
   * @defaultValue 2000 before a second attempt starts, which allows for one lost packet. The first attempt continues
   * beside it, and is closed after 12,000 without progress, as is an incoming connection. Once the peer's machine has
   * accepted the attempt, the limit is 30,000, because it may be waiting in the backlog of a busy server
   */
  readonly handshakeTimeoutMs?: number;
  /**
   * How long a peer may stay silent after something was sent to it before the connection is closed, in milliseconds.
   * Idle peers answer pings, so a silent peer is unreachable or too busy to answer. After one second, a second
   * connection is tried, so that the peer is found as soon as the network recovers. A peer that was only busy keeps the
   * old connection.
   *
   * @defaultValue 5000, which is longer than a program usually blocks its event loop
   */
  readonly silenceTimeoutMs?: number;
  /**
   * How often to ping all connected peers, in milliseconds; 0 for never. Pings of a few bytes keep proxies from closing
   * idle connections, and detect peers that have vanished. A page that is frozen for longer than `silenceTimeoutMs` is
   * disconnected, and redials.
   *
   * @defaultValue 25,000 over WebSockets, because proxies usually allow 30 s or more of idle time. 0 over TCP, where
   * the operating system probes idle connections (see `keepAliveMs`)
   */
  readonly pingIntervalMs?: number;
  /**
   * The maximum backoff after the first failed dial, in milliseconds. It doubles with each failure, and jitter takes
   * off up to half.
   *
   * @defaultValue 50. It is short because clients wait this long during a failover
   */
  readonly reconnectMinMs?: number;
  /**
   * The maximum backoff between dials, in milliseconds. If an attempt takes longer than this, the next one starts at
   * once.
   *
   * @defaultValue 1000, so that a node that comes back is found within a second
   */
  readonly reconnectMaxMs?: number;
  /**
   * How long `close` tries to send what is queued, in milliseconds.
   *
   * @defaultValue 200. That is enough if the peer is reading, and delays `close` only briefly if it is not
   */
  readonly closeGraceMs?: number;
  /**
   * A secret shared by all nodes of the cluster: at least 16 bytes; 32 random bytes are best. Both sides of a
   * connection prove that they have it, by HMAC over fresh nonces; the secret is never sent. All later traffic is
   * encrypted and authenticated with AES-256-GCM, except with `quorate/transport/websocket`, which needs `wss://` for
   * that. A node with a secret and a node without one refuse each other.
   *
   * You can pass a list of up to four secrets: the node signs with the first and accepts all, so you can rotate the
   * secret node by node. A leading byte-order mark and a trailing line break are ignored.
   *
   * `null` means that the network is trusted. `undefined`, as from an unset environment variable, is refused unless the
   * node listens only on loopback or requires client certificates.
   *
   * @defaultValue none: anyone who can reach the port is trusted, unless TLS checks certificates
   */
  readonly secret?: Secret | readonly Secret[] | null | undefined;
  /**
   * Called for refused connections and failed dials, once per reason and peer until that peer connects. Use it only for
   * logging; `status().refused` counts every refusal.
   *
   * @defaultValue none: a misconfigured peer is reported to `onError` or `log`. A peer that has not connected after 12 s
   * causes one warning, and so does reaching `maxConnections`. Otherwise, peers that are down, and unknown callers, show
   * only in `log`, at the level `debug`
   */
  readonly onConnectionProblem?: (error: QuorateError) => void;
}

/** The keys of {@link StreamTransportOptions}. */
export const STREAM_KEYS = `id cluster addresses incarnation codec codecs maxFrameBytes maxQueuedBytes maxConnections
  handshakeTimeoutMs silenceTimeoutMs pingIntervalMs reconnectMinMs reconnectMaxMs closeGraceMs secret
  onConnectionProblem onError log`;

/** Validated {@link StreamTransportOptions}, with defaults filled in. */
export interface CheckedStreamOptions
  extends Codecs, Reports, Required<Pick<StreamTransportOptions, PassThroughOption>> {
  readonly addresses: ReadonlyMap<NodeId, string>;
  readonly prover: Prover | null;
  readonly Cipher?: NonNullable<LocalIdentity['Cipher']>;
  /** How long an attempt to connect may make no progress before it counts as stalled. */
  readonly quickTimeoutMs: number;
  /**
   * Replaces `handshakeTimeoutMs` for an attempt that the remote machine has accepted. `null` if the user has set that
   * option, which then limits the whole handshake instead of each step.
   */
  readonly answeredTimeoutMs: number | null;
  /** Warns of a lasting problem, unless the user receives all problems through `onConnectionProblem`. */
  readonly warner: Pick<Warner, 'warnOnce'> | null;
  /** The DNS domain, if this node is a pod of a StatefulSet. */
  readonly domain?: string | undefined;
}

/** The options whose type is unchanged by validation. */
type PassThroughOption =
  | 'id'
  | 'cluster'
  | 'incarnation'
  | Extract<keyof StreamTransportOptions, `max${string}` | `${string}Ms`>;

/**
 * The default of `handshakeTimeoutMs`. After an outage, Chromium delays each WebSocket by up to 5 s, and then needs
 * three round trips, of up to 2 s each.
 */
export const PATIENT_TIMEOUT_MS = 12_000;

const LONGEST_TIMER_MS = 0x7fff_ffff;

/** Validates the options and fills in the defaults. @throws InvalidOptionError */
export function checkStreamOptions(
  options: StreamTransportOptions,
  checkAddress: StreamConnector['checkAddress'],
  pingIntervalMs = 0,
): CheckedStreamOptions {
  const maxFrameBytes = checkNumber('maxFrameBytes', options.maxFrameBytes ?? 8 << 20, { min: 64, max: 1 << 30 });
  const reconnectMinMs = options.reconnectMinMs ?? defaultUpTo(50, options.reconnectMaxMs);
  const reconnectMaxMs = options.reconnectMaxMs ?? Math.max(1000, reconnectMinMs);
  const reports = checkReports(options, options.onConnectionProblem);
  return {
    id: checkNodeId('id', options.id),
    cluster: checkLabel('cluster', options.cluster),
    addresses: checkAddresses(options.id, options.addresses, checkAddress),
    incarnation: checkLabel('incarnation', options.incarnation ?? systemRandomId()),
    ...resolveCodecs(options),
    maxFrameBytes,
    // Must hold one maximum-size frame, plus its length prefix and channel name.
    maxQueuedBytes: checkNumber('maxQueuedBytes', options.maxQueuedBytes ?? Math.max(16 << 20, 2 * maxFrameBytes), {
      min: maxFrameBytes + 256,
    }),
    maxConnections: checkNumber('maxConnections', options.maxConnections ?? 4096, { min: 1 }),
    handshakeTimeoutMs: checkMilliseconds('handshakeTimeoutMs', options.handshakeTimeoutMs ?? PATIENT_TIMEOUT_MS, 1),
    quickTimeoutMs: options.handshakeTimeoutMs ?? 2000,
    answeredTimeoutMs: options.handshakeTimeoutMs ? null : 30_000,
    reconnectMinMs: checkMilliseconds('reconnectMinMs', reconnectMinMs, 1),
    reconnectMaxMs: checkMilliseconds('reconnectMaxMs', reconnectMaxMs, reconnectMinMs),
    silenceTimeoutMs: checkMilliseconds('silenceTimeoutMs', options.silenceTimeoutMs ?? 5000, 1000),
    pingIntervalMs: checkMilliseconds('pingIntervalMs', options.pingIntervalMs ?? pingIntervalMs, 0),
    closeGraceMs: checkMilliseconds('closeGraceMs', options.closeGraceMs ?? 200, 0),
    prover: createProver(options.secret ?? null),
    ...reports,
    warner: options.onConnectionProblem ? null : reports.reporter,
  };
}

/** Validates a timer duration in whole milliseconds. @throws InvalidOptionError */
export function checkMilliseconds(name: string, value: number, min: number): number {
  return checkNumber(name, value, { min, max: LONGEST_TIMER_MS });
}

function checkLabel(name: string, value: unknown): string {
  if (typeof value === 'string' && value.length > 0 && value.length <= MAX_LABEL_LENGTH) return value;
  throw new InvalidOptionError(name, value, `a string of 1 to ${MAX_LABEL_LENGTH} characters`);
}
