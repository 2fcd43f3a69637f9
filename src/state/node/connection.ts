import { RAFT_TUNING_KEYS } from '../../raft/node-options.js';
import type { TcpTransportOptions } from '../../transport/tcp.js';
import { CLIENT_KEYS } from '../client.js';

/** The cluster that members and clients belong to when they do not say which. */
export const CLUSTER = 'quorate';

/** What members and clients say of their transport: `secret` and `tls` are the same on all of them. */
export interface ConnectionOptions extends Omit<
  TcpTransportOptions,
  'id' | 'cluster' | 'listen' | 'addresses' | 'incarnation'
> {
  /** The name of the cluster, 1 to 128 printable ASCII characters; others are refused. @defaultValue `'quorate'` */
  readonly cluster?: string;
}

/** The options that members and clients pass on to their transport. */
export const TRANSPORT_KEYS = `cluster keepAliveMs tls codec codecs maxFrameBytes maxQueuedBytes maxConnections
  handshakeTimeoutMs silenceTimeoutMs pingIntervalMs reconnectMinMs reconnectMaxMs closeGraceMs secret
  onConnectionProblem onRefused onError log`;
/** The options of `connect`, without `state`. */
export const CONNECT_KEYS = `${TRANSPORT_KEYS} ${CLIENT_KEYS} members` as const;
/** The options of `openMember`, without `STATE_KEYS`. */
export const MEMBER_KEYS =
  `${CONNECT_KEYS} ${RAFT_TUNING_KEYS} id listen directory encryption join stopOnSignals` as const;
