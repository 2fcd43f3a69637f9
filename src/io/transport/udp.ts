import { checkOptionKeys } from '../../base/core/options.js';
import { checkUdpOptions, DATAGRAM_KEYS, type UdpTransportOptions } from './udp/options.js';
import { bindSocket } from './udp/socket.js';
import { UdpNode, type UdpTransport } from './udp/transport.js';

/**
 * Opens a transport. Resolves as soon as it receives.
 *
 * Messages may be lost, repeated and reordered, as the seam allows. A peer that has no address is answered where its
 * last valid datagram came from. With a `secret` only nodes that know it are heard; a datagram that was overheard can
 * still be sent again by others, and answers then go where that came from until the peer is heard again, which is why
 * this never replaces an address that the program told.
 *
 * UDP notices nobody come or go, so listeners are told nothing of peers: use heartbeats. In `status()` a peer counts as
 * connected when it was heard from within `heardWithinMs`.
 *
 * `close` waits for nothing but the socket. A lookup of a name that is under way goes on until the system gives it up.
 *
 * @throws InvalidOptionError
 * @throws QuorateError with code `address-in-use` when another program receives there, `address-unavailable` when this
 * machine cannot receive there
 */
export async function openUdpTransport(options: UdpTransportOptions): Promise<UdpTransport> {
  const checked = checkUdpOptions(checkOptionKeys('openUdpTransport', options, `${DATAGRAM_KEYS} maxQueuedBytes`));
  return new UdpNode(checked, await bindSocket(checked));
}
