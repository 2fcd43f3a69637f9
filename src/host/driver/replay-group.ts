import { isPromise } from '../../core/callback-results.ts';
import { InvalidOptionError, QuorateError } from '../../core/errors.ts';
import type { Journal, JournalRecord } from '../../core/journal.ts';
import { isSealed } from '../../core/sealed.ts';
import { pendingCheckpoint } from './checkpoint.ts';
import { journalStateOf } from './journal-state.ts';

/** The total size of the records in the last replay of a group. */
export function replayedBytes(journal: Journal, group: string): number {
  return journalStateOf(journal).replayedBytes.get(group) ?? 0;
}

/**
 * Replays a group (one of the logs that share a journal): first its checkpoint, if any, then the later records. Before
 * reading, waits for any checkpoint that a closed node left in progress.
 */
export async function replayGroup(
  journal: Journal,
  group: string,
  replay: (record: JournalRecord) => void,
  restore?: (chunks: AsyncIterable<Uint8Array>) => Promise<void>,
): Promise<void> {
  let bytes = 0;
  await pendingCheckpoint(journal, group);
  for await (const item of checkReplay(journal.replay({ group }))) {
    checkItem(item);
    if (item.type === 'checkpoint') {
      if (item.group !== group) continue;
      const chunks = refuseEncryptedChunks(group, item.chunks);
      await restore?.(chunks);
      await chunks.return(); // releases a checkpoint that was not read to its end
    } else if (item.record.group === group) {
      refuseEncrypted(group, item.record.data);
      replay(item.record);
      bytes += item.record.data.length;
    }
  }
  if (bytes === replayedBytes(journal, group)) return; // a new group needs no map entry
  journalStateOf(journal).replayedBytes.set(group, bytes);
}

/** Checks that `for await` can read what a user's journal has returned. */
function checkReplay<Items>(items: Items, name = 'the result of journal.replay'): Items {
  if (Symbol.asyncIterator in Object(items) || Symbol.iterator in Object(items)) return items;
  // Avoids an unhandled rejection; the caller gets the error below instead.
  if (isPromise(items)) items.then(null, () => {});
  throw new InvalidOptionError(name, items, 'an async iterable, as an async generator returns');
}

function checkItem(item: unknown): void {
  const { type, record } = Object(item) as { readonly type?: unknown; readonly record?: unknown };
  if (type === 'checkpoint' || record) return;
  const allowed = "{ type: 'record', record } or { type: 'checkpoint', group, chunks }";
  throw new InvalidOptionError('an item of journal.replay', item, allowed);
}

/** Refuses data that is still encrypted, which no protocol can read. @throws QuorateError with code `journal-key` */
export function refuseEncrypted(group: string, data: Uint8Array): void {
  if (!isSealed(data)) return;
  const remedy = 'open it with its keys: the option encryption of openMember, an EncryptedJournal, or --key-file';
  throw new QuorateError('journal-key', `The journal of group ${group} is encrypted; ${remedy}`);
}

/** Like {@link refuseEncrypted}, but for a checkpoint. */
export async function* refuseEncryptedChunks(
  group: string,
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array, void, void> {
  let isFirst = true;
  for await (const chunk of checkReplay(chunks, 'chunks of a checkpoint from journal.replay')) {
    if (isFirst) refuseEncrypted(group, chunk);
    isFirst = false;
    yield chunk;
  }
}
