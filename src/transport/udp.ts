import { checkOptionKeys } from '../core/options.ts';
import { checkUdpOptions, DATAGRAM_KEYS, type UdpTransportOptions } from './udp/options.ts';
import { bindSocket } from './udp/socket.ts';
import { UdpNode, type UdpTransport } from './udp/transport.ts';

/**
 * Opens a UDP transport. Resolves as soon as it listens.
 *
 * Messages may be lost, duplicated and reordered. Messages to a peer without a configured address go to the source of
 * its last valid datagram. With a `secret`, only nodes that know it are accepted. An attacker can still replay a
 * captured datagram, which redirects those messages until the peer sends again. A configured address is therefore never
 * replaced.
 *
 * UDP does not report peers connecting or disconnecting: use heartbeats for that. In `status()`, a peer counts as
 * connected if a datagram came from it within `heardWithinMs`.
 *
 * `close` waits only for the socket. A DNS lookup in progress continues until the system ends it.
 *
 * Host names are resolved every 30 s. Up to 1024 peers without an address get replies at their last source. Listen on
 * `::` for both IPv4 and IPv6.
 *
 * All peers share `maxQueuedBytes` (1 MiB).
 *
 * @throws InvalidOptionError
 * @throws QuorateError with code `address-in-use` when another program listens on the address, `address-unavailable`
 * when this machine cannot listen there
 */
export async function openUdpTransport(options: UdpTransportOptions): Promise<UdpTransport> {
  const checked = checkUdpOptions(checkOptionKeys('openUdpTransport', options, `${DATAGRAM_KEYS} maxQueuedBytes`));
  return new UdpNode(checked, await bindSocket(checked));
}
