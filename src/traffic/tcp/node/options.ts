import type { Socket } from 'node:net';
import type { Balancer } from '../../../balancer/balancer.ts';
import { checkEmpty } from '../../../balancer/checks.ts';
import { ConsistentHashing } from '../../../balancer/consistent-hashing.ts';
import { formatProxyHeader } from '../../../balancer/keys/proxy-header.ts';
import { formatAddress, parseAddress } from '../../../core/address.ts';
import type { Clock } from '../../../core/clock.ts';
import { InvalidOptionError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys, pickOptions, checkOptions } from '../../../core/options.ts';
import type { Endpoint } from '../../../host/members/endpoint.ts';
import { canonicalIp } from '../../../id/ip.ts';
import type { HealthChecksOptions, IsHealthyOptions } from '../../health/health-checks.ts';
import { connectCheck, createTargetResolver } from '../../health/node/checks.ts';
import type { FixedServers, ServersOptions } from '../../http/server-options.ts';
import { DURATION_RANGE, ServerPool } from '../../http/server-pool.ts';
import { DefaultTcpBalancer } from './default-balancer.ts';
import { plainIp } from './sockets.ts';

/** A server: an address such as `10.0.0.1:1883` or `[::1]:1883`, or an object with such an address and a weight. */
export type TcpServer =
  | string
  | {
      /** `host:port`, without a scheme. */
      readonly url: string;
      /** The server's share of connections relative to others, 0 or more. @defaultValue 1 */
      readonly weight?: number;
    }
  | Endpoint;

/** Options of {@link tcpProxy}. */
export interface TcpProxyOptions extends Pick<
  ServersOptions,
  'allowEmpty' | 'ejection' | 'autoDrainMs' | 'log' | 'signal' | 'random' | 'clock'
> {
  /**
   * The servers: a list, a record of addresses by name, or a source that yields the whole list on each change, such as
   * `dnsEndpoints`. Clients wait for the first list.
   */
  readonly servers: FixedServers<TcpServer> | AsyncIterable<Iterable<TcpServer>>;
  /**
   * Checks regularly that each server accepts connections: `true`, or options of `HealthChecks`. Your `isHealthy` or
   * `check` gets `host:port`, and must send the PROXY header itself if the server needs one.
   *
   * @defaultValue false: only failed connects reveal a bad server
   */
  readonly checks?: boolean | Partial<HealthChecksOptions>;
  /**
   * Picks a server for each client's socket. Pass a balancer that has no servers yet.
   *
   * @defaultValue by weight, and then by fewest connections, within the lowest available `priority`. A server that
   * closes new connections within a second, while others keep theirs, gets only its round robin share
   */
  readonly balancer?: Balancer<Socket> | Balancer;
  /**
   * Whether to pick servers by a consistent hash of the client's IP address, in place of `balancer`. All proxies with
   * the same servers pick alike.
   *
   * @defaultValue false
   */
  readonly sticky?: boolean;
  /**
   * The version of the PROXY protocol header that tells servers the client's address. The servers must expect it.
   *
   * @defaultValue false: no header
   */
  readonly proxyProtocol?: 1 | 2 | false;
  /** How many servers to try for one client. @defaultValue all of them, within `timeoutMs` */
  readonly maxAttempts?: number;
  /**
   * How long a client waits for a server, in milliseconds, across all attempts.
   *
   * @defaultValue 30000, or `connectTimeoutMs` if that is more
   */
  readonly timeoutMs?: number;
  /** How long one attempt may take, in milliseconds. @defaultValue 5000, or half of `timeoutMs` if that is less */
  readonly connectTimeoutMs?: number;
  /** The maximum number of clients at a time. Further ones are reset. @defaultValue 10000 */
  readonly maxConnections?: number;
  /**
   * Resets a connection that has carried no data in either direction for this many milliseconds.
   *
   * @defaultValue `Infinity`, since pools and subscribers may be silent for hours. TCP keep-alive finds dead peers
   */
  readonly idleTimeoutMs?: number;
  /** Like `idleTimeoutMs`, but applies only after one side has finished sending. @defaultValue 300000 */
  readonly silenceTimeoutMs?: number;
  /** How long `close()` waits before it resets the open connections, in milliseconds. @defaultValue 5000 */
  readonly closeTimeoutMs?: number;
  /**
   * Called with the client's socket when the client gets no server, its server's connection breaks, or it was idle for
   * too long. Called without a socket when checks mark a server down, or the source of `servers` fails.
   *
   * @defaultValue none: the errors go to `log`
   */
  readonly onError?: (error: unknown, client?: Socket) => void;
}

export const PROXY_NAME = 'this TCP proxy';
const TIMEOUT_RANGE = { min: 1, max: Infinity, integer: false };
const POOL_KEYS =
  'servers allowEmpty ejection autoDrainMs maxAttempts timeoutMs connectTimeoutMs onError log random clock';
const OPTION_KEYS = `${POOL_KEYS} signal checks balancer sticky proxyProtocol maxConnections idleTimeoutMs
  silenceTimeoutMs closeTimeoutMs` as const;

/** The options that the pool does not handle, with their defaults. */
export type TcpProxySettings = Required<
  Pick<
    TcpProxyOptions,
    'proxyProtocol' | 'maxConnections' | 'connectTimeoutMs' | 'idleTimeoutMs' | 'silenceTimeoutMs' | 'closeTimeoutMs'
  >
>;

/** Validates the proxy's options, and applies the defaults. @throws InvalidOptionError */
export function resolveSettings(options: TcpProxyOptions): TcpProxySettings {
  checkOptionKeys('tcpProxy', options, OPTION_KEYS);
  const proxyProtocol = options.proxyProtocol ?? false;
  const halfMs = Math.ceil(checkNumber('timeoutMs', options.timeoutMs ?? Infinity, TIMEOUT_RANGE) / 2);
  return {
    proxyProtocol,
    maxConnections: checkNumber('maxConnections', options.maxConnections ?? 10_000, { min: 1 }),
    connectTimeoutMs: checkNumber(
      'connectTimeoutMs',
      options.connectTimeoutMs ?? Math.min(5000, halfMs),
      TIMEOUT_RANGE,
    ),
    idleTimeoutMs: checkNumber('idleTimeoutMs', options.idleTimeoutMs ?? Infinity, TIMEOUT_RANGE),
    silenceTimeoutMs: checkNumber('silenceTimeoutMs', options.silenceTimeoutMs ?? 300_000, TIMEOUT_RANGE),
    closeTimeoutMs: checkNumber('closeTimeoutMs', options.closeTimeoutMs ?? 5000, DURATION_RANGE),
  };
}

/** Creates the server pool, which starts health checks and discovery. @throws InvalidOptionError */
export function createPool(options: TcpProxyOptions): ServerPool<Socket> {
  const strategy = options.sticky ? byClientAddress : (clock: Clock) => new DefaultTcpBalancer(clock);
  return new ServerPool<Socket>(
    { ...pickOptions(options, POOL_KEYS), balancer: resolveBalancer(options) },
    { name: PROXY_NAME, checks: createChecks(options), parseName, strategy },
  );
}

/** The canonical `host:port` of a server. @throws InvalidOptionError */
export function parseName(option: string, server: unknown): string {
  const { host, port } = parseAddress(option, server);
  return formatAddress(canonicalIp(host) ?? host, port);
}

function resolveBalancer({ sticky, balancer }: TcpProxyOptions): TcpProxyOptions['balancer'] {
  if (!sticky)
    return balancer && checkEmpty('balancer', balancer, 'an empty balancer; list the servers in the option servers');
  if (balancer) throw new InvalidOptionError('balancer', balancer, 'left out with sticky, which picks by a hash');
  return undefined;
}

function byClientAddress(): Balancer<Socket> {
  return new ConsistentHashing<Socket>([], { key: (client) => plainIp(client.remoteAddress) });
}

function createChecks({
  checks = false,
  proxyProtocol,
}: TcpProxyOptions): HealthChecksOptions | IsHealthyOptions | undefined {
  if (checks === false) return undefined;
  const checkSettings =
    checks === true ? {} : checkOptions('checks', checks, 'true, or an object with options of HealthChecks');
  const header = proxyProtocol ? formatProxyHeader(proxyProtocol) : undefined;
  if (checkSettings.isHealthy !== undefined) return { ...checkSettings, isHealthy: checkSettings.isHealthy };
  return { ...checkSettings, check: checkSettings.check ?? connectCheck(createTargetResolver(undefined), header) };
}
