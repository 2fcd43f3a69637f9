import type { Clock } from '../../base/core/clock.js';
import type { Entry } from './entry.js';
import type { Enqueued, Guard, Listing, StoreCapabilities } from './store.js';
import type { ChangesAfter, StoreChange } from './watches.js';

/** On what a write depends, and what its key is bound to. */
export interface WriteConditions {
  /** Writes only if the key has this revision; `0n`: only if there is no such key. */
  readonly ifRevision?: bigint | undefined;
  /** Writes only while this lock is held. Given only to engines whose `caps` have `guards`. */
  readonly guard?: Guard | undefined;
}

/** Conditions of a `put`. */
export interface PutConditions extends WriteConditions {
  /** The id of the session that the key lives with; without one the key stays. */
  readonly session?: string | undefined;
}

/** A session at an engine. */
export interface EngineSession {
  readonly id: string;
  /** How long it lives after its opening and after each renewal, as the engine granted it. */
  readonly ttlMs: number;
  /** Resolves with false when the engine has ended it. Rejects when there was no answer. */
  renew(signal: AbortSignal): Promise<boolean>;
  /**
   * For engines that count a renewal only some time after they have answered it: when the last one was sent that they have certainly
   * counted, by the engine's `clock`.
   *
   * @defaultValue the last one that was answered
   */
  countedAt?(): number;
  /** Ends it, and deletes its keys. */
  end(): Promise<void>;
}

/**
 * What `createStore` makes a store of. An engine gets checked arguments only, and answers each call once or rejects, with the codes of a
 * `CoordinationStore`. The conformance kit `storeCases` of `quorate/testing` tests it.
 */
export interface StoreEngine {
  /** Such as `etcd`: for messages. */
  readonly name: string;
  /** Which of the clusters with this engine it is, as soon as the engine has said so. @defaultValue unknown */
  readonly cluster?: string | undefined;
  /** As of `CoordinationStore`. @defaultValue `true`: it has connected before it is made a store */
  readonly hasAnswered?: boolean;
  /** Whether its data is in this process alone: then its watches do not keep the process alive. @defaultValue `false` */
  readonly isInProcess?: boolean;
  readonly caps: StoreCapabilities;
  readonly clock: Clock;
  /** The shortest TTL that it grants, in milliseconds. @defaultValue 1000 */
  readonly minTtlMs?: number;
  /** Opens a session that lives for this long after each renewal. */
  openSession(ttlMs: number, signal?: AbortSignal): Promise<EngineSession>;
  /** What is stored under a key; `null` for nothing. */
  get(key: string, signal?: AbortSignal): Promise<Entry | null>;
  /** Stores a value, and resolves with its revision. */
  put(key: string, value: string | Uint8Array, conditions: PutConditions, signal?: AbortSignal): Promise<bigint>;
  /** Resolves with false when there was no such key, whatever `ifRevision` is. */
  delete(key: string, conditions: WriteConditions, signal?: AbortSignal): Promise<boolean>;
  /**
   * All entries whose keys begin with a text, in the order of their keys.
   *
   * @param limit - how many entries are needed, the first ones by key: further ones are only cut off
   */
  list(prefix: string, signal?: AbortSignal, limit?: number): Promise<Listing>;
  /**
   * About how many keys begin with a prefix, without reading their values. The prefix ends with `/`, and no key has a further `/` after it.
   *
   * @defaultValue `Tasks` lists keys to count them
   */
  count?(prefix: string, signal?: AbortSignal): Promise<number>;
  /** As of `CoordinationStore`. @defaultValue looks for it in the whole listing */
  previous?(prefix: string, revision: bigint, signal?: AbortSignal): Promise<Entry | null>;
  /**
   * As of `CoordinationStore`, for engines that need one request for it: locks are faster then.
   *
   * @defaultValue `put`, then `previous`
   */
  enqueue?(
    prefix: string,
    name: string,
    value: string | Uint8Array,
    session: string | undefined,
    signal?: AbortSignal,
  ): Promise<Enqueued>;
  /**
   * Tells each change of the keys under a prefix, in order, and resolves once none can be missed. Engines whose `caps` say `push`
   * have it, or `changesAfter`.
   *
   * @param gap - to be called when changes may have been missed: then there is a new subscription
   * @param options - `signal` gives up subscribing; `report` takes an outage that the engine bridges by itself
   * @returns a function that ends it
   */
  subscribe?(
    prefix: string,
    push: (change: StoreChange) => void,
    gap: () => void,
    options?: { readonly signal: AbortSignal; readonly report: (error: unknown) => void },
  ): Promise<() => void>;
  /**
   * Waits for changes of the keys under a prefix after a revision: in place of `subscribe`, for engines that remember them. May answer
   * without any after a while.
   */
  changesAfter?(prefix: string, revision: bigint, signal?: AbortSignal): Promise<ChangesAfter>;
  /** Waits until something under a prefix may have changed since a listing. Engines whose `caps` say `poll` have it. */
  changed?(prefix: string, listing: Listing, signal: AbortSignal): Promise<void>;
  /**
   * Waits until a key is gone, for engines where that costs less than to follow all keys that begin with it.
   *
   * @defaultValue follows them
   */
  untilGone?(key: string, signal: AbortSignal): Promise<void>;
  /** Ends the connection, and rejects calls under way with code `closed`. Called once. */
  close(): Promise<void>;
}
