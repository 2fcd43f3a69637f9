/** The deletes that one peer of a `FleetCache` has not confirmed, and their delivery. */
import type { Cancel, Clock } from '../../../core/clock.ts';
import { isQuorateError } from '../../../core/errors.ts';
import { backOffMs, sleep, withTimeout, Lifetime } from '../../../core/waiting/index.ts';

/** A peer that has missed more deletes than this clears its whole cache instead. */
export const MAX_KEYS = 1000;
/** The approximate size of a full request, which a link of 2 Mbit/s carries well within the default timeout. */
const REQUEST_BYTES = 256 * 1024;
/** What a key adds to a request besides its characters. */
const KEY_OVERHEAD_BYTES = 3;
/** A peer that responds clears its whole cache only if more keys than this are waiting. */
const MAX_PENDING = 1_000_000;
/** The shorter wait for a peer that has timed out before. It is enough for a nearby peer that has recovered. */
const UNRESPONSIVE_WAIT = { timeoutMs: 50, what: 'a delete at a silent member' };
/** `overloaded` does not mean that the peer is unreachable, so the request is repeated while its callers wait. */
const OVERLOADED = { pauseMs: 50, maxRepeats: 40 };
/**
 * The backoff for resending deletes. It does not grow, because a peer that has recovered keeps serving deleted values
 * until the next retry.
 */
const BACK_OFF = { backoffMs: 1000, maxBackoffMs: 1000 };

/** Keys to delete; `null` means all keys. */
export type Keys = Iterable<string> | null;

interface Failure {
  readonly error: unknown;
}

/** Options of {@link Outbox}. */
interface OutboxOptions {
  readonly clock: Clock;
  readonly random: (() => number) | undefined;
  /** Asks the peer to delete keys, and resolves when the peer confirms. */
  readonly request: (keys: readonly string[] | null) => Promise<unknown>;
  /** If the transport is connecting to the peer, returns a promise for the end of that attempt. */
  readonly connecting?: () => Promise<unknown> | undefined;
  /** Whether time is running out, so that a clear replaces keys that need several requests. */
  readonly isUrgent: () => boolean;
  readonly onError: (error: unknown) => void;
  /** Called when no attempt is running any more. */
  readonly onIdle: () => void;
}

/**
 * Holds one set of pending keys, and sends it with one request in flight. Keys that are added meanwhile share the next
 * attempt. The keys of a failed attempt return to the set, and are retried within a second.
 */
export class Outbox {
  readonly #options: OutboxOptions;
  #pending: Set<string> | null = new Set();
  /** The callers that wait for the next attempt. */
  #waiters: PromiseWithResolvers<void> | undefined;
  #cancelRetry: Cancel | undefined;
  #isSending = false;
  #failure: Failure | null = null;
  /** Whether the peer has timed out, and sent nothing since. */
  #isUnresponsive = false;
  readonly #lifetime = new Lifetime('the outbox');

  constructor(options: OutboxOptions) {
    this.#options = options;
  }

  /** Why the last attempt failed; `null` if it succeeded. */
  get failure(): Failure | null {
    return this.#failure;
  }

  get isConfirmed(): boolean {
    return !this.#isSending && this.#failure === null;
  }

  /** Resolves when the peer has confirmed these keys, or an attempt to send them has failed. */
  send(keys: Keys): Promise<void> {
    if (this.#lifetime.isClosed) return Promise.resolve();
    this.#add(keys, MAX_PENDING);
    const { promise } = (this.#waiters ??= Promise.withResolvers<void>());
    if (!this.#isSending) void this.#drain();
    return promise;
  }

  /** Records that the peer is alive, so that callers wait for its answers again. */
  markResponsive(): void {
    this.#isUnresponsive = false;
  }

  /** Stops retries and reports. Keys whose callers are waiting still get their attempt. */
  close(): void {
    void this.#lifetime.close();
    this.#cancelRetry?.();
  }

  #add(keys: Keys, maxSize: number): void {
    for (const key of keys ?? []) this.#pending?.add(key);
    if (keys === null || (this.#pending?.size ?? 0) > maxSize) this.#pending = null;
  }

  async #drain(): Promise<void> {
    this.#cancelRetry?.();
    this.#isSending = true;
    do {
      const [keys, waiters] = [this.#pending && [...this.#pending], this.#waiters];
      this.#pending = new Set();
      this.#waiters = undefined;
      this.#failure = await this.#attempt(keys);
      if (this.#failure !== null && !this.#lifetime.isClosed) this.#options.onError(this.#failure.error);
      waiters?.resolve();
    } while (this.#waiters !== undefined);
    this.#isSending = false;
    const { clock, random, onIdle } = this.#options;
    if (this.#failure !== null && !this.#lifetime.isClosed)
      this.#cancelRetry = clock.after(backOffMs(BACK_OFF, 1, random), () => void this.#drain());
    onIdle();
  }

  /** Sends the keys in batches, and resolves with `null` when the peer has confirmed all. */
  async #attempt(keys: readonly string[] | null): Promise<Failure | null> {
    const { clock, isUrgent } = this.#options;
    for (let sent = 0, repeats = 0, batchSize = Infinity; sent < (keys?.length ?? 1);) {
      const batch = keys && nextBatch(keys, sent, batchSize);
      if (keys !== null && sent + batch!.length < keys.length && isUrgent()) return this.#attempt(null);
      const failure = await this.#request(batch);
      const isOverloaded = isQuorateError(failure?.error, 'overloaded') && this.#failure === null;
      if (failure === null) {
        sent += batch?.length ?? 1;
      } else if (batch !== null && isQuorateError(failure.error, 'too-large')) {
        if (batch.length === 1) return this.#attempt(null); // no message can name this key
        batchSize = batch.length >> 1;
      } else if (isOverloaded && repeats++ < OVERLOADED.maxRepeats) {
        await sleep(clock, OVERLOADED.pauseMs);
      } else {
        this.#add(keys && keys.slice(sent), MAX_KEYS);
        return failure;
      }
    }
    return null;
  }

  /** Resolves with `null` when the peer confirms. */
  async #request(keys: readonly string[] | null, mayWait = this.#failure === null): Promise<Failure | null> {
    const { clock, request, connecting } = this.#options;
    try {
      // An answer that is too late for this attempt still shows that the peer is back.
      const answer = request(keys).then(() => this.markResponsive());
      await (this.#isUnresponsive ? withTimeout({ clock, ...UNRESPONSIVE_WAIT }, () => answer) : answer);
      return null;
    } catch (error) {
      if (isQuorateError(error, 'timeout')) this.#isUnresponsive = true;
      // A peer that is not connected yet may be up. Callers wait for its connection once in each outage.
      const connection = mayWait && isQuorateError(error, 'unreachable') ? connecting?.() : undefined;
      return connection?.then(() => this.#request(keys, false)) ?? { error };
    }
  }
}

/** Returns the keys from `start` on that fill one request: at least one, and at most `maxCount`. */
function nextBatch(keys: readonly string[], start: number, maxCount: number): readonly string[] {
  const limit = Math.min(keys.length, start + maxCount);
  let end = start;
  for (let bytes = 0; end < limit && bytes < REQUEST_BYTES; end++) bytes += keys[end]!.length + KEY_OVERHEAD_BYTES;
  return keys.slice(start, end);
}
