/** The subscriber's side of subscriptions. See `feeds.ts` for the owner's side. */
import { copyBytes } from '../../../core/bytes.ts';
import { isFinal } from '../../../core/error-meaning.ts';
import { isQuorateError } from '../../../core/errors.ts';
import { holdProcess, longLivedController, onAbort, WakeablePause } from '../../../core/waiting/index.ts';
import type { ListedOwner } from '../layout.ts';
import type { Caller } from './caller.ts';
import { BUFFER_BYTES, HEADS, POLL_MS, sizeOf, unpack, type FeedEvent } from './wire.ts';

/**
 * An event of {@link Entities.subscribe}. `resync` says that earlier messages may be missing, and that all messages
 * follow until the next `resync`. It is also the first event. Load the entity's state then, if you need it.
 */
export type EntityEvent<Message> =
  | { readonly type: 'message'; readonly message: Message }
  | { readonly type: 'resync' };

/** How many keys one request adds or removes. */
const KEYS_PER_REQUEST = 100;

/** The events that one reader has not read yet. */
export class Subscriber<Message> implements AsyncIterableIterator<EntityEvent<Message>>, AsyncDisposable {
  readonly #signal: AbortSignal | undefined;
  readonly #onEnd: (() => void)[];
  /** The unread events are `#oldest` in reverse, and then `#newest`. */
  #oldest: FeedEvent[] = [];
  #newest: FeedEvent[] = [];
  #bytes = 0;
  #arrival: PromiseWithResolvers<void> | undefined;

  constructor(signal: AbortSignal | undefined, onEnd: () => void) {
    this.#signal = signal;
    this.#onEnd = signal === undefined ? [onEnd] : [onEnd, onAbort(signal, () => void this.return())];
  }

  /** Adds an event. If the reader is too far behind, a `resync` replaces its unread events. */
  push(event: FeedEvent): void {
    if (this.#bytes + sizeOf(...event) > BUFFER_BYTES) {
      this.#clear();
      this.push([event[0], null]);
    }
    this.#newest.push(event);
    this.#bytes += sizeOf(...event);
    this.#arrival = void this.#arrival?.resolve();
  }

  async next(): Promise<IteratorResult<EntityEvent<Message>, undefined>> {
    while (this.#bytes === 0 && this.#onEnd.length > 0) await (this.#arrival ??= Promise.withResolvers()).promise;
    this.#signal?.throwIfAborted();
    if (this.#bytes === 0) return { done: true, value: undefined };
    if (this.#oldest.length === 0) [this.#oldest, this.#newest] = [this.#newest.reverse(), []];
    const [key, bytes] = this.#oldest.pop()!;
    this.#bytes -= sizeOf(key, bytes);
    if (bytes === null) return { done: false, value: { type: 'resync' } };
    // Subscribers share the bytes, and the byte arrays of a decoded message are views of them.
    return { done: false, value: { type: 'message', message: unpack(copyBytes(bytes)) as Message } };
  }

  async return(): Promise<IteratorResult<EntityEvent<Message>, undefined>> {
    for (const end of this.#onEnd.splice(0)) end();
    this.#clear();
    this.#arrival?.resolve();
    return { done: true, value: undefined };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  #clear(): void {
    [this.#oldest, this.#newest, this.#bytes] = [[], [], 0];
  }
}

/** The subscribers of one key. */
interface Topic {
  readonly subscribers: Set<Subscriber<unknown>>;
  /** Whether the owner has confirmed the key. */
  isLive: boolean;
}

/** This process's subscriptions to the keys of one shard. They share a feed at its owner. */
export class ShardSubscriptions {
  readonly topics = new Map<string, Topic>();
  readonly #caller: Caller;
  readonly #shard: number;
  /** The keys that were added or removed since the last request to the owner. */
  #changed = new Set<string>();
  readonly #wakeUp: WakeablePause;
  #isRunning = false;
  /** The feeds in a row that have delivered nothing. */
  #failures = 0;

  constructor(caller: Caller, shard: number) {
    this.#caller = caller;
    this.#shard = shard;
    this.#wakeUp = new WakeablePause(caller.shards.clock);
  }

  subscribe<Message>(key: string, signal: AbortSignal | undefined): Subscriber<Message> {
    const topic = this.topics.get(key) ?? { subscribers: new Set(), isLive: false };
    const subscriber = new Subscriber<Message>(signal, () => {
      topic.subscribers.delete(subscriber);
      if (topic.subscribers.size === 0) this.#change(key, undefined);
    });
    topic.subscribers.add(subscriber);
    if (topic.isLive) subscriber.push([key, null]);
    if (!this.topics.has(key)) this.#change(key, topic);
    if (!this.#isRunning) void this.#run();
    return subscriber;
  }

  close(): void {
    for (const { subscribers } of this.topics.values()) for (const subscriber of subscribers) void subscriber.return();
  }

  #change(key: string, topic: Topic | undefined): void {
    if (topic === undefined) this.topics.delete(key);
    else this.topics.set(key, topic);
    this.#changed.add(key);
    this.#wakeUp.wake();
  }

  /** Creates one feed after another, for as long as there are subscribers. */
  async #run(): Promise<void> {
    const caller = this.#caller;
    const release = holdProcess(caller.shards.clock);
    this.#isRunning = true;
    try {
      while (this.topics.size > 0) {
        const owner = caller.shards.listedOwner(this.#shard);
        this.#changed = new Set(this.topics.keys());
        if (owner !== undefined) await this.#follow(owner);
        if (this.topics.size > 0) await caller.backOff(this.#shard, owner, ++this.#failures, Infinity);
      }
    } catch (error) {
      if (!isQuorateError(error, 'closed')) caller.report(error);
      this.close();
    }
    this.#isRunning = false;
    release();
  }

  /** Keeps one feed at the owner, until a request fails or no subscriber is left. */
  async #follow(owner: ListedOwner): Promise<void> {
    const [caller, shard, ended] = [this.#caller, this.#shard, longLivedController()];
    const { signal } = ended;
    const feed = caller.nextId();
    const send = (head: string, input: object): Promise<unknown> =>
      caller.owners.send(shard, owner, { head, input: { shard, feed, ...input }, signal }, 2 * POLL_MS);
    const end = (error: unknown): void => {
      if (!signal.aborted && isFinal(error)) caller.report(error);
      ended.abort();
    };
    const poll = async (): Promise<void> => {
      for (let step = 0; ; step++) this.#deliver((await send(HEADS.poll, { step })) as FeedEvent[]);
    };
    for (let step = 0; this.topics.size > 0 && !signal.aborted;) {
      const keys = this.#changed.values().take(KEYS_PER_REQUEST).toArray();
      for (const key of keys) this.#changed.delete(key);
      const { add = [], remove = [] } = Object.groupBy(keys, (key) => (this.topics.has(key) ? 'add' : 'remove'));
      if (keys.length === 0) await this.#wakeUp.wait(Infinity, signal);
      else await send(HEADS.watch, { step, add, remove }).then(() => void (step++ === 0 && poll().catch(end)), end);
    }
    ended.abort();
    for (const topic of this.topics.values()) topic.isLive = false;
  }

  #deliver(events: readonly FeedEvent[]): void {
    this.#failures = 0;
    for (const event of events) {
      const topic = this.topics.get(event[0]);
      if (topic === undefined || !(topic.isLive ||= event[1] === null)) continue;
      for (const subscriber of topic.subscribers) subscriber.push(event);
    }
  }
}
