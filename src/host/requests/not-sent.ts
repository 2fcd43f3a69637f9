import { ClosedError, QuorateError } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { Channel, DropReason } from '../../core/transport.ts';

/** The error for a request that the transport did not accept, and that therefore had no effect. */
export function notSentError(channel: Channel, to: NodeId, reason: DropReason): QuorateError {
  switch (reason) {
    case 'too-large':
      return new QuorateError(
        'too-large',
        `the request does not fit into a message to ${to}, which takes ${channel.maxBytesTo?.(to) ?? channel.supports.maxBytes} bytes; split the request, or raise the limit of the transports (maxFrameBytes over TCP, else maxMessageBytes)`,
      );
    case 'queue-full':
      return new QuorateError('overloaded', `the send queue to ${to} is full; try again later`);
    case 'closed':
      return new ClosedError('the transport');
    case 'unreachable':
    case 'dropped':
      return new QuorateError(
        'unreachable',
        `${to} cannot be reached now: the request was not sent; status().peers of the transport says why`,
      );
  }
}
