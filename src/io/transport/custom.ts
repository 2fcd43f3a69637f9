import { checkCustomOptions, type CustomTransportOptions } from './custom/options.js';
import { CustomNode, type CustomTransport } from './custom/transport.js';

/**
 * Makes a transport of a function that sends packets. Give those that arrive to `receive`. It has the channels, codecs, limits and counters.
 *
 * Packets are neither encrypted nor signed, and name their sender and its address themselves: let only members reach `receive`.
 *
 * @throws InvalidOptionError
 */
export function createTransport(options: CustomTransportOptions): CustomTransport {
  return new CustomNode(checkCustomOptions(options));
}
