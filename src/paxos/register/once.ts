/**
 * Deduplicates retried changes (the option `once`). Along with its value, a register stores each recent client's last
 * sequence number, and as many of their results as fit.
 */
import { sizeOf } from '../../core/codec/plain-size.ts';
import type { Result } from './changes.ts';
import type { Once } from './commands.ts';
import type { Content } from './messages.ts';
import type { ResolvedRegisterOptions } from './options.ts';

/**
 * A register's `applied` map holds the last change of each proposer and each client. Client keys get this prefix. Node
 * ids have no spaces, so the two kinds of key cannot collide.
 */
export const CLIENT_PREFIX = 'client ';

/**
 * The maximum bytes of results that a register caches to answer retries. Kept small, because the cache is
 * stored with every change.
 */
const MAX_REPLY_BYTES = 64 * 1024;

/** The size of a client's entry in `applied`, without the client's name. */
const ENTRY_BYTES = 21;
/** The size of a stored reply, without the client's name and the result. */
const REPLY_BYTES = 31;

/**
 * Detects retries by tracking the last change of each client of a register. One instance serves one batch of changes.
 */
export class ClientTable {
  readonly #limits: Pick<ResolvedRegisterOptions, 'minClients' | 'maxClients'>;
  /** The round of the last change of each proposer. */
  readonly #proposers: Record<string, number> = {};
  /**
   * The last sequence number of each client, oldest first. Negated if the change failed, so that a delayed duplicate
   * cannot succeed later.
   */
  readonly #sequences = new Map<string, number>();
  /** The cached result of each client's last change. */
  readonly #replies = new Map<string, unknown>();
  isChanged = false;

  constructor({ value, applied, replies }: Content, limits: ResolvedRegisterOptions) {
    this.#limits = limits;
    for (const [name, last] of Object.entries(applied)) {
      if (name.startsWith(CLIENT_PREFIX)) this.#sequences.set(name.slice(CLIENT_PREFIX.length), last);
      else this.#proposers[name] = last;
    }
    // Stored format: content written before version 0.4 has no cached `replies`. In that case, treat the current value
    // as the most recent client's result. The other clients' results are unknown.
    for (const reply of replies ?? this.#newestClients(1).map((client) => ({ client })))
      this.#replies.set(reply.client, 'value' in reply ? reply.value : value);
  }

  /**
   * The bytes that the value must leave free for deduplication records. The records of all proposers and of the
   * `minClients` most recent clients are never evicted to make space for a large value.
   */
  get reservedBytes(): number {
    const clients = this.#newestClients(this.#limits.minClients);
    return clients.reduce((bytes, client) => bytes + ENTRY_BYTES + client.length, sizeOf(this.#proposers));
  }

  /** The result for a change that the client has already made; `null` if the change is new. */
  earlierResult({ client, sequence }: Once): Result | null {
    const last = this.#sequences.get(client) ?? 0;
    if (Math.abs(last) < sequence) return null;
    if (last === -sequence)
      return { value: null, failure: 'rejected', cause: 'it was rejected when it was first made' };
    if (last !== sequence || !this.#replies.has(client)) return { value: null, failure: 'superseded', cause: null };
    return { value: this.#replies.get(client), failure: null, cause: null };
  }

  recordResult({ client, sequence }: Once, { value, failure }: Result): void {
    const failed = failure !== null;
    this.#sequences.delete(client);
    this.#sequences.set(client, failed ? -sequence : sequence);
    if (failed) this.#replies.delete(client);
    else this.#replies.set(client, value);
    this.isChanged = true;
  }

  /** Forgets all clients. The records of the proposers stay: a proposer may still be unsure of its last attempt. */
  forgetClients(): void {
    this.isChanged ||= this.#sequences.size > 0;
    this.#sequences.clear();
    this.#replies.clear();
  }

  /** The next content of the register. To fit into `maxBytes`, it omits old replies first, and then old clients. */
  contentWith(value: unknown, maxBytes: number): Content {
    const applied = { ...this.#proposers };
    if (this.#sequences.size === 0) return { value, applied };
    let freeBytes = maxBytes - sizeOf(value) - sizeOf(applied);
    const clients: string[] = [];
    for (const client of this.#newestClients(this.#limits.maxClients)) {
      freeBytes -= ENTRY_BYTES + client.length;
      if (freeBytes < 0 && clients.length >= this.#limits.minClients) break;
      clients.push(client);
    }
    const replies = this.#repliesTo(clients, value, freeBytes);
    for (const client of clients.reverse()) applied[CLIENT_PREFIX + client] = this.#sequences.get(client)!;
    return { value, applied, replies };
  }

  /** The cached results of `clients` that fit into `maxBytes`, oldest first. `clients` is ordered newest first. */
  #repliesTo(clients: readonly string[], current: unknown, maxBytes: number): NonNullable<Content['replies']> {
    const replies = [];
    let [valueBytes, otherBytes] = [0, 0];
    for (const client of clients.filter((name) => this.#replies.has(name))) {
      const value = this.#replies.get(client);
      valueBytes += value === current ? 0 : sizeOf(value);
      otherBytes += REPLY_BYTES + client.length;
      // Always kept: a reply equal to the register's value stores only the client's name.
      const isLatest = replies.length === 0 && value === current;
      if (!isLatest && (valueBytes > MAX_REPLY_BYTES || valueBytes + otherBytes > maxBytes)) break;
      replies.push(value === current ? { client } : { client, value });
    }
    return replies.reverse();
  }

  /** The most recently active clients, newest first. */
  #newestClients(count: number): string[] {
    return [...this.#sequences.keys()].slice(-count).reverse();
  }
}
