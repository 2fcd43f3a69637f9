import { assertInvariant } from '../../../core/invariant.ts';
import { ROW_BYTES } from './history.ts';
import { FIRST_REVISION, headOf, rangeOf, ROW_FIELDS, type Row, type WritableStore } from './rows.ts';

/**
 * The hard size limit of every store, regardless of `maxBytes`. Do not change it: it decides which commands fail, so
 * replaying an existing log could give a different state.
 */
export const MAX_BYTES = 2 * 1024 ** 3;

/** The maximum number of revisions in the history. A watch that falls further behind must resync. */
const MAX_REVISIONS = 10_000;
/** The maximum size of the history, in bytes. */
export const MAX_HISTORY_BYTES = 64 * 1024 ** 2;

/**
 * Writes one revision: all changes of a command, which become visible together. A row is the tuple
 * `[value, created, modified, version, lease]`.
 */
export class RevisionWriter {
  readonly revision: number;
  readonly #state: WritableStore;
  /** The changes so far, in the history's `Changes` format, or `null` if there are none. */
  #changes: (string | Row | null)[] | null = null;
  #changedBytes = 0;

  constructor(state: WritableStore) {
    this.#state = state;
    this.revision = headOf(state).revision + 1;
  }

  /**
   * Writes a key, and updates the index of leased keys.
   *
   * @param lease - the id of the lease to attach the key to, or `''` for none
   */
  put(key: string, value: string, lease: string): void {
    const { rows, leaseNumbers, leased } = this.#state;
    if (lease !== '' && !leaseNumbers.has(lease)) throw refusal('session-lost', `there is no lease ${lease}`);
    const before = rows.get(key) ?? null;
    if (before !== null) this.#assertReplaceable(before);
    const created = before?.[ROW_FIELDS.created] ?? this.revision;
    const version = (before?.[ROW_FIELDS.version] ?? 0) + 1;
    const row: Row = [value, created, this.revision, version, lease];
    rows.set(key, row);
    // If the lease changes, move the key from the old lease's index entries to those of the new lease.
    const oldLease = before === null ? '' : before[ROW_FIELDS.lease];
    if (oldLease !== '' && oldLease !== lease) leased.delete(`${oldLease} ${key}`);
    if (lease !== '' && oldLease !== lease) leased.set(`${lease} ${key}`, true);
    this.#recordChange(key, before);
    // A new key adds its own length and the row overhead. An existing key only replaces its old value.
    this.#changedBytes += value.length - (before === null ? -key.length - ROW_BYTES : before[ROW_FIELDS.value].length);
  }

  /** Deletes a key. Returns whether it existed. */
  delete(key: string): boolean {
    const { rows, leased } = this.#state;
    const before = rows.get(key);
    if (before === undefined) return false;
    this.#assertReplaceable(before);
    rows.delete(key);
    if (before[ROW_FIELDS.lease] !== '') leased.delete(`${before[ROW_FIELDS.lease]} ${key}`);
    this.#recordChange(key, before);
    this.#changedBytes -= key.length + before[ROW_FIELDS.value].length + ROW_BYTES;
    return true;
  }

  #assertReplaceable(row: Row): void {
    const lease = row[ROW_FIELDS.lease];
    assertInvariant(row[ROW_FIELDS.modified] <= this.revision, 'the revision of a key never falls');
    assertInvariant(lease === '' || this.#state.leaseNumbers.has(lease), 'no key belongs to an ended lease');
  }

  #recordChange(key: string, before: Row | null): void {
    if (this.#changes !== null) this.#changes.push(key, before);
    else this.#changes = [key, before]; // pushing onto an empty array would use twice the memory
  }

  /** Deletes a lease and all its keys. Returns whether the lease existed. */
  revoke(lease: string): boolean {
    const { leases, leaseNumbers, leased } = this.#state;
    const number = leaseNumbers.get(lease);
    if (number === undefined) return false;
    const prefix = `${lease} `;
    for (const key of leased.keys(rangeOf(prefix))) this.delete(key.slice(prefix.length));
    leases.delete(number);
    leaseNumbers.delete(lease);
    assertInvariant(leases.size === leaseNumbers.size, 'each lease has one sequence number');
    return true;
  }

  /** Commits the revision if anything changed. Returns the store's latest revision. */
  commit(): number {
    if (this.#changes === null) return this.revision - 1;
    const { history, writes, bytes, historyBytes } = this.#state;
    assertInvariant(this.revision === FIRST_REVISION + writes.value + 1, 'each revision follows the previous one');
    if (bytes.add(this.#changedBytes) > MAX_BYTES && this.#changedBytes > 0) {
      throw refusal('store-full', `the store has its limit of ${MAX_BYTES} bytes; delete keys`);
    }
    historyBytes.add(history.add(this.revision, this.#changes));
    writes.add();
    // Always keep the latest revision, however large it is.
    while (history.size > MAX_REVISIONS || (historyBytes.value > MAX_HISTORY_BYTES && history.size > 1)) {
      compactOldest(this.#state);
    }
    return this.revision;
  }
}

/** Removes the oldest revision from the history. */
export function compactOldest({ history, historyBytes, forgotten: compactedCount }: WritableStore): void {
  historyBytes.add(-history.forget(FIRST_REVISION + compactedCount.add()));
}

/** Creates the error that rejects a command. A rejected command has no effect. */
export function refusal(code: string, message: string): Error {
  return Object.assign(new Error(message), { code });
}
