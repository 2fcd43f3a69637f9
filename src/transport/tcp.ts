import type { Warner } from '../core/report.ts';
import { TcpConnector } from './tcp/connector.ts';
import { checkTcpOptions, type TcpTransportOptions } from './tcp/options.ts';
import { SecureNode, type SecureTransport } from './tcp/secure-node.ts';
import { withClientId } from './tcp/tls-options.ts';

/** A transport over TCP, made by `openTcpTransport`. */
export interface TcpTransport extends SecureTransport {
  /** The `host:port` that this transport listens on, with the actual port; `null` for a client. */
  readonly address: string | null;
}

/**
 * Opens a TCP transport. It listens, unless it is a client, and starts connecting to the peers that have an address.
 * Resolves as soon as it listens; use `connected` to wait for a peer.
 *
 * Messages to a disconnected peer are dropped at once, not queued: they would be stale when the peer returns, and a
 * dropped message certainly had no effect. `send` throws if the codec cannot encode a message, because that is a bug in
 * the program.
 *
 * With `listen: null`, `id` is optional and defaults to a random one. No two running processes may share an id.
 *
 * A peer is dialed with one patient attempt, which continues as long as it makes progress. While it is stalled, quick
 * attempts run beside it, in case it was lost in an outage. A web page that had a fast link starts with five quick
 * attempts.
 *
 * - TCP sends the host name of an address as SNI, for routers with TLS passthrough. If the peer does not respond, every
 *   second attempt omits it.
 * - While the patient attempt to dial a peer is stalled, a quick attempt starts after 2 s without progress, or after
 *   250 ms if a TCP connect to a nearby peer is unanswered. After 12 s, an unanswered patient attempt is closed, and so
 *   is an incoming connection. After 30 s, a patient attempt is closed even if it was accepted, and waits in the
 *   backlog of a busy server. `handshakeTimeoutMs` replaces the limits of 2, 12 and 30 s with one for the whole
 *   attempt. WebSocket transports do the same.
 * - Up to 65,536 channels can listen.
 *
 * Without `onConnectionProblem`, a peer that has not connected after 12 s causes one warning with the reason, and so
 * does reaching `maxConnections`.
 *
 * TLS and WebSocket add CPU time to every message, and a secret adds two round trips to a connection.
 *
 * @throws InvalidOptionError
 * @throws QuorateError with code `address-in-use` when another program listens on the address, `address-unavailable`
 * when this machine cannot listen there
 */
export async function openTcpTransport(
  options: TcpTransportOptions | (Omit<TcpTransportOptions, 'id'> & { readonly listen: null }),
): Promise<TcpTransport> {
  return openTcpTransportInDomain(undefined, withClientId(options));
}

/**
 * Like {@link openTcpTransport}. If `domain`, the DNS domain of a Kubernetes pod, is given, it refuses peers from
 * another domain.
 */
export async function openTcpTransportInDomain(
  domain: string | undefined,
  options: TcpTransportOptions,
): Promise<TcpTransport> {
  const checked = checkTcpOptions(options);
  const connector = new TcpConnector(checked);
  if (checked.listen !== null) await connector.bind(checked.listen);
  return new SecureNode({ ...checked, stream: { ...checked.stream, domain } }, connector);
}

/**
 * Opens the transport of a client that needs only one of its peers. It warns of a peer that never connects only if no
 * other peer is connected.
 */
export function openClusterClientTransport(
  options: Omit<TcpTransportOptions, 'id'> & { readonly listen: null },
): TcpTransport {
  const checked = checkTcpOptions(withClientId(options));
  const warnOnce: Warner['warnOnce'] = (...warning) => {
    if (!transport.status().peers.some(({ connected }) => connected)) checked.stream.warner?.warnOnce(...warning);
  };
  const transport = new SecureNode(
    { ...checked, stream: { ...checked.stream, warner: { warnOnce } } },
    new TcpConnector(checked),
  );
  return transport;
}
