import { createServer } from 'node:net';
import type { HostPort } from '../../base/core/address.js';
import { isQuorateError } from '../../base/core/errors.js';
import { checkGossipOptions, type GossipTransportOptions } from './gossip/options.js';
import { GossipNode, type GossipTransport } from './gossip/transport.js';
import { listen } from './tcp/address.js';
import { bindSocket } from './udp/socket.js';

/** How many free ports are tried before one is free for datagrams, too. */
const TRIES = 20;

/**
 * Opens a transport. Resolves as soon as it receives.
 *
 * A message that fits into a datagram travels as one, and may be lost. Others, and all of a channel with `stream: true`, go over a
 * connection, which is dialled for them and closed when nothing was said for a while. They are lost only when that breaks. Order is kept
 * by neither.
 *
 * Like UDP it notices nobody come or go, so listeners are told nothing of peers: use `quorate/membership`.
 *
 * @throws InvalidOptionError
 * @throws QuorateError with code `address-in-use` when another program receives there, `address-unavailable` when this
 * machine cannot receive there
 */
export async function openGossipTransport(options: GossipTransportOptions): Promise<GossipTransport> {
  const checked = checkGossipOptions(options);
  const { host, port } = checked.listen;
  for (let tries = 1; ; tries++) {
    const server = createServer({ allowHalfOpen: true });
    await listen(server, { host, port });
    const both: HostPort = { host, port: (server.address() as { readonly port: number }).port };
    try {
      return new GossipNode(checked, await bindSocket({ ...checked, listen: both }), server);
    } catch (error) {
      await new Promise((resolve) => server.close(resolve));
      if (port !== 0 || tries === TRIES || !isQuorateError(error, 'address-in-use')) throw error;
    }
  }
}
