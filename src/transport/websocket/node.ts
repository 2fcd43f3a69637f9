import { withClientId } from '../tcp/tls-options.ts';
import { Acceptor } from './node/acceptor.ts';
import { WebSocketConnector } from './node/connector.ts';
import { loadWs } from './node/load-ws.ts';
import { checkWebSocketOptions, type WebSocketNodeTransportOptions } from './node/options.ts';
import { WebSocketNode, type WebSocketTransport } from './node/transport.ts';

/**
 * Opens a WebSocket transport. It listens, unless it is a client, and starts connecting to the peers that have an
 * address: a URL `ws://host:port/path` or `wss://...`. Resolves as soon as it listens; see `connected` to wait for a
 * peer.
 *
 * With `listen: null`, `id` is optional and defaults to a random one. No two running processes may share an id.
 *
 * @throws InvalidOptionError
 * @throws QuorateError with code `missing-package` when `ws` is not installed, `address-in-use` when another program
 * listens on the address, `address-unavailable` when this machine cannot listen there
 */
export async function openWebSocketTransport(
  options: WebSocketNodeTransportOptions | (Omit<WebSocketNodeTransportOptions, 'id'> & { readonly listen: null }),
): Promise<WebSocketTransport> {
  const checked = checkWebSocketOptions(withClientId(options));
  const ws = await loadWs();
  return new WebSocketNode(checked, new WebSocketConnector(checked, ws, await Acceptor.open(checked, ws)));
}
