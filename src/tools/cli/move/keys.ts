/** Implements `quorate kv copy`, which copies keys from one store to another. */
import { QuorateError } from '../../../core/errors.ts';
import { systemRandomId } from '../../../core/system.ts';
import { engineOf } from '../../../services/coordination/create-store.ts';
import type { Entry } from '../../../services/coordination/entry.ts';
import { parseCounter, skipAfterRestore } from '../../../services/coordination/recipes/id-blocks.ts';
import type { CoordinationStore as Store } from '../../../services/coordination/store.ts';
import { ItemsByReason, sameEngineError, tokenRollbackError, type MoveReport } from './report.ts';

const OWNED_BY_SESSION = 'held by a session, so not copied; stop the owner before you use the new store';
const CHANGED_DURING_COPY = 'changed during the copy; stop all writers, and copy again';
const VALUE_DIFFERS = 'the new store keeps its own value; to replace that, delete the key there and copy again';
const ONLY_IN_TARGET = 'only the new store has it; if it was deleted since an earlier copy, delete it there too';
const COUNTER_RAISED = 'the new store had a lower counter; if it has issued ids already, check them for duplicates';
const IDS_SKIPPED = 'the counter jumps over the ids that a restore may have lost';

/**
 * Copies the keys that belong to no session, in the order in which they were written. It never overwrites a value,
 * except to raise a counter of `IdBlocks`, so a repeat is harmless. Nor does it delete: a key that only the target has
 * may be a stale copy or the target's own, so the operator must decide.
 *
 * @param unsafe - accepts a target whose revisions, and therefore fencing tokens, are lower than the source's
 */
export async function copyKeys(from: Store, to: Store, unsafe: boolean): Promise<MoveReport> {
  const unresolved = new ItemsByReason();
  const warnings = new ItemsByReason();
  const firstListing = revisionsOf((await from.list('')).entries);
  const { entries, revision, owned } = await listUnowned(from);
  for (const key of owned) warnings.add(OWNED_BY_SESSION, key);
  await prepareTarget(from, to, revision, unsafe);
  // Copy only keys that are unchanged since the first listing. A newer key may belong to a session and yet be missing
  // from `owned`.
  const stable = entries.filter((entry) => firstListing.get(entry.key) === entry.revision);
  const existing = new Map((await to.list('')).entries.map((entry) => [entry.key, entry]));
  const known = new Set([...entries.map(({ key }) => key), ...((await engineOf(to)?.sessionKeys?.()) ?? [])]);
  for (const [key, entry] of existing)
    if (!known.has(key) && parseCounter(entry) === null) unresolved.add(ONLY_IN_TARGET, key);
  let copiedCount = 0;
  for (const entry of stable.sort((a, b) => Number(a.revision - b.revision))) {
    const targetEntry = existing.get(entry.key);
    const value = valueToWrite(entry, targetEntry, skipAfterRestore(from, revision, entry), {
      left: unresolved,
      warnings,
    });
    if (value === null) continue;
    await to.put(entry.key, value, { ifRevision: targetEntry?.revision ?? 0n });
    copiedCount++;
  }
  const before = revisionsOf(stable);
  const after = revisionsOf((await listUnowned(from)).entries);
  for (const key of new Set([...before.keys(), ...after.keys()]))
    if (before.get(key) !== after.get(key)) unresolved.add(CHANGED_DURING_COPY, key);
  const keys = stable.length;
  return {
    counts: { copied: copiedCount, keys },
    summary: `copied ${copiedCount} of ${keys} keys`,
    left: unresolved,
    warnings,
  };
}

function revisionsOf(entries: readonly Entry[]): Map<string, bigint> {
  return new Map(entries.map(({ key, revision }) => [key, revision]));
}

/** Lists the entries that belong to no session. `owned` holds the keys that do. */
async function listUnowned(store: Store): Promise<{ entries: Entry[]; revision: bigint; owned: Set<string> }> {
  const sessionKeys = await engineOf(store)?.sessionKeys?.();
  if (sessionKeys === undefined) {
    const message = `kv copy reads from members, databases and Redis, but not from ${store.engine}; use kv list and kv put`;
    throw new QuorateError('not-supported', message);
  }
  const owned = new Set(sessionKeys);
  const { entries, revision } = await store.list('');
  return { entries: entries.filter(({ key }) => !owned.has(key)), revision, owned };
}

/** Checks with one write that the target is another store, and that its revisions are above `revision`. */
async function prepareTarget(from: Store, to: Store, revision: bigint, unsafe: boolean): Promise<void> {
  await engineOf(to)?.raiseRevision?.(revision);
  await using session = await to.openSession();
  const probe = `quorate-copy-${systemRandomId()}`;
  const next = await to.put(probe, '', { session });
  if ((await from.get(probe)) !== null) throw sameEngineError();
  if (next <= revision && !unsafe)
    throw tokenRollbackError(`the new store is at revision ${next}, and the old one at ${revision}`);
}

/**
 * Returns the value to write to the target, or `null` to leave the target unchanged.
 *
 * @param skip - added to an id counter, to skip ids that may have been issued before the source was restored from a
 *   backup
 */
function valueToWrite(
  entry: Entry,
  targetEntry: Entry | undefined,
  skip: number,
  { left: unresolved, warnings }: Pick<MoveReport, 'left' | 'warnings'>,
): string | Uint8Array | null {
  const counter = parseCounter(entry);
  const targetCounter = targetEntry === undefined ? -1 : parseCounter(targetEntry);
  if (counter === null || targetCounter === null) {
    if (targetEntry === undefined) return entry.bytes;
    if (Buffer.compare(entry.bytes, targetEntry.bytes) !== 0) unresolved.add(VALUE_DIFFERS, entry.key);
    return null;
  }
  if (targetCounter >= counter + skip) return null;
  if (targetEntry !== undefined) warnings.add(COUNTER_RAISED, entry.key);
  if (skip > 0) warnings.add(IDS_SKIPPED, entry.key);
  return String(counter + skip);
}
