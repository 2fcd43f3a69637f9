/**
 * RPC streams over a transport, with credit-based flow control: the reader grants the sender a number of bytes, and
 * grants more as it consumes items.
 */
import { isBytes } from '../../../core/bytes.ts';
import type { Clock } from '../../../core/clock.ts';
import type { Codec } from '../../../core/codec.ts';
import { QuorateError } from '../../../core/errors.ts';
import type { NodeId } from '../../../core/node-id.ts';
import { withUnknownOutcome } from '../../../core/outcome.ts';
import { isCount } from '../../../core/parsing.ts';
import { trySend, type Channel } from '../../../core/transport.ts';
import { Interruptible, sleepInBackground } from '../../../core/waiting/index.ts';
import type { ServedStreams } from '../call-context.ts';
import { sendEach } from './send-each.ts';

/**
 * The flow control window in bytes, small enough to fit transport buffers and CPU caches. With 4 MiB, a 64 kB chunk
 * took twice the CPU time.
 */
export const WINDOW = 3 << 18;

/** The overhead charged per item, so that the number of small items is limited too. */
const ITEM_BYTES = 64;

/** The retry delay when the transport's send queue is full. */
export const QUEUE_FULL_RETRY_MS = 2;

/** The messages that the two ends of a stream exchange. */
export type LinkMessage =
  /** Item number `n`, counted from 0. `raw` means that the item is plain bytes and was not encoded. */
  | { readonly id: number; readonly n: number; readonly item: Uint8Array; readonly raw: boolean }
  /** Allows the other end to send `credit` more bytes. */
  | { readonly id: number; readonly credit: number }
  /** Ends the stream, which had `end` items. */
  | { readonly id: number; readonly end: number };

/** The channel, clock and codec that the links of a transport use. */
export interface LinkOptions {
  readonly channel: Channel;
  readonly clock: Clock;
  readonly codec: Codec;
  /** Whether an item of this size may join the send queue now. */
  readonly admits?: (peer: NodeId, bytes: number) => boolean;
}

/** One end of a stream. It sends items as fast as the other end reads them, and yields the items that arrive. */
export class StreamLink implements ServedStreams {
  readonly id: number;
  readonly peer: NodeId;
  /** Called at the first message from the other end, which shows that it has accepted the call. */
  onAccepted: () => void = () => {};
  /** How many items were sent. */
  sent = 0;
  readonly #options: LinkOptions;
  /** The unread items. They stay encoded, because their values can need far more memory than the window. */
  readonly #queue: { readonly item: Uint8Array; readonly raw: boolean }[] = [];
  #receivedCount = 0;
  /** The total number of incoming items; `Infinity` until the stream ends. */
  #total = Infinity;
  #failure: { readonly reason: unknown } | null = null;
  /** How many more bytes this end may send. One item may overshoot. */
  #credit: number;
  #peerCredit: number;
  /** Bytes that were consumed but not yet returned to the sender as credit. */
  #consumedBytes = 0;
  readonly #sending = new Interruptible();
  #wakeSender: () => void = () => {};
  #wakeReader: () => void = () => {};

  /**
   * @param credit - how many bytes this end may send before the other end grants more; `allowed` is how many bytes the
   * other end may send
   */
  constructor(
    id: number,
    peer: NodeId,
    options: LinkOptions,
    { credit = 0, allowed = 0 }: { readonly credit?: number; readonly allowed?: number },
  ) {
    this.id = id;
    this.peer = peer;
    this.#options = options;
    this.#credit = credit;
    this.#peerCredit = allowed;
  }

  /**
   * Sends an item, after waiting until flow control allows it.
   *
   * @throws the link's error if the link has failed
   * @throws QuorateError with code `too-large` if the item exceeds the transport's size limit
   */
  async send(value: unknown): Promise<void> {
    const { channel, clock, codec, admits } = this.#options;
    while (this.#credit <= 0 && this.#failure === null)
      await new Promise<void>((resolve) => (this.#wakeSender = resolve));
    const raw = isBytes(value);
    const item = raw ? value : codec.encode(value ?? null);
    const message: LinkMessage = { id: this.id, n: this.sent, item, raw };
    for (;;) {
      if (this.#failure !== null) throw this.#failure.reason;
      const reason =
        admits?.(this.peer, ITEM_BYTES + item.length) === false ? 'queue-full' : trySend(channel, this.peer, message);
      if (reason === null) break;
      if (reason === 'too-large') throw tooLarge(item.length, channel, this.peer);
      if (reason !== 'queue-full') throw lostError(this.peer);
      await sleepInBackground(clock, QUEUE_FULL_RETRY_MS);
    }
    this.sent++;
    this.#credit -= ITEM_BYTES + item.length;
  }

  sendAll(items: AsyncIterable<unknown> | Iterable<unknown>, report?: (error: unknown) => void): Promise<void> {
    return sendEach(items, this.#sending, (item) => this.send(item), report);
  }

  /** Tells the other end that no more items come. */
  end(): void {
    this.#sendControl({ id: this.id, end: this.sent });
  }

  accept(): void {
    this.#grant(WINDOW);
  }

  /** Grants the other end credit to send more bytes. */
  #grant(bytes: number): void {
    this.#peerCredit += bytes;
    this.#sendControl({ id: this.id, credit: bytes });
  }

  /** Sends a control message, and retries while the send queue is full. */
  #sendControl(message: LinkMessage): void {
    if (this.#failure !== null) return;
    const { channel, clock } = this.#options;
    const reason = trySend(channel, this.peer, message);
    if (reason === 'queue-full') clock.after(QUEUE_FULL_RETRY_MS, () => this.#sendControl(message));
    else if (reason !== null) this.fail(lostError(this.peer));
  }

  /** Handles an untrusted message from the other end. */
  receive(message: Readonly<Record<string, unknown>>): void {
    this.onAccepted();
    const { n, item, raw, credit, end } = message;
    if (isCount(credit)) {
      this.#credit += credit;
      this.#wakeSender();
    } else if (isCount(end)) {
      this.endAfter(end);
    } else if (isBytes(item) && isCount(n) && n >= this.#receivedCount) {
      this.#receiveItem(item, raw === true, n);
    }
  }

  #receiveItem(item: Uint8Array, raw: boolean, n: number): void {
    if (n > this.#receivedCount) return this.fail(lostError(this.peer));
    if (this.#peerCredit <= 0)
      return this.fail(
        new QuorateError('overloaded', `${this.peer} sent more stream data than flow control allows`, {
          outcome: 'unknown',
        }),
      );
    this.#peerCredit -= ITEM_BYTES + item.length;
    this.#receivedCount++;
    this.#queue.push({ item, raw });
    this.#wakeReader();
  }

  /** Ends the incoming stream, which had `total` items. Fails the link if a different number arrived. */
  endAfter(total: number): void {
    if (total === this.#receivedCount) this.#total = total;
    else this.fail(lostError(this.peer)); // delivery is ordered, so the missing items were lost
    this.#wakeReader();
  }

  /** Ends both directions. Items that have already arrived can still be read. */
  fail(reason: unknown): void {
    if (this.#failure !== null) return;
    this.#failure = { reason };
    this.#sending.end(reason);
    this.#wakeSender();
    this.#wakeReader();
  }

  #decode(item: Uint8Array): unknown {
    try {
      return this.#options.codec.decode(item);
    } catch (cause) {
      const error = withUnknownOutcome(cause);
      this.fail(error);
      throw error;
    }
  }

  /** Yields the incoming items. Can be iterated only once. */
  async *[Symbol.asyncIterator](): AsyncGenerator<unknown, void, undefined> {
    for (let yielded = 0; yielded < this.#total;) {
      const next = this.#queue.shift();
      if (next !== undefined) {
        yielded++;
        this.#consumedBytes += ITEM_BYTES + next.item.length;
        if (this.#consumedBytes >= WINDOW / 2) {
          this.#grant(this.#consumedBytes);
          this.#consumedBytes = 0;
        }
        yield next.raw ? next.item : this.#decode(next.item);
      } else if (this.#failure !== null) {
        throw this.#failure.reason;
      } else {
        await new Promise<void>((resolve) => (this.#wakeReader = resolve));
      }
    }
  }
}

function lostError(peer: NodeId): QuorateError {
  return new QuorateError('connection-lost', `a part of a stream with ${peer} was lost`, { outcome: 'unknown' });
}

/**
 * The error for a stream item that exceeds the transport's message limit. The outcome is `unknown`, because the handler
 * has already started.
 */
function tooLarge(bytes: number, channel: Channel, peer: NodeId): QuorateError {
  const maxBytes = channel.maxBytesTo?.(peer) ?? channel.supports.maxBytes;
  const problem = `an item of the stream has ${bytes} bytes, but the limit for ${peer} is ${maxBytes}, including the header`;
  const remedy = 'send smaller items, or raise maxFrameBytes (TCP, WebSocket) or maxMessageBytes of both transports';
  return new QuorateError('too-large', `${problem}; ${remedy}`, { outcome: 'unknown' });
}
