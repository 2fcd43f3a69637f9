import type { HostPort } from '../../../core/address.ts';
import { checkNumber, checkOptionKeys, checkBoolean } from '../../../core/options.ts';
import type { ReportOptions } from '../../../core/report.ts';
import { checkListen } from '../../../transport/tcp/address.ts';
import type { FetchHandler } from '../../http/node/fetch-listener.ts';
import { checkMaxCalls, MAX_CALLS } from '../call-limit.ts';
import { checkGrpcTls, type GrpcTlsOptions, type TlsContext } from './tls.ts';

/** Options of {@link openGrpcServer}. */
export interface GrpcServerOptions extends ReportOptions {
  /** The address to listen on, such as `{ host: '0.0.0.0', port: 50051 }`. Port 0 picks a free port. */
  readonly listen: HostPort;
  /**
   * The server's certificate and key. With `ca`, clients need a certificate too.
   *
   * @defaultValue none: connections are not encrypted
   */
  readonly tls?: GrpcTlsOptions | undefined;
  /**
   * Handles all non-gRPC requests on the same port, over HTTP/1.1 or HTTP/2. Pass `httpHandler(server)` to serve
   * Connect.
   *
   * @defaultValue none: non-gRPC requests get status 415
   */
  readonly http?: FetchHandler | undefined;
  /**
   * The maximum size of a received message in bytes, before and after decompression.
   *
   * @defaultValue 4 MiB, as usual in gRPC
   */
  readonly maxMessageBytes?: number;
  /**
   * The maximum number of open single calls, and separately of open streams. A cancelled call counts until its handler
   * ends. Further calls fail with the code `overloaded`.
   *
   * @defaultValue 10000
   */
  readonly maxCalls?: number;
  /** Compresses responses to clients that accept gzip. Compressed requests are always accepted. @defaultValue none */
  readonly compression?: 'gzip' | undefined;
  /**
   * Whether to serve gRPC reflection, which lets tools such as grpcurl discover the services that have a `.proto` file.
   * Reflection calls pass through the server's middleware.
   *
   * @defaultValue true
   */
  readonly reflection?: boolean;
  /** The interval between pings to a client, in milliseconds; `Infinity` disables pings. @defaultValue 60000 */
  readonly keepAliveMs?: number;
  /**
   * How long a client has to answer a ping, in milliseconds. If no answer comes in time, that client's calls are
   * cancelled.
   *
   * @defaultValue 20000
   */
  readonly keepAliveTimeoutMs?: number;
  /**
   * The age at which a connection gets a GOAWAY, in milliseconds, give or take 10%. Its open calls continue, and the
   * client connects again for new ones. Set it behind a TCP load balancer, so that clients find new servers.
   *
   * @defaultValue Infinity
   */
  readonly maxConnectionAgeMs?: number;
  /**
   * How long `close` keeps accepting calls while health checks report `NOT_SERVING`, in milliseconds. Set it to the
   * time that your load balancer needs to notice.
   *
   * @defaultValue 0
   */
  readonly delayMs?: number;
  /**
   * How long open calls get to finish after `delayMs`, in milliseconds. Calls that are still open after that end with
   * the status `UNAVAILABLE`.
   *
   * @defaultValue 10000
   */
  readonly timeoutMs?: number;
}

/** The validated {@link GrpcServerOptions}. */
export interface ServerSettings extends Required<Omit<GrpcServerOptions, 'tls' | 'compression' | keyof ReportOptions>> {
  readonly tls: TlsContext | undefined;
  readonly compresses: boolean;
}

/** The settings that servers and clients have in common. */
export type SharedSettings = Pick<ServerSettings, 'maxMessageBytes' | 'maxCalls' | 'compresses' | 'keepAliveTimeoutMs'>;

/** The valid range of a duration option, in milliseconds. */
export const TIMEOUT_RANGE = { min: 1, max: Infinity, integer: false };

const OPTION_KEYS =
  'listen tls http maxMessageBytes maxCalls compression reflection keepAliveMs keepAliveTimeoutMs maxConnectionAgeMs delayMs timeoutMs onError log';

/** Validates the server options, and applies the defaults. @throws InvalidOptionError */
export function checkServerOptions(options: GrpcServerOptions): ServerSettings {
  const { tls, http } = options;
  checkOptionKeys('openGrpcServer', options, OPTION_KEYS);
  return {
    listen: checkListen(options.listen, "such as { host: '0.0.0.0', port: 50051 }"),
    tls: tls === undefined ? undefined : checkGrpcTls(tls, 'server'),
    http,
    ...checkSharedOptions(options, MAX_CALLS),
    reflection: checkBoolean('reflection', options.reflection ?? true),
    keepAliveMs: checkNumber('keepAliveMs', options.keepAliveMs ?? 60_000, TIMEOUT_RANGE),
    maxConnectionAgeMs: checkNumber('maxConnectionAgeMs', options.maxConnectionAgeMs ?? Infinity, TIMEOUT_RANGE),
    delayMs: checkNumber('delayMs', options.delayMs ?? 0, { min: 0, integer: false }),
    timeoutMs: checkNumber('timeoutMs', options.timeoutMs ?? 10_000, { ...TIMEOUT_RANGE, min: 0 }),
  };
}

/** Checks the options that servers and clients share. @throws InvalidOptionError */
export function checkSharedOptions(
  options: Pick<GrpcServerOptions, 'maxMessageBytes' | 'maxCalls' | 'compression' | 'keepAliveTimeoutMs'>,
  defaultMaxCalls: number,
): SharedSettings {
  const { maxMessageBytes = 4 << 20 } = options;
  return {
    maxMessageBytes: checkNumber('maxMessageBytes', maxMessageBytes, { min: 1, max: 2 ** 31 - 1 }),
    maxCalls: checkMaxCalls(options.maxCalls ?? defaultMaxCalls),
    compresses: options.compression === 'gzip',
    keepAliveTimeoutMs: checkNumber('keepAliveTimeoutMs', options.keepAliveTimeoutMs ?? 20_000, TIMEOUT_RANGE),
  };
}
