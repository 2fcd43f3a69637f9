import type { NodeId, Transport } from '../../core/index.js';
import type { Endpoint } from '../../health/index.js';
import type { CacheOptions, CacheStatus, Loader } from '../options.js';

/** Options of {@link FleetCache}. Those of `Cache` hold for the keys that this member owns. */
export interface FleetCacheOptions<Value> extends Omit<CacheOptions<string, Value>, 'load' | 'onError'> {
  /** Loads a value: plain data, which the transport can send. */
  readonly load: Loader<string, Value>;
  /** Connects this member with the others. It stays open when the cache is closed. */
  readonly transport: Transport;
  /**
   * The ids of all members, with this one; or what yields the whole list each time that it changes, such as a registry. Weights of
   * endpoints count: a member of weight 2 owns twice as many keys.
   */
  readonly members: readonly NodeId[] | AsyncIterable<readonly NodeId[] | readonly Endpoint[]>;
  /** The channel of the transport. Give each of several caches its own. @defaultValue `'cache'` */
  readonly channelName?: string;
  /**
   * How long a member keeps what it got from the owner of a key, in milliseconds. For `ownerTimeoutMs` after that it still returns it, while it
   * asks again. So a value may be out of date for that much longer than at its owner. A delete ends it at once.
   *
   * @defaultValue 1000: a key that all ask for costs its owner one request a second from each member
   */
  readonly hotTtlMs?: number;
  /**
   * How long to wait for the owner of a key before this member loads the value by itself, in milliseconds. Loads that take longer are done twice.
   *
   * @defaultValue 2000
   */
  readonly ownerTimeoutMs?: number;
  /** Called for what went wrong without failing a call, such as an owner that does not answer. @defaultValue `log` gets it */
  readonly onError?: (error: unknown) => void;
}

/** What a {@link FleetCache} has, and what it counted since it was made. */
export interface FleetCacheStatus {
  /** The members, as far as this one knows. */
  readonly members: readonly NodeId[];
  /** The cache of what this member loaded: keys that it owns, and those whose owner was away. */
  readonly own: CacheStatus;
  /** The cache of what it got from others. */
  readonly hot: CacheStatus;
  /** How often it loaded a value because the owner did not answer. */
  readonly ownersAway: number;
  /** Members that have not confirmed all deletes yet. */
  readonly behind: readonly NodeId[];
}
