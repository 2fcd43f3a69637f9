import { checkCustomOptions, type CustomTransportOptions } from './custom/options.ts';
import { CustomNode, type CustomTransport } from './custom/transport.ts';

/**
 * Creates a custom transport from a function that sends packets. Pass incoming packets to the transport's `receive`.
 * The transport adds channels, codecs, limits and counters.
 *
 * Packets are neither encrypted nor signed, and the sender's id and address in them are not verified. Let only members
 * reach `receive`.
 *
 * Packets of another cluster are dropped, and show in the transport's `status().problems`. A replicated log lists them
 * in its own `problems` only while it has no leader.
 *
 * @throws InvalidOptionError
 */
export function createTransport(options: CustomTransportOptions): CustomTransport {
  return new CustomNode(checkCustomOptions(options));
}
