/**
 * Delivers the deletes of a `FleetCache` to the other members, including members that are temporarily unreachable or
 * that join later.
 */
import type { Clock } from '../../../core/clock.ts';
import { evictOldest } from '../../../core/collections/evict.ts';
import type { NodeId } from '../../../core/node-id.ts';
import { MAX_KEYS, Outbox, type Keys } from './outbox.ts';

/**
 * The maximum number of tracked peers that are not in the member list. The same limit applies separately to former
 * members.
 */
const MAX_UNLISTED = 100;
/** How long a closing cache sends a backlog key by key. The rest of its three seconds is for two rounds of clears. */
const CLOSING_BACKLOG_MS = 1000;

/** Options of {@link Invalidator}. */
interface InvalidatorOptions {
  readonly clock: Clock;
  readonly random: (() => number) | undefined;
  /** Asks a member to delete keys (`null` for all), and resolves when the member confirms. */
  readonly sendDelete: (member: NodeId, keys: readonly string[] | null) => Promise<unknown>;
  /** If the transport is connecting to a member, returns a promise for the end of that attempt. */
  readonly connecting?: (member: NodeId) => Promise<unknown> | undefined;
  readonly onError: (error: unknown) => void;
  /** Called when an attempt has ended. */
  readonly onSettled?: () => void;
}

/** Keeps an {@link Outbox} for each peer, through which every delete goes, and a log of deletes for future members. */
export class Invalidator {
  readonly #options: InvalidatorOptions;
  readonly #members = new Map<NodeId, Outbox>();
  /** Peers that sent a request but are not in this member's list. They may own keys according to their own lists. */
  readonly #unlistedPeers = new Map<NodeId, Outbox>();
  /** The keys that this member deleted most recently. */
  readonly #recentDeletes: string[] = [];
  #deleteCount = 0;
  /**
   * The value of `#deleteCount` when each former member left, if it had confirmed every delete. If it rejoins, it needs
   * only the later deletes.
   */
  readonly #deleteCountAtLeave = new Map<NodeId, number>();
  #hasMembers = false;
  #urgentAt = Infinity;

  constructor(options: InvalidatorOptions) {
    this.#options = options;
  }

  /** The members with unconfirmed deletes. */
  get behind(): readonly NodeId[] {
    return [...this.#members].filter(([, outbox]) => outbox.failure !== null).map(([id]) => id);
  }

  /** Whether all members have confirmed all deletes. */
  get isConfirmed(): boolean {
    if (!this.#hasMembers) return this.#deleteCount === 0;
    return [...this.#members.values()].every((outbox) => outbox.isConfirmed);
  }

  /** Sets the list of other members. New and returning members are sent the deletes that they missed. */
  setMembers(members: readonly NodeId[], isKnown = true): void {
    this.#hasMembers = isKnown;
    const listed = new Set(members);
    for (const [id, outbox] of this.#members) {
      if (listed.has(id)) continue;
      if (outbox.isConfirmed) this.#deleteCountAtLeave.set(id, this.#deleteCount);
      outbox.close();
      this.#members.delete(id);
    }
    for (const id of listed) if (!this.#members.has(id)) this.#addMember(id);
    evictOldest(this.#deleteCountAtLeave, MAX_UNLISTED);
  }

  /** Records that a peer has sent a request, and so is alive. */
  markSeen(id: NodeId): void {
    this.#outboxOf(id).markResponsive();
  }

  /** Records a delete for future members, and sends it to each unlisted peer. `null` means all keys. */
  record(key: string | null): void {
    // A clear counts as more than `MAX_KEYS` deletes, so that a member that missed it clears its whole cache.
    this.#deleteCount += key === null ? MAX_KEYS + 1 : 1;
    if (key !== null && this.#recentDeletes.push(key) > MAX_KEYS) this.#recentDeletes.shift();
    for (const outbox of this.#unlistedPeers.values()) void outbox.send(key === null ? null : [key]);
  }

  /** Sends a delete to a member. Resolves when the member confirms or the attempt fails. */
  async sendDelete(member: NodeId, keys: Keys): Promise<void> {
    const isListed = this.#members.has(member); // after an empty list, the hash ring still names the old members
    const outbox = this.#outboxOf(member);
    await outbox.send(keys);
    if (!isListed && outbox.failure !== null) this.#options.onError(outbox.failure.error);
  }

  /** Announces `close`. A backlog that is still large a second from now is replaced by a clear. */
  prepareClose(): void {
    this.#urgentAt = this.#options.clock.now() + CLOSING_BACKLOG_MS;
  }

  close(): void {
    for (const outbox of [...this.#members.values(), ...this.#unlistedPeers.values()]) outbox.close();
  }

  #outboxOf(id: NodeId): Outbox {
    const outbox = this.#members.get(id) ?? this.#unlistedPeers.get(id) ?? this.#createOutbox(id);
    if (!this.#members.has(id)) evictOldest(this.#unlistedPeers.set(id, outbox), MAX_UNLISTED);
    return outbox;
  }

  #addMember(id: NodeId): void {
    const outbox = this.#unlistedPeers.get(id) ?? this.#createOutbox(id);
    const missedCount = this.#deleteCount - (this.#deleteCountAtLeave.get(id) ?? 0);
    this.#members.set(id, outbox);
    this.#unlistedPeers.delete(id);
    this.#deleteCountAtLeave.delete(id);
    if (missedCount > 0) void outbox.send(missedCount > MAX_KEYS ? null : this.#recentDeletes.slice(-missedCount));
  }

  #createOutbox(id: NodeId): Outbox {
    const { clock, random, sendDelete, connecting, onError, onSettled } = this.#options;
    const outbox = new Outbox({
      clock,
      random,
      request: (keys) => sendDelete(id, keys),
      connecting: () => connecting?.(id),
      isUrgent: () => clock.now() >= this.#urgentAt,
      onIdle: () => onSettled?.(),
      onError: (error) => {
        if (this.#members.get(id) === outbox) return onError(error);
        outbox.close(); // an unlisted peer may have stopped, so it is forgotten until its next request
        if (this.#unlistedPeers.get(id) === outbox) this.#unlistedPeers.delete(id);
      },
    });
    return outbox;
  }
}
