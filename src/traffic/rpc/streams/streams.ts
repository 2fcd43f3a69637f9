import type { Clock } from '../../../core/clock.ts';
import type { Codec } from '../../../core/codec.ts';
import { ClosedError, MalformedError, QuorateError } from '../../../core/errors.ts';
import type { NodeId } from '../../../core/node-id.ts';
import { withUnknownOutcome } from '../../../core/outcome.ts';
import { isCount } from '../../../core/parsing.ts';
import { systemRandom } from '../../../core/system.ts';
import type { PeerStatus, Transport } from '../../../core/transport.ts';
import { onAbort } from '../../../core/waiting/index.ts';
import { withLoopback } from '../../../host/requests/loopback.ts';
import type { Requests } from '../../../host/requests/request.ts';
import type { Attempt } from '../attempts.ts';
import { encodeMessage, messagePack, type MethodCodecs } from '../codecs.ts';
import { notEncodable } from '../errors.ts';
import { decodeInput } from '../input-decoding.ts';
import { encodeInput, type OutgoingCall } from '../outgoing-call.ts';
import { guardMessages } from '../transport-guard.ts';
import type { CallBody } from '../wire.ts';
import { QUEUE_FULL_RETRY_MS, StreamLink, WINDOW, type LinkOptions } from './link.ts';

/**
 * Stream items are held back while a peer's send queue has this many bytes, which leaves space for ordinary calls and
 * other protocols.
 */
const QUEUED_BYTES = 4 << 20;

/**
 * Returns a function that decides whether a stream item may be queued for a peer, under the `QUEUED_BYTES` limit. Queue
 * sizes are only sampled, because `transport.status()` lists all peers and is too slow to call for each item.
 */
function createItemLimit(
  transport: Transport,
  clock: Clock,
  links: ReadonlyMap<number, StreamLink>,
): NonNullable<LinkOptions['admits']> {
  let fullPeers: readonly PeerStatus[] = [];
  let sampledAt = 0;
  let addedBytes = 0;
  const isFull = (peer: NodeId): boolean => fullPeers.some(({ id }) => id === peer);
  return (peer, bytes) => {
    if (links.size * (WINDOW + bytes) <= QUEUED_BYTES) return true; // with this few streams, flow control is enough
    // Sample again after a short delay if this peer was full, and otherwise after a quarter of the limit has been sent.
    if (isFull(peer) ? clock.now() >= sampledAt + QUEUE_FULL_RETRY_MS : (addedBytes += bytes) > QUEUED_BYTES / 4) {
      fullPeers = transport.status().peers.filter(({ queuedBytes }) => queuedBytes >= QUEUED_BYTES);
      [sampledAt, addedBytes] = [clock.now(), 0];
    }
    return !isFull(peer);
  };
}

function clientCodec(call: OutgoingCall, codecs: MethodCodecs): Codec {
  return { encode: (item) => encodeInput(call, codecs, item), decode: (bytes) => codecs.output.decode(bytes) };
}

function serverCodec(codecs: MethodCodecs = { input: messagePack, output: messagePack }): Codec {
  return {
    encode(item) {
      try {
        return encodeMessage(codecs, 'output', item);
      } catch (cause) {
        throw notEncodable('the codec', cause);
      }
    },
    decode: (bytes) => decodeInput(codecs.input, bytes),
  };
}

/**
 * The RPC streams of one transport. Each `StreamLink` is this side's end of one stream. A call can no longer be
 * retried once the server has accepted it.
 */
export class Streams {
  readonly #options: Omit<LinkOptions, 'codec'>;
  readonly #links = new Map<number, StreamLink>();
  readonly #ownId: NodeId;
  readonly stop: () => void;
  #nextId = Math.floor(systemRandom() * 2 ** 52); // random, so that the ids of different clients do not collide

  /**
   * @param callChannel - carries the streaming calls, as ordinary requests. The items have a channel of their own
   * @throws QuorateError with code `not-supported` when the transport does not keep messages in order
   */
  constructor(transport: Transport, clock: Clock, callChannel: string) {
    // A call's response ends its stream, so it must not overtake the items.
    const peerChannel = transport.channel(`${callChannel}/streams`, { orderedWith: callChannel });
    guardMessages(peerChannel);
    const channel = withLoopback(peerChannel, transport.id, clock);
    if (!channel.supports.ordered) {
      throw new QuorateError('not-supported', 'streams need a transport that keeps the order of messages, such as TCP');
    }
    this.#ownId = transport.id;
    this.#options = { channel, clock, admits: createItemLimit(transport, clock, this.#links) };
    this.stop = channel.listen({
      message: (from, message) => this.#receive(from, Object(message) as Record<string, unknown>),
    });
  }

  #receive(from: NodeId, message: Readonly<Record<string, unknown>>): void {
    const link = this.#links.get(this.#localId(from, message.id as number));
    if (link?.peer === from) link.receive(message);
  }

  /**
   * The id of the link that talks to a peer's link `id`. Both ends of a stream have the same id, unless this node calls
   * itself: then both are in one table, so the server's end has a negative id.
   */
  #localId(peer: NodeId, id: number): number {
    return peer === this.#ownId ? -1 - id : id;
  }

  /** Sends a client's streaming call. Resolves with the output that is not streamed, if there is one. */
  async request(requests: Requests, attempt: Attempt, body: CallBody, codecs?: MethodCodecs): Promise<unknown> {
    const { to, input, call } = attempt;
    const [kind, onItems] = [call.stream, call.reader?.onItems];
    const linkOptions = { ...this.#options, codec: codecs === undefined ? messagePack : clientCodec(call, codecs) };
    const link = this.#add(
      new StreamLink(this.#nextId++, to, linkOptions, { allowed: onItems === undefined ? 0 : WINDOW }),
    );
    const controller = new AbortController();
    const unwatch = call.signal && onAbort(call.signal, () => controller.abort(call.signal!.reason));
    const accepted = Promise.withResolvers<void>();
    // A promise keeps the caller's async context for its source. `onAccepted` runs in the context of the connection.
    if (kind !== 'server')
      accepted.promise
        .then(() => link.sendAll(input as AsyncIterable<unknown>))
        .then(
          () => link.end(),
          (error: unknown) => controller.abort(withUnknownOutcome(error)),
        );
    link.onAccepted = () => {
      if (call.isTaken) return;
      call.isTaken = true;
      onItems?.(link);
      accepted.resolve();
    };
    try {
      const streamBody: CallBody = [body[0], body[1], body[2], { id: link.id, window: WINDOW }];
      const answer = await requests.request(to, streamBody, { timeoutMs: body[2], signal: controller.signal });
      if (onItems === undefined) return answer;
      link.onAccepted(); // there may have been no items
      link.endAfter(answer as number);
      return undefined;
    } catch (error) {
      link.fail(error);
      throw error;
    } finally {
      unwatch?.();
      this.close(link);
    }
  }

  /**
   * Creates the server's end of a call's streams.
   *
   * @throws MalformedError if the call has an invalid stream id or window
   */
  accept(from: NodeId, stream: unknown, codecs?: MethodCodecs): StreamLink {
    const { id, window } = Object(stream) as Readonly<Record<string, unknown>>;
    if (!isCount(id) || !isCount(window) || this.#links.has(this.#localId(from, id)))
      throw new MalformedError('the call has an invalid stream id or window');
    const options = { ...this.#options, codec: serverCodec(codecs) };
    return this.#add(new StreamLink(this.#localId(from, id), from, options, { credit: window }));
  }

  #add(link: StreamLink): StreamLink {
    this.#links.set(link.id, link);
    return link;
  }

  /** Closes and forgets a link when its call is over. */
  close(link: StreamLink): void {
    this.#links.delete(link.id);
    link.fail(new ClosedError('the stream'));
  }
}
