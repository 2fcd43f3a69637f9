import type { SendMessage } from '../transaction/messages/outbox.ts';
import { asAdapter } from '../transaction/messages/target.ts';
import { partsOf } from './events/checks.ts';
import type { Stream } from './stream.ts';

/**
 * Lets an outbox feed a stream: `outbox.relay(toStream(stream))`. Each message becomes a record with its id, its key,
 * its body as data, and its trace. The stream drops a resent message if its engine still remembers the id. Close the
 * relay before the stream.
 *
 * Different keys share requests, and each key sends one message per round trip, in order.
 *
 * @throws InvalidOptionError
 */
export function toStream<Body>(stream: Stream<Body, unknown>): SendMessage<Body> {
  const { engine } = partsOf(stream).appender.log.link;
  const send: SendMessage<Body> = ({ id, key, body, traceparent }, { signal }) =>
    stream.append(
      { id, key, data: body, headers: traceparent === undefined ? undefined : { traceparent } },
      { signal },
    );
  return asAdapter(send, { target: `stream ${stream.name} on ${engine.name}` });
}
