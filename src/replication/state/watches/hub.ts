/**
 * The server side of watched queries. A client long-polls with a digest of the last result that it has, and is answered
 * when the query's result has a different digest.
 */
import type { Clock } from '../../../core/clock.ts';
import { ByteWriter } from '../../../core/codec/bytes.ts';
import { crc32 } from '../../../core/crc32.ts';
import { Deadlines, onAbort, soon } from '../../../core/waiting/index.ts';
import { hashBytes32 } from '../../../hashing/key.ts';
import type { ChangeVisitor } from '../change-log.ts';
import { decodeCall } from '../command.ts';
import type { CollectionMachine, ChangeObserver } from '../machine.ts';
import { writeValue } from '../values.ts';
import { checkWatchedCall, tooManyWatches, WAIT_MS, type WatchAnswer, type WatchRequest } from './protocol.ts';
import { ReaderIndex, ReadSet } from './readers.ts';

/** Options of a {@link WatchHub}. */
export interface WatchHubOptions {
  readonly id: string;
  readonly machine: CollectionMachine;
  readonly clock: Clock;
  readonly maxWatches: number;
  /** Whether this member may run an encoded query. */
  readonly serves: (call: Uint8Array) => boolean;
}

/** The waiting watch requests that have the same query call and the same last result (`digest`). */
interface WatchGroup {
  readonly id: string;
  /** The encoded query call. It is decoded anew for each run, because a query may mutate its arguments. */
  readonly call: Uint8Array;
  readonly digest: string;
  readonly waiters: Set<Waiter>;
  /** Unregisters the reads of the group's query. */
  untrack: () => void;
  hasReadTime: boolean;
}

interface Waiter {
  readonly group: WatchGroup;
  readonly answer: (answer: WatchAnswer) => void;
}

/** How often a query that reads the time is rerun, since its answer can change without a write. In milliseconds. */
const TIME_QUERY_REFRESH_MS = 1000;

/** How long a client has to renew an expired request before its query is forgotten, in milliseconds. */
const RENEWAL_MS = 10_000;

/** How long to refresh watches before yielding to the event loop, in milliseconds. */
const STEP_MS = 2;

const writer = /* @__PURE__ */ new ByteWriter();

/**
 * Answers a member's watch requests (long polls): immediately if the query's answer differs from the client's, or else
 * when it changes. A query reruns only after data that it read has changed. No state is kept after a change, so a
 * slow reader costs nothing.
 */
export class WatchHub implements ChangeObserver {
  readonly #options: WatchHubOptions;
  readonly #groups = new Map<string, WatchGroup>();
  readonly #readers = new ReaderIndex<WatchGroup>();
  /** The groups whose queries must be rerun. */
  readonly #staleGroups = new Set<WatchGroup>();
  readonly #deadlines: Deadlines<Waiter>;
  /** The groups whose requests have expired unchanged. They are kept, so that a renewal need not rerun the query. */
  readonly #renewingGroups = new Set<WatchGroup>();
  readonly #renewalDeadlines: Deadlines<WatchGroup>;
  #waiterCount = 0;
  #isRefreshing = false;

  constructor(options: WatchHubOptions) {
    this.#options = options;
    this.#deadlines = new Deadlines({
      clock: options.clock,
      count: () => this.#waiterCount,
      isOpen: (waiter) => waiter.group.waiters.has(waiter),
      expire: ({ group, answer }) => {
        if (!group.hasReadTime && group.waiters.size === 1 && !this.#renewingGroups.has(group)) {
          this.#renewingGroups.add(group);
          this.#renewalDeadlines.add(group, options.clock.now() + RENEWAL_MS);
        }
        answer({ digest: group.digest });
      },
    });
    this.#renewalDeadlines = new Deadlines({
      clock: options.clock,
      count: () => this.#renewingGroups.size,
      isOpen: (group) => this.#renewingGroups.has(group),
      expire: (group) => this.#endRenewal(group),
    });
  }

  /** How many watches wait. */
  get size(): number {
    return this.#waiterCount;
  }

  get isWatching(): boolean {
    return this.#groups.size > 0;
  }

  /**
   * Answers a long poll as soon as the query's result differs from the client's `digest`.
   *
   * @throws QuorateError with code `too-many-watches`, `too-large` or `unknown-function`; the reason of the signal
   */
  answer({ $watch: bytes, digest }: WatchRequest, signal?: AbortSignal): WatchAnswer | Promise<WatchAnswer> {
    const { id: member, maxWatches } = this.#options;
    signal?.throwIfAborted();
    // Existing watches get a higher limit, so that new watches cannot take their slots between two requests.
    if (this.#waiterCount >= (digest === null ? maxWatches : 2 * maxWatches))
      throw tooManyWatches(`member ${member}`, maxWatches);
    const id = `${digest} ${String.fromCharCode(...checkWatchedCall(bytes))}`;
    const existing = this.#groups.get(id);
    if (existing !== undefined && !existing.hasReadTime) return this.#wait(existing, signal);
    const call = bytes.slice();
    const reads = new ReadSet();
    const answer = this.#run(call, reads);
    if (answer.digest !== digest || digest === null) return answer;
    if (existing !== undefined) return this.#wait(existing, signal);
    const group: WatchGroup = { id, call, digest, waiters: new Set(), untrack() {}, hasReadTime: false };
    this.#groups.set(id, group);
    this.#trackReads(group, reads);
    return this.#wait(group, signal);
  }

  #run(call: Uint8Array, reads: ReadSet): WatchAnswer {
    const result = this.#options.machine.query(decodeCall(call.slice()), reads);
    writer.begin();
    writeValue(writer, result);
    const bytes = writer.written();
    return { digest: `${bytes.length}-${crc32(bytes)}-${hashBytes32(bytes)}`, result };
  }

  #trackReads(group: WatchGroup, reads: ReadSet): void {
    const { store } = this.#options.machine.contents;
    // Custom collections do not report their reads, so assume that everything was read.
    if (!store.canRedo) for (const { collection } of store.collections) reads.all(collection);
    group.untrack = this.#readers.add(group, reads);
    group.hasReadTime = reads.hasReadTime;
  }

  #wait(group: WatchGroup, signal: AbortSignal | undefined): Promise<WatchAnswer> {
    return new Promise((resolve, reject) => {
      const end = (): void => (unwatch?.(), this.#remove(waiter));
      const waiter: Waiter = { group, answer: (answer) => (end(), resolve(answer)) };
      const unwatch = signal && onAbort(signal, () => (end(), reject(signal.reason)));
      group.waiters.add(waiter);
      this.#waiterCount++;
      this.#deadlines.add(waiter, this.#options.clock.now() + (group.hasReadTime ? TIME_QUERY_REFRESH_MS : WAIT_MS));
    });
  }

  #remove(waiter: Waiter): void {
    const { group } = waiter;
    group.waiters.delete(waiter);
    this.#waiterCount--;
    this.#dropIfUnused(group);
  }

  #endRenewal(group: WatchGroup): void {
    if (this.#renewingGroups.delete(group)) this.#dropIfUnused(group);
  }

  #dropIfUnused(group: WatchGroup): void {
    if (group.waiters.size > 0 || this.#renewingGroups.has(group)) return;
    this.#groups.delete(group.id);
    if (!this.#staleGroups.delete(group)) group.untrack();
  }

  readonly changed: ChangeVisitor = (collection, key) => {
    for (const group of this.#readers.affectedBy(collection, key)) this.#invalidate(group);
  };

  changedAll(): void {
    for (const group of this.#groups.values()) this.#invalidate(group);
  }

  #invalidate(group: WatchGroup): void {
    if (this.#staleGroups.has(group)) return;
    group.untrack();
    this.#staleGroups.add(group);
    this.#refreshSoon();
  }

  #refreshSoon(): void {
    if (this.#isRefreshing || this.#staleGroups.size === 0) return;
    this.#isRefreshing = true;
    soon(this.#options.clock, () => {
      const { clock } = this.#options;
      const until = clock.now() + STEP_MS;
      for (const group of this.#staleGroups) {
        this.#refresh(group);
        if (clock.now() >= until) break;
      }
      this.#isRefreshing = false;
      this.#refreshSoon();
    });
  }

  #refresh(group: WatchGroup): void {
    this.#endRenewal(group);
    if (group.waiters.size === 0) return;
    const reads = new ReadSet();
    let answer: WatchAnswer | null = null;
    try {
      if (this.#options.serves(group.call)) answer = this.#run(group.call, reads);
    } catch {
      // Ignore the error here. The waiting clients are told below to poll again, and that request throws it.
    }
    if (answer?.digest !== group.digest || reads.hasReadTime !== group.hasReadTime) {
      for (const waiter of [...group.waiters]) waiter.answer(answer ?? { digest: group.digest });
      return;
    }
    this.#staleGroups.delete(group);
    this.#trackReads(group, reads);
  }

  /** Answers all waiting requests, so that their clients ask again. */
  close(): void {
    for (const { waiters, digest } of [...this.#groups.values()])
      for (const { answer } of [...waiters]) answer({ digest });
    this.#deadlines.close();
    this.#renewalDeadlines.close();
  }
}
