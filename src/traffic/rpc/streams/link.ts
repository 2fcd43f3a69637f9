import { isBytes } from '../../../base/core/bytes.js';
import type { Clock } from '../../../base/core/clock.js';
import type { Codec } from '../../../base/core/codec.js';
import { QuorateError } from '../../../base/core/errors.js';
import type { NodeId } from '../../../base/core/node-id.js';
import { isCount } from '../../../base/core/parsing.js';
import { trySend, type Channel } from '../../../base/core/transport.js';
import { Interruptible, pauseInBackground } from '../../../base/waiting/index.js';
import type { ServedStreams } from '../call-context.js';
import { afterEffect } from '../errors.js';
import { sendEach } from './send-each.js';

/**
 * How much of a stream may be under way, in bytes: little enough that the buffers of transports and the caches of processors hold it. With
 * 4 MiB a piece of 64 kB took twice as much processor time.
 */
export const WINDOW = 3 << 18;

/** What each item counts besides its bytes, so that many small ones are limited, too. */
const ITEM_BYTES = 64;

/** How long a sender waits when the transport has no room. */
export const FULL_MS = 2;

/** What a link sends, and what came of it on the other side. */
export type LinkMessage =
  /** The item with this number, from 0; `raw` when it is bytes itself. */
  | { readonly id: number; readonly n: number; readonly item: Uint8Array; readonly raw: boolean }
  /** The other side may send so many further bytes. */
  | { readonly id: number; readonly credit: number }
  /** There were so many items, and no more come. */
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
export class Link implements ServedStreams {
  readonly id: number;
  readonly peer: NodeId;
  /** Called at the first message from the other end, which shows that it has accepted the call. */
  onTaken: () => void = () => {};
  /** How many items were sent. */
  sent = 0;
  readonly #options: LinkOptions;
  readonly #queue: { readonly item: unknown; readonly bytes: number }[] = [];
  #received = 0;
  /** How many items come; known at the end. */
  #total = Infinity;
  #failure: { readonly reason: unknown } | null = null;
  /** How many bytes may be sent, and how many may still arrive. One item may exceed it. */
  #credit: number;
  #allowed: number;
  /** Bytes that were read, and not granted again yet. */
  #read = 0;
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
    this.#allowed = allowed;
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
      if (reason !== 'queue-full') throw lost(this.peer);
      await pauseInBackground(clock, FULL_MS);
    }
    this.sent++;
    this.#credit -= ITEM_BYTES + item.length;
  }

  sendAll(items: AsyncIterable<unknown> | Iterable<unknown>, report?: (error: unknown) => void): Promise<void> {
    return sendEach(items, this.#sending, (item) => this.send(item), report);
  }

  /** Tells the other end that no more items come. */
  end(): void {
    this.#tell({ id: this.id, end: this.sent });
  }

  accept(): void {
    this.#grant(WINDOW);
  }

  /** Lets the other end send. */
  #grant(bytes: number): void {
    this.#allowed += bytes;
    this.#tell({ id: this.id, credit: bytes });
  }

  /** Sends what must not be lost, when the transport has room. */
  #tell(message: LinkMessage): void {
    if (this.#failure !== null) return;
    const { channel, clock } = this.#options;
    const reason = trySend(channel, this.peer, message);
    if (reason === 'queue-full') clock.after(FULL_MS, () => this.#tell(message));
    else if (reason !== null) this.fail(lost(this.peer));
  }

  /** Handles an untrusted message from the other end. */
  receive(message: Readonly<Record<string, unknown>>): void {
    this.onTaken();
    const { n, item, raw, credit, end } = message;
    if (isCount(credit)) {
      this.#credit += credit;
      this.#wakeSender();
    } else if (isCount(end)) {
      this.endAfter(end);
    } else if (isBytes(item) && isCount(n) && n >= this.#received) {
      this.#take(item, raw === true, n);
    }
  }

  #take(item: Uint8Array, raw: boolean, n: number): void {
    if (n > this.#received) return this.fail(lost(this.peer));
    if (this.#allowed <= 0)
      return this.fail(
        new QuorateError('overloaded', `${this.peer} sent more stream data than flow control allows`, {
          outcome: 'unknown',
        }),
      );
    const bytes = ITEM_BYTES + item.length;
    this.#allowed -= bytes;
    this.#received++;
    try {
      this.#queue.push({ item: raw ? item : this.#options.codec.decode(item), bytes });
    } catch (error) {
      this.fail(afterEffect(error));
    }
    this.#wakeReader();
  }

  /** Ends the incoming stream, which had `total` items. Fails the link if a different number arrived. */
  endAfter(total: number): void {
    if (total === this.#received) this.#total = total;
    else this.fail(lost(this.peer)); // what was sent before arrives before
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

  /** The items that arrive; can be read once. */
  async *[Symbol.asyncIterator](): AsyncGenerator<unknown, void, undefined> {
    for (let given = 0; given < this.#total;) {
      const next = this.#queue.shift();
      if (next !== undefined) {
        given++;
        this.#read += next.bytes;
        if (this.#read >= WINDOW / 2) {
          this.#grant(this.#read);
          this.#read = 0;
        }
        yield next.item;
      } else if (this.#failure !== null) {
        throw this.#failure.reason;
      } else {
        await new Promise<void>((resolve) => (this.#wakeReader = resolve));
      }
    }
  }
}

function lost(peer: NodeId): QuorateError {
  return new QuorateError('connection-lost', `a part of a stream with ${peer} was lost`, { outcome: 'unknown' });
}

/** The outcome is unknown, since the handler has begun. */
function tooLarge(bytes: number, channel: Channel, peer: NodeId): QuorateError {
  const maxBytes = channel.maxBytesTo?.(peer) ?? channel.supports.maxBytes;
  const found = `an item of the stream has ${bytes} bytes, but the limit for ${peer} is ${maxBytes}, including the header`;
  const remedy = 'send smaller items, or raise maxFrameBytes (TCP, WebSocket) or maxMessageBytes of both transports';
  return new QuorateError('too-large', `${found}; ${remedy}`, { outcome: 'unknown' });
}
