import { evictOldest } from '../../../base/collections/evict.js';
import type { Cancel, Clock } from '../../../base/core/clock.js';
import { isQuorateError } from '../../../base/core/errors.js';
import type { NodeId } from '../../../base/core/node-id.js';
import { backOffMs } from '../../../base/waiting/index.js';

/** Beyond so many a member forgets everything instead. */
const MOST_KEYS = 1000;
/** How many guests, and how many former members, are remembered. */
const MOST_UNLISTED = 100;
/** How long a caller waits for a member that has timed out before: enough for a nearby one that is back. */
const SILENT_WAIT_MS = 50;
/** Pauses do not grow: a member that comes back serves deleted values until it is asked again. */
const BACK_OFF = { backoffMs: 1000, maxBackoffMs: 1000 };

/** What {@link Deletes} works with. */
interface DeletesOptions {
  readonly clock: Clock;
  readonly random: (() => number) | undefined;
  /** Asks a member to forget keys, `null` for all, and waits until it did. */
  readonly tell: (member: NodeId, keys: readonly string[] | null, timeoutMs?: number) => Promise<unknown>;
  readonly onError: (error: unknown) => void;
}

/** Makes every member forget what was deleted. A member that does not confirm is asked again within a second. */
export class Deletes {
  readonly #options: DeletesOptions;
  /** What members have not confirmed; `null` stands for all keys. */
  readonly #missed = new Map<NodeId, Set<string> | null>();
  /** Members that have timed out, and sent nothing since. */
  readonly #silent = new Set<NodeId>();
  #members: ReadonlySet<NodeId> = new Set();
  /** Unlisted processes that have sent a request: by their own lists they may own keys. */
  readonly #guests = new Set<NodeId>();
  /** The last keys that this member has deleted, and how many it has deleted in all. */
  readonly #recent: string[] = [];
  #count = 0;
  /** That count at the time when a member left the list, if it had confirmed all. */
  readonly #leftAt = new Map<NodeId, number>();
  #cancel: Cancel | null = null;
  #closed = false;

  constructor(options: DeletesOptions) {
    this.#options = options;
  }

  /** The members that have not confirmed all. */
  get behind(): readonly NodeId[] {
    return [...new Set([...this.#missed.keys(), ...this.#silent])];
  }

  /** Sets the other members. Those that are new or back get what was deleted without them. */
  list(members: readonly NodeId[]): void {
    const before = this.#members;
    this.#members = new Set(members);
    for (const id of before) if (!this.#members.has(id) && !this.#missed.delete(id)) this.#leftAt.set(id, this.#count);
    for (const id of this.#silent) if (!this.#members.has(id)) this.#silent.delete(id);
    for (const id of members) {
      const count = before.has(id) ? 0 : this.#count - (this.#leftAt.get(id) ?? 0);
      if (count > 0) void this.#send(id, count > MOST_KEYS ? null : new Set(this.#recent.slice(-count)));
      this.#leftAt.delete(id);
      this.#guests.delete(id);
    }
    evictOldest(this.#leftAt, MOST_UNLISTED);
  }

  /** A process has sent a request. */
  meet(id: NodeId): void {
    this.#silent.delete(id);
    if (!this.#members.has(id)) evictOldest(this.#guests.add(id), MOST_UNLISTED);
  }

  /** Keeps a delete for later members, and sends it to each guest once. `null` stands for all keys. */
  record(key: string | null): void {
    this.#count += key === null ? MOST_KEYS + 1 : 1;
    if (key !== null && this.#recent.push(key) > MOST_KEYS) this.#recent.shift();
    const keys = key === null ? null : [key];
    for (const id of this.#guests) this.#options.tell(id, keys).catch(() => this.#guests.delete(id));
  }

  /** Resolves when the member has confirmed, or could not. */
  tell(member: NodeId, keys: ReadonlySet<string> | null): Promise<void> {
    if (!this.#silent.has(member)) return this.#send(member, keys);
    return this.#send(member, keys, SILENT_WAIT_MS);
  }

  async #send(member: NodeId, keys: ReadonlySet<string> | null, timeoutMs?: number): Promise<void> {
    try {
      await this.#options.tell(member, keys && [...keys], timeoutMs);
      this.#silent.delete(member);
    } catch (error) {
      if (this.#closed) return;
      if (this.#members.has(member) && isQuorateError(error, 'timeout')) this.#silent.add(member);
      if (this.#members.has(member)) this.#miss(member, keys);
      else this.#leftAt.delete(member);
      this.#options.onError(error);
    }
  }

  close(): void {
    this.#closed = true;
    this.#cancel?.();
  }

  #miss(member: NodeId, keys: ReadonlySet<string> | null): void {
    const missed = this.#missed.get(member);
    const all = missed === null || keys === null ? null : new Set([...(missed ?? []), ...keys]);
    this.#missed.set(member, all !== null && all.size > MOST_KEYS ? null : all);
    const { clock, random } = this.#options;
    this.#cancel ??= clock.after(backOffMs(BACK_OFF, 1, random), () => void this.#retry());
  }

  async #retry(): Promise<void> {
    this.#cancel = null;
    const missed = [...this.#missed];
    this.#missed.clear();
    await Promise.all(missed.map(([member, keys]) => this.#send(member, keys)));
  }
}
