/**
 * Completes the counter deletions that a replica makes before it has caught up. If it was restored from a backup, or the
 * others did not list it, the subtotals that it deletes may have been absorbed since, even several times over. Their
 * tombstones then match nothing.
 *
 * So until a running peer has confirmed a write of this run, each deletion also stores a record of the subtotals that
 * it removed. A replica that has caught up finds the subtotal that holds their amounts by its origins, and writes a
 * tombstone for that part of it. All replicas compute the same tombstone, so the amount is subtracted only once.
 */
import { hasDot, newestCount, type CausalContext } from '../../../clock/context.ts';
import { isQuorateError } from '../../../core/errors.ts';
import type { Key } from '../../../core/key.ts';
import { isNodeId, type NodeId } from '../../../core/node-id.ts';
import { isCount } from '../../../core/parsing.ts';
import { replicaOf } from '../state.ts';
import { EARLY_DELETIONS, entriesBelow, type Entry } from '../store.ts';
import { CounterParts, parseOrigins, supersedes, type Subtotal } from '../types/counter.ts';
import { decodeValue, Site, type Replica } from '../types/type.ts';

/** A replica without peers never gets a confirmation, so its records would pile up. */
const MAX_RECORDS_ALONE = 1000;

/** A deleted subtotal: its last write, its `total`, and the part of it that no earlier deletion had removed. */
type Share = readonly [owner: NodeId, sequence: number, total: number, remaining: number, origins: readonly string[]];

export class EarlyDeletions {
  readonly #replica: Replica;
  readonly #records: Site;
  readonly #isAlone: () => boolean;
  #isConfirmed = false;

  constructor(replica: Replica, isAlone: () => boolean) {
    this.#replica = replica;
    this.#records = new Site(replica, EARLY_DELETIONS);
    this.#isAlone = isAlone;
    replica.deletingCounter = (location) => this.#record(location);
  }

  #record(location: Site): void {
    if (this.#isConfirmed || (this.#records.size >= MAX_RECORDS_ALONE && this.#isAlone())) return;
    const { store, actor } = this.#replica;
    const parts = new CounterParts(location.entries);
    const shares = Array.from(parts.subtotals.values())
      .filter((subtotal) => subtotal.owner !== actor && parts.hasAdditions(subtotal))
      .map((one): Share => [one.owner, one.sequence, one.total, parts.remaining(one), parts.originsOf(one)]);
    if (shares.length === 0) return;
    try {
      this.#records.at(`${actor} ${newestCount(store.context, actor)}`).write([location.path, shares]);
    } catch (error) {
      if (!isQuorateError(error, 'too-large')) throw error; // a counter with thousands of subtotals is still deleted
    }
  }

  /**
   * Called when this replica has all events of a peer. Completes the recorded deletions. If the peer is running, and so
   * has the group's values, the records that it has are no longer needed.
   */
  onCaughtUp(peerEvents: CausalContext, isRunning: boolean): void {
    const { store, actor } = this.#replica;
    this.#isConfirmed ||= isRunning && newestCount(peerEvents, actor) > 0;
    const node = store.find(EARLY_DELETIONS);
    for (const entry of node === undefined ? [] : Array.from(entriesBelow(node))) {
      const [path, shares] = parseRecord(entry);
      const location = new Site(this.#replica, path);
      for (const subtotal of new CounterParts(location.entries).subtotals.values())
        if (subtotal.origins !== undefined) completeDeletion(location, subtotal, shares);
      if (isRunning && hasDot(peerEvents, entry.actor, entry.count)) store.remove(entry);
    }
  }
}

/** Writes the tombstones that subtract the deleted shares from a subtotal that may have absorbed them. */
function completeDeletion(location: Site, container: Subtotal, deleted: readonly Share[]): void {
  const parts = new CounterParts(location.entries);
  const shares = deleted.filter(([owner]) => replicaOf(owner) === replicaOf(container.owner));
  const writeTombstone = (owner: NodeId, sequence: number, total: number): void => {
    if (!supersedes({ sequence, total }, parts.tombstones.get(owner))) return;
    location.write(
      [total, owner, sequence],
      parts.entriesOf(owner, ({ sumStart }) => sumStart === null),
    );
  };
  let [missed, isIncluded] = [0, false];
  for (const [owner, sequence, total, remaining, origins] of shares) {
    const absorbed = container.absorbed.find(([other]) => other === owner);
    isIncluded ||= origins.some((origin) => container.origins!.includes(origin));
    // The share's own tombstone matches, unless it was freed before the takeover arrived.
    if (absorbed?.[1] === sequence) writeTombstone(owner, sequence, total);
    else if (!parts.subtotals.has(owner) && !(absorbed && parts.isExcluded(absorbed, container))) missed += remaining;
  }
  if (!isIncluded || missed === 0) return;
  const [, sequence = container.sumStart, total = 0] = shares.find(([owner]) => owner === container.owner) ?? [];
  if (sequence >= container.sumStart) writeTombstone(container.owner, sequence, total + missed);
}

/** A malformed record counts as empty. */
function parseRecord(entry: Entry): [path: Key[], shares: Share[]] {
  const record = decodeValue(entry);
  if (!Array.isArray(record) || !Array.isArray(record[0]) || !Array.isArray(record[1])) return [[], []];
  const shares = (record[1] as unknown[]).flatMap((share): Share[] => {
    const [owner, sequence, total, remaining, origins] = Array.isArray(share) ? (share as unknown[]) : [];
    const isValid = isNodeId(owner) && isCount(sequence) && [total, remaining].every(Number.isSafeInteger);
    return isValid ? [[owner, sequence, total as number, remaining as number, parseOrigins(origins)]] : [];
  });
  return [record[0] as Key[], shares];
}
