import { parseAddress } from '../../../core/address.ts';
import type { NodeId } from '../../../core/node-id.ts';
import { checkOptionKeys, pickOptions } from '../../../core/options.ts';
import { Lifetime } from '../../../core/waiting/index.ts';
import { openClusterClientTransport, type TcpTransport } from '../../../transport/tcp.ts';
import type { TcpTransportOptions } from '../../../transport/tcp/options.ts';
import { CLIENT_KEYS, openClientWith, type ClientSettings, type StateClient } from '../client.ts';
import type { AnyState } from '../define.ts';
import { fetchBackup, type BackupCall } from './backup.ts';
import { reloadingTls } from './tls-files.ts';

/** The default cluster name of members and clients. */
export const DEFAULT_CLUSTER = 'quorate';

/**
 * The transport options of members and clients. `secret` and `tls` must be the same on all of them. Unless all addresses
 * are loopback, a member needs one of the two, or `secret: null` on a trusted network.
 */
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
  onConnectionProblem onError log`;
/** The options of `connect`, without `state`. */
export const CONNECT_KEYS = `${TRANSPORT_KEYS} ${CLIENT_KEYS} members` as const;

/** Options of {@link connect}. */
export interface ConnectOptions<State extends AnyState = AnyState> extends ClientSettings<State>, ConnectionOptions {
  /** The addresses of members by id, as `host:port`. Some members are enough: the client discovers the others. */
  readonly members: Readonly<Record<NodeId, string>>;
}

/** A client over TCP. Made by {@link connect}. */
export interface ConnectedClient<State extends AnyState = AnyState> extends StateClient<State>, BackupCall {}

/**
 * Connects a client over TCP to the members that replicate a state. Resolves at once: the first call finds the leader.
 *
 * @throws InvalidOptionError
 * @throws QuorateError with code `unknown-option` if an option name is misspelt
 */
export async function connect<State extends AnyState>(options: ConnectOptions<State>): Promise<ConnectedClient<State>> {
  checkOptionKeys('connect', options, `${CONNECT_KEYS} state`);
  const transport = await openClientTransport(options);
  return Lifetime.closeOnFailure(transport, async () => {
    const client = openClientWith<State, BackupCall>(
      { ...options, transport, members: Object.keys(options.members) },
      (operator) => ({ backUp: (directory, backupOptions) => fetchBackup(operator, directory, backupOptions) }),
    );
    const close = (): Promise<void> => client.close().then(() => transport.close());
    return { ...client, close, [Symbol.asyncDispose]: close };
  });
}

/** Opens a transport that connects to the members and does not listen. */
export async function openClientTransport(options: Omit<ConnectOptions, 'state'>): Promise<TcpTransport> {
  const { members, cluster = DEFAULT_CLUSTER } = options;
  const connection = { ...pickOptions(options, TRANSPORT_KEYS), cluster, listen: null, addresses: members };
  return reloadingTls(openClusterClientTransport(connection), options);
}

/** The hosts in the addresses of members. @throws InvalidOptionError */
export function hostsOf(members: Readonly<Record<NodeId, string>>): string[] {
  return Object.entries(members).map(([id, address]) => parseAddress(`members.${id}`, address).host);
}
