import type { HostPort } from '../../core/address.ts';
import type { NodeId } from '../../core/node-id.ts';
import { checkOptionKeys } from '../../core/options.ts';
import { refuseUnsetSecret } from '../secrets.ts';
import {
  checkStreamOptions,
  checkMilliseconds,
  STREAM_KEYS,
  type CheckedStreamOptions,
  type StreamTransportOptions,
} from '../stream/options.ts';
import { checkAddress, checkListen } from './address.ts';
import { checkTls, type CheckedTls, type TlsOptions } from './tls-options.ts';

/** Options of `openTcpTransport`. */
export interface TcpTransportOptions extends StreamTransportOptions {
  /**
   * Where to listen: `host` is the interface, which should be an address that others can dial, and port 0 takes a free
   * port. `null` for a client, which only dials.
   */
  readonly listen: HostPort | null;
  /** The addresses of peers, as `host:port`, with IPv6 hosts in brackets. An entry for this node is ignored. */
  readonly addresses?: Readonly<Record<NodeId, string>>;
  /**
   * How long a connection may be idle before the operating system probes it (TCP keep-alive), in milliseconds, rounded
   * up to whole seconds; 0 for never. A peer that vanished while idle is detected about ten seconds after the first
   * probe. For peers that stop answering messages, see `silenceTimeoutMs`.
   *
   * @defaultValue 10,000
   */
  readonly keepAliveMs?: number;
  /**
   * Encrypts all connections, and identifies peers by their certificates. If one node uses TLS, all must.
   *
   * @defaultValue none: without `secret`, traffic can be read and changed in transit
   */
  readonly tls?: TlsOptions;
}

/** The keys of {@link TcpTransportOptions}. */
const TCP_KEYS = `${STREAM_KEYS} listen keepAliveMs tls` as const;

/** Validated {@link TcpTransportOptions}, with defaults filled in. */
export interface CheckedTcpOptions {
  readonly stream: CheckedStreamOptions;
  readonly listen: HostPort | null;
  readonly keepAliveMs: number;
  readonly tls: CheckedTls | null;
}

/** Validates the options and fills in the defaults. @throws InvalidOptionError */
export function checkTcpOptions(options: TcpTransportOptions): CheckedTcpOptions {
  checkOptionKeys('openTcpTransport', options, TCP_KEYS);
  const stream = checkStreamOptions(options, checkAddress);
  const { id, tls } = options;
  const allowed = '{ host, port }, or null for a client that only dials';
  const where = checkOptionKeys('listen', options.listen ?? undefined, 'host port');
  const listen = options.listen === null ? null : checkListen(where, allowed);
  refuseUnsetSecret(options, listen?.host);
  return {
    stream,
    listen,
    tls: tls === undefined ? null : checkTls(id, tls, listen !== null),
    keepAliveMs: checkMilliseconds('keepAliveMs', options.keepAliveMs ?? 10_000, 0),
  };
}
