import { TcpEdge } from './tcp/edge.js';
import { checkTcpOptions, type TcpTransportOptions } from './tcp/options.js';
import { SecureNode, type SecureTransport } from './tcp/secure-node.js';

/** A transport over TCP, made by `openTcpTransport`. */
export interface TcpTransport extends SecureTransport {
  /** `host:port` where this transport listens, with the port that it really got; `null` for a client. */
  readonly address: string | null;
}

/**
 * Opens a transport: listens, unless it is a client, and begins to dial the peers that have an address. Resolves as
 * soon as it listens; see `connected` to wait for a peer.
 *
 * While a peer is not connected, messages to it are dropped at once rather than queued: what waited for a peer that
 * was away is stale when it comes back, and a message that was never handed over has certainly had no effect.
 * Messages that a codec cannot encode make `send` throw, because that is a mistake of the program.
 *
 * @throws InvalidOptionError
 * @throws QuorateError with code `address-in-use` when another program listens there, `address-unavailable` when this
 * machine cannot listen there
 */
export async function openTcpTransport(options: TcpTransportOptions): Promise<TcpTransport> {
  const checked = checkTcpOptions(options);
  const edge = new TcpEdge(checked);
  if (checked.listen !== null) await edge.bind(checked.listen);
  return new SecureNode(checked, edge);
}
