import { isIP } from 'node:net';
import { createSecureContext, type SecureContext } from 'node:tls';
import { InvalidOptionError } from '../../../core/errors.ts';
import { checkNumber } from '../../../core/options.ts';
import type { MemberSource } from '../../../host/members/member-source.ts';
import type { RpcClientOptions } from '../client.ts';
import type { CallCodec } from '../codecs.ts';
import { checkSharedOptions, TIMEOUT_RANGE, type SharedSettings } from './server-options.ts';
import { checkGrpcTls, type GrpcTlsOptions } from './tls.ts';

/** Options of {@link grpcClient}. Options shared with `rpcClient` have the same meaning. */
export interface GrpcClientOptions extends Omit<
  RpcClientOptions,
  'transport' | 'servers' | 'maxCalls' | 'codecs' | 'onError'
> {
  /** Addresses as `host:port`: a list, a record of them by name, or a source such as `dnsEndpoints` or a registry. */
  readonly servers: Iterable<string> | Readonly<Record<string, string>> | MemberSource;
  /**
   * Turns TLS on. `{}` trusts the system's certificate authorities; add `cert` and `key` for mutual TLS.
   *
   * @defaultValue none: connections are not encrypted
   */
  readonly tls?: GrpcTlsOptions | undefined;
  /**
   * The name to expect in server certificates, as `host` or `host:port`. Calls also send it as `:authority`. Set it if
   * the servers are IP addresses.
   *
   * @defaultValue the address of each server
   */
  readonly authority?: string | undefined;
  /**
   * Codecs such as `protobufCodec(root)`. A method uses its service's codec, or else the first of these that supports
   * it, or else MessagePack. The server must support that codec: the client tries no other.
   *
   * @defaultValue none
   */
  readonly codecs?: Iterable<CallCodec>;
  /**
   * Compresses requests; the servers must support gzip. Compressed responses are always accepted.
   *
   * @defaultValue none
   */
  readonly compression?: 'gzip' | undefined;
  /**
   * The maximum size of a received message in bytes, before and after decompression.
   *
   * @defaultValue 4 MiB, as usual in gRPC
   */
  readonly maxMessageBytes?: number;
  /**
   * The maximum number of open and waiting calls. Further calls fail with the code `overloaded`.
   *
   * @defaultValue no limit
   */
  readonly maxCalls?: number;
  /**
   * The timeout for connecting, including the TLS and HTTP/2 handshakes, in milliseconds.
   *
   * @defaultValue 3000, so that a call still has time to try another server
   */
  readonly connectTimeoutMs?: number;
  /**
   * The interval between pings on a connection with open calls, in milliseconds; `Infinity` disables pings. It doubles
   * when a server answers `too_many_pings`.
   *
   * @defaultValue 300000: the shortest interval that servers in Go, Java and C++ accept by default
   */
  readonly keepAliveMs?: number;
  /**
   * How long a server has to answer a ping, in milliseconds. If no answer comes in time, the calls on that connection
   * fail with `connection-lost`.
   *
   * @defaultValue 20000
   */
  readonly keepAliveTimeoutMs?: number;
  /**
   * Called when a source of `servers` fails or gives an invalid list, when a server stays unreachable, and when a
   * server answers `too_many_pings`.
   *
   * @defaultValue none: the errors go to `log`
   */
  readonly onError?: ((error: unknown) => void) | undefined;
}

/**
 * The validated gRPC-specific options of {@link GrpcClientOptions}. Changes to mutable fields apply only to new
 * connections.
 */
export interface GrpcSettings extends SharedSettings {
  secureContext: SecureContext | undefined;
  keepAliveMs: number;
  readonly authority: { readonly text: string; readonly host: string } | undefined;
  readonly connectTimeoutMs: number;
}

/** Validates the gRPC-specific client options, and applies the defaults. @throws InvalidOptionError */
export function checkGrpcOptions(options: GrpcClientOptions): GrpcSettings {
  const { tls, authority } = options;
  return {
    secureContext: tls === undefined ? undefined : createClientTlsContext(tls),
    authority: authority === undefined ? undefined : checkAuthority(authority),
    ...checkSharedOptions(options, Infinity),
    connectTimeoutMs: checkNumber('connectTimeoutMs', options.connectTimeoutMs ?? 3000, TIMEOUT_RANGE),
    keepAliveMs: checkNumber('keepAliveMs', options.keepAliveMs ?? 300_000, TIMEOUT_RANGE),
  };
}

/** Creates a TLS context from the client's `tls` option. @throws InvalidOptionError */
export function createClientTlsContext(tls: GrpcTlsOptions): SecureContext {
  return createSecureContext(checkGrpcTls(tls, 'client'));
}

function checkAuthority(text: unknown): GrpcSettings['authority'] {
  const [, ip, name] = (typeof text === 'string' && /^(?:\[(.+)\]|([\w.-]+))(?::\d{1,5})?$/.exec(text)) || [];
  const host = ip !== undefined && isIP(ip) === 6 ? ip : name;
  if (host !== undefined) return { text: text as string, host };
  throw new InvalidOptionError('authority', text, 'host or host:port, such as stock.example.com');
}
