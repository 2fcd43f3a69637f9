/**
 * Delivers the deletes of a `FleetCache` to the other members, including members that are temporarily unreachable or
 * that join later.
 */
import { evictOldest } from '../../../base/collections/evict.js';
import type { Cancel, Clock } from '../../../base/core/clock.js';
import { isQuorateError } from '../../../base/core/errors.js';
import type { NodeId } from '../../../base/core/node-id.js';
import { backOffMs } from '../../../base/waiting/index.js';

/** A member that missed more deletes than this clears its whole cache instead. */
const MAX_KEYS = 1000;
/**
 * The maximum number of tracked peers that are not in the member list. The same limit applies separately to former
 * members.
 */
const MAX_UNLISTED = 100;
/** The shorter timeout for a member that has timed out before. It is enough for a nearby member that has recovered. */
const UNRESPONSIVE_TIMEOUT_MS = 50;
/**
 * The backoff for resending deletes. It does not grow, because a member that has recovered keeps serving deleted values
 * until the next retry.
 */
const BACK_OFF = { backoffMs: 1000, maxBackoffMs: 1000 };

/** Options of {@link Invalidator}. */
interface InvalidatorOptions {
  readonly clock: Clock;
  readonly random: (() => number) | undefined;
  /** Asks a member to delete keys (`null` for all), and resolves when the member confirms. */
  readonly sendDelete: (member: NodeId, keys: readonly string[] | null, timeoutMs?: number) => Promise<unknown>;
  readonly onError: (error: unknown) => void;
  /** Called when an attempt has ended. */
  readonly onSettled?: () => void;
}

/** Propagates deletes to every member. An unconfirmed delete is retried within a second. */
export class Invalidator {
  readonly #options: InvalidatorOptions;
  /** For each member, the keys whose deletion it has not confirmed; `null` means all keys. */
  readonly #unconfirmedKeys = new Map<NodeId, Set<string> | null>();
  /** Members that have timed out, and sent nothing since. */
  readonly #unresponsive = new Set<NodeId>();
  #members: ReadonlySet<NodeId> = new Set();
  /** Peers that sent a request but are not in this member's list. They may own keys according to their own lists. */
  readonly #unlistedPeers = new Set<NodeId>();
  /** The keys that this member deleted most recently. */
  readonly #recentDeletes: string[] = [];
  #deleteCount = 0;
  /**
   * The value of `#deleteCount` when each former member left, if it had confirmed every delete. If it rejoins, it needs
   * only the later deletes.
   */
  readonly #deleteCountAtLeave = new Map<NodeId, number>();
  #cancelRetry: Cancel | null = null;
  #inFlight = 0;
  #hasMembers = false;
  #closed = false;

  constructor(options: InvalidatorOptions) {
    this.#options = options;
  }

  /** The members with unconfirmed deletes. */
  get behind(): readonly NodeId[] {
    return [...new Set([...this.#unconfirmedKeys.keys(), ...this.#unresponsive])];
  }

  /** Whether all members have confirmed all deletes. */
  get isConfirmed(): boolean {
    return this.#hasMembers ? this.#inFlight === 0 && this.#unconfirmedKeys.size === 0 : this.#deleteCount === 0;
  }

  /** Sets the list of other members. New and returning members are sent the deletes that they missed. */
  setMembers(members: readonly NodeId[]): void {
    this.#hasMembers = true;
    const before = this.#members;
    this.#members = new Set(members);
    for (const id of before)
      if (!this.#members.has(id) && !this.#unconfirmedKeys.delete(id))
        this.#deleteCountAtLeave.set(id, this.#deleteCount);
    for (const id of this.#unresponsive) if (!this.#members.has(id)) this.#unresponsive.delete(id);
    for (const id of members) {
      const missedCount = before.has(id) ? 0 : this.#deleteCount - (this.#deleteCountAtLeave.get(id) ?? 0);
      if (missedCount > 0)
        void this.#send(id, missedCount > MAX_KEYS ? null : new Set(this.#recentDeletes.slice(-missedCount)));
      this.#deleteCountAtLeave.delete(id);
      this.#unlistedPeers.delete(id);
    }
    evictOldest(this.#deleteCountAtLeave, MAX_UNLISTED);
  }

  /** Records that a peer has sent a request, and so is alive. */
  markSeen(id: NodeId): void {
    this.#unresponsive.delete(id);
    if (!this.#members.has(id)) evictOldest(this.#unlistedPeers.add(id), MAX_UNLISTED);
  }

  /** Records a delete for future members, and sends it once to each unlisted peer. `null` means all keys. */
  record(key: string | null): void {
    // A clear counts as more than `MAX_KEYS` deletes, so that a member that missed it clears its whole cache.
    this.#deleteCount += key === null ? MAX_KEYS + 1 : 1;
    if (key !== null && this.#recentDeletes.push(key) > MAX_KEYS) this.#recentDeletes.shift();
    const keys = key === null ? null : [key];
    for (const id of this.#unlistedPeers)
      this.#options.sendDelete(id, keys).catch(() => this.#unlistedPeers.delete(id));
  }

  /** Sends a delete to a member. Resolves when the member confirms or the attempt fails. */
  sendDelete(member: NodeId, keys: ReadonlySet<string> | null): Promise<void> {
    if (!this.#unresponsive.has(member)) return this.#send(member, keys);
    return this.#send(member, keys, UNRESPONSIVE_TIMEOUT_MS);
  }

  async #send(member: NodeId, keys: ReadonlySet<string> | null, timeoutMs?: number): Promise<void> {
    this.#inFlight++;
    try {
      await this.#options.sendDelete(member, keys && [...keys], timeoutMs);
      this.#unresponsive.delete(member);
    } catch (error) {
      if (this.#closed) return;
      if (this.#members.has(member) && isQuorateError(error, 'timeout')) this.#unresponsive.add(member);
      if (this.#members.has(member)) this.#queueRetry(member, keys);
      else this.#deleteCountAtLeave.delete(member);
      this.#options.onError(error);
    } finally {
      this.#inFlight--;
      this.#options.onSettled?.();
    }
  }

  close(): void {
    this.#closed = true;
    this.#cancelRetry?.();
  }

  #queueRetry(member: NodeId, keys: ReadonlySet<string> | null): void {
    const missed = this.#unconfirmedKeys.get(member);
    const mergedKeys = missed === null || keys === null ? null : new Set([...(missed ?? []), ...keys]);
    this.#unconfirmedKeys.set(member, mergedKeys !== null && mergedKeys.size > MAX_KEYS ? null : mergedKeys);
    const { clock, random } = this.#options;
    this.#cancelRetry ??= clock.after(backOffMs(BACK_OFF, 1, random), () => void this.#retry());
  }

  async #retry(): Promise<void> {
    this.#cancelRetry = null;
    const missed = [...this.#unconfirmedKeys];
    this.#unconfirmedKeys.clear();
    await Promise.all(missed.map(([member, keys]) => this.#send(member, keys)));
  }
}
