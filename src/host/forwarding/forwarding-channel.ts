/** Adds log positions to the messages with which a follower forwards a proposal to the leader, and to their replies. */
import { isCount } from '../../core/parsing.ts';
import { trySend, type Channel } from '../../core/transport.ts';

/**
 * A body with a log position. A reply has the entry's term and index. A request has the leader's term, and as its index
 * a ticket, which the leader's receipt repeats.
 */
export class PositionedBody {
  readonly body: unknown;
  readonly term: number;
  readonly index: number;

  constructor(body: unknown, term: number, index: number) {
    this.body = body;
    this.term = term;
    this.index = index;
  }
}

/**
 * Lets requests and replies carry a {@link PositionedBody}. The position travels in extra fields of the envelope.
 */
export function withPositions(channel: Channel): Channel {
  return {
    name: channel.name,
    supports: channel.supports,
    maxBytesTo: (to) => channel.maxBytesTo?.(to),
    send: (to, message) => channel.send(to, flatten(message)),
    trySend: (to, message) => trySend(channel, to, flatten(message)),
    listen: (listener) =>
      channel.listen({ ...listener, message: (from, message) => listener.message(from, unflatten(message)) }),
  };
}

function flatten(message: unknown): unknown {
  const envelope = message as Record<string, unknown>;
  const { body } = envelope;
  return body instanceof PositionedBody
    ? { term: body.term, index: body.index, ...envelope, body: body.body } // V8 is slow to add fields after a spread
    : message;
}

function unflatten(message: unknown): unknown {
  const envelope = (message ?? {}) as Record<string, unknown>;
  const { body, term, index } = envelope;
  return isCount(term) && isCount(index) ? { ...envelope, body: new PositionedBody(body, term, index) } : message;
}
