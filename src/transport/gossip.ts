import { createServer, type AddressInfo } from 'node:net';
import { isQuorateError } from '../core/errors.ts';
import { checkGossipOptions, type GossipTransportOptions } from './gossip/options.ts';
import { GossipNode, type GossipTransport } from './gossip/transport.ts';
import { listen } from './tcp/address.ts';
import { bindSocket } from './udp/socket.ts';

/** How many ephemeral TCP ports to try when looking for one that is also free for UDP. */
const MAX_PORT_ATTEMPTS = 20;

/**
 * Opens a transport for large groups. Resolves as soon as it listens.
 *
 * A message that fits in a datagram is sent as one, and may be lost. Larger messages, and all messages of a channel
 * with `stream: true`, use a connection that opens on demand and closes when idle. They are lost only if the connection
 * breaks. Neither way keeps messages in order.
 *
 * Like UDP, it does not report peers connecting or disconnecting: use `quorate/membership` for that.
 *
 * The limits of `openUdpTransport` apply to datagrams, but their queue always holds 1 MiB.
 *
 * @throws InvalidOptionError
 * @throws QuorateError with code `address-in-use` when another program listens on the address, `address-unavailable`
 * when this machine cannot listen there
 */
export async function openGossipTransport(options: GossipTransportOptions): Promise<GossipTransport> {
  const checked = checkGossipOptions(options);
  const { host, port } = checked.listen;
  for (let tries = 1; ; tries++) {
    const server = createServer({ allowHalfOpen: true });
    await listen(server, { host, port });
    // Use the resolved address. During a second DNS lookup, the server would accept connections that nothing reads.
    const bound = server.address() as AddressInfo;
    const sharedAddress = { host: bound.address, port: bound.port };
    try {
      return new GossipNode(checked, await bindSocket({ ...checked, listen: sharedAddress }), server);
    } catch (error) {
      await new Promise((resolve) => server.close(resolve));
      if (port !== 0 || tries === MAX_PORT_ATTEMPTS || !isQuorateError(error, 'address-in-use')) throw error;
    }
  }
}
