import { isIP } from 'node:net';
import { createSecureContext, type SecureContext } from 'node:tls';
import { InvalidOptionError } from '../../../base/core/errors.js';
import { checkNumber } from '../../../base/core/options.js';
import type { Endpoint } from '../../health/endpoint.js';
import type { RpcClientOptions } from '../client.js';
import type { CallCodec } from '../codecs.js';
import { checkCompression, checkMaxMessageBytes } from './server-options.js';
import { checkGrpcTls, type GrpcTlsOptions } from './tls.js';

/** Options of {@link grpcClient}. Those that `rpcClient` has too mean the same. */
export interface GrpcClientOptions extends Omit<RpcClientOptions, 'transport' | 'servers' | 'codecs' | 'onError'> {
  /** Addresses as `host:port`, or a source that lists them again after each change, such as `dnsEndpoints` or a registry. */
  readonly servers: Iterable<string> | AsyncIterable<readonly Endpoint[] | readonly string[]>;
  /** Turns TLS on. `{}` trusts the authorities of the system; `cert` and `key` are for mutual TLS. @defaultValue none: plain text */
  readonly tls?: GrpcTlsOptions | undefined;
  /**
   * The name that the certificates of the servers must have, and that calls carry as `:authority`: `host` or `host:port`. Give it when the
   * servers are IP addresses.
   *
   * @defaultValue the address of each server
   */
  readonly authority?: string | undefined;
  /**
   * How values are written, such as `protobufCodec(root)`. A method takes the codec of its service, or else the first of these that knows
   * it, or else MessagePack. The server must know that one.
   *
   * @defaultValue none
   */
  readonly codecs?: Iterable<CallCodec>;
  /** Compresses what it sends; the servers must read gzip. It always reads gzip. @defaultValue none */
  readonly compression?: 'gzip' | undefined;
  /** The largest message that it takes, in bytes, also once it is decompressed. @defaultValue 4 MiB, as in all of gRPC */
  readonly maxMessageBytes?: number;
  /** How many calls may be open or wait for a connection. More are refused with the code `overloaded`. @defaultValue 10000 */
  readonly maxCalls?: number;
  /** How long a server has to accept a connection and to speak HTTP/2, in milliseconds. @defaultValue 3000: a call then has time for another */
  readonly connectTimeoutMs?: number;
  /**
   * The pause between two pings on a connection with open calls, in milliseconds; `Infinity` for none. It doubles when a server answers
   * `too_many_pings`.
   *
   * @defaultValue 300000: the least that servers in Go, Java and C++ accept by default
   */
  readonly keepAliveMs?: number;
  /** How long a server has to answer a ping, in milliseconds. Then its calls fail with `connection-lost`. @defaultValue 20000 */
  readonly keepAliveTimeoutMs?: number;
  /**
   * Called when a source of `servers` fails or gives a list that is refused, when a server stays unreachable, and when one complains of
   * pings.
   *
   * @defaultValue `log` gets it
   */
  readonly onError?: ((error: unknown) => void) | undefined;
}

/** The options of gRPC among {@link GrpcClientOptions}, checked. Those that can change hold for the connections to come. */
export interface GrpcSettings {
  secureContext: SecureContext | undefined;
  keepAliveMs: number;
  readonly authority: { readonly text: string; readonly host: string } | undefined;
  readonly compresses: boolean;
  readonly maxMessageBytes: number;
  readonly maxCalls: number;
  readonly connectTimeoutMs: number;
  readonly keepAliveTimeoutMs: number;
}

/** @throws InvalidOptionError */
export function checkGrpcOptions(options: GrpcClientOptions): GrpcSettings {
  const { tls, authority } = options;
  const time = { min: 1, max: Infinity, integer: false };
  return {
    secureContext: tls === undefined ? undefined : secureContextOf(tls),
    authority: authority === undefined ? undefined : checkAuthority(authority),
    compresses: checkCompression(options.compression),
    maxMessageBytes: checkMaxMessageBytes(options.maxMessageBytes),
    maxCalls: checkNumber('maxCalls', options.maxCalls ?? 10_000, { min: 1 }),
    connectTimeoutMs: checkNumber('connectTimeoutMs', options.connectTimeoutMs ?? 3000, time),
    keepAliveMs: checkNumber('keepAliveMs', options.keepAliveMs ?? 300_000, time),
    keepAliveTimeoutMs: checkNumber('keepAliveTimeoutMs', options.keepAliveTimeoutMs ?? 20_000, time),
  };
}

/** @throws InvalidOptionError */
export function secureContextOf(tls: GrpcTlsOptions): SecureContext {
  return createSecureContext(checkGrpcTls(tls, 'client'));
}

function checkAuthority(text: unknown): GrpcSettings['authority'] {
  const [, ip, name] = (typeof text === 'string' && /^(?:\[(.+)\]|([\w.-]+))(?::\d{1,5})?$/.exec(text)) || [];
  const host = ip !== undefined && isIP(ip) === 6 ? ip : name;
  if (host !== undefined) return { text: text as string, host };
  throw new InvalidOptionError('authority', text, 'host or host:port, such as stock.example.com');
}
