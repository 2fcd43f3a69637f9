/**
 * The owner's side of subscriptions. Each subscribing process has one feed for a shard, and fetches its events by long
 * polling, which also works on transports that lose and reorder messages. A feed that may have lost an event is
 * deleted. Its process then creates another, and tells its subscribers.
 */
import type { Clock } from '../../../core/clock.ts';
import { QuorateError } from '../../../core/errors.ts';
import { RequestError } from '../../../host/requests/request.ts';
import { BUFFER_BYTES, POLL_MS, sizeOf, type FeedEvent, type FeedInput, type WatchInput } from './wire.ts';

interface Feed {
  readonly id: number;
  readonly keys: Set<string>;
  readonly events: FeedEvent[];
  /** The next step of each method. A duplicate of a request must not take events, or undo a later change. */
  readonly steps: { watch: number; poll: number };
  bytes: number;
  polledAt: number;
  /** Answers the poll that waits. */
  wake?: (() => void) | undefined;
}

/** The feeds of one shard, by the id of the subscribing process. */
export class Feeds {
  readonly #feeds = new Map<string, Feed>();
  readonly #clock: Clock;
  readonly #maxBytes: number;

  /** @param maxBytes - the limit of a message, and of the events in one answer */
  constructor(clock: Clock, maxBytes: number) {
    this.#clock = clock;
    this.#maxBytes = maxBytes;
  }

  watch(from: string, input: WatchInput): void {
    if (input.step === 0 && this.#feeds.get(from)?.id !== input.feed) {
      this.#delete(from);
      const [steps, polledAt] = [{ watch: 0, poll: 0 }, this.#clock.now()];
      this.#feeds.set(from, { id: input.feed, keys: new Set(), events: [], steps, bytes: 0, polledAt });
    }
    const feed = this.#advance(from, input, 'watch');
    for (const key of input.remove) feed.keys.delete(key);
    for (const key of input.add) {
      feed.keys.add(key);
      this.#push(from, feed, [key, null]);
    }
  }

  async poll(from: string, input: FeedInput): Promise<FeedEvent[]> {
    const feed = this.#advance(from, input, 'poll');
    feed.polledAt = this.#clock.now();
    if (feed.events.length === 0) await new Promise<void>((resolve) => (feed.wake = resolve));
    let [count, bytes] = [0, 0];
    for (const [key, message] of feed.events) {
      if (count > 0 && bytes + sizeOf(key, message) > this.#maxBytes) break;
      bytes += sizeOf(key, message);
      count++;
    }
    feed.bytes -= bytes;
    return feed.events.splice(0, count);
  }

  /** @throws QuorateError with code `too-large` */
  publish(key: string, message: Uint8Array | null): void {
    if (message !== null && message.length > this.#maxBytes) {
      const problem = `the message has ${message.length} bytes, but the limit is ${this.#maxBytes}`;
      throw new QuorateError('too-large', `${problem}; store it, and publish a reference`);
    }
    for (const [from, feed] of this.#feeds) if (feed.keys.has(key)) this.#push(from, feed, [key, message]);
  }

  /** Answers the polls that have waited long enough, and deletes the feeds of processes that have stopped polling. */
  sweep(): void {
    for (const [from, feed] of this.#feeds) {
      const ageMs = this.#clock.now() - feed.polledAt;
      if (ageMs >= 3 * POLL_MS) this.#delete(from);
      else if (ageMs >= POLL_MS) feed.wake?.();
    }
  }

  close(): void {
    for (const from of this.#feeds.keys()) this.#delete(from);
  }

  #advance(from: string, { feed: id, step }: FeedInput, method: 'watch' | 'poll'): Feed {
    const feed = this.#feeds.get(from);
    if (feed?.id !== id || feed.steps[method] !== step)
      throw new RequestError('not-owner', 'the feed has ended; create another');
    feed.steps[method]++;
    return feed;
  }

  #push(from: string, feed: Feed, event: FeedEvent): void {
    feed.events.push(event);
    feed.bytes += sizeOf(...event);
    if (feed.bytes > BUFFER_BYTES) this.#delete(from);
    else feed.wake = void feed.wake?.();
  }

  #delete(from: string): void {
    this.#feeds.get(from)?.wake?.();
    this.#feeds.delete(from);
  }
}
