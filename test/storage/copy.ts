import type { Journal } from '../../src/entries/core.ts';
import { MemoryJournal } from '../../src/entries/storage/memory.ts';

/** Copies a journal's contents into memory, as a stand-in for a backup. */
export async function copyOf(journal: Journal): Promise<MemoryJournal> {
  const copy = new MemoryJournal();
  for await (const item of journal.replay()) {
    if (item.type === 'record') await copy.append([item.record]);
    else await copy.checkpoint(item.group, item.chunks, { keepFrom: Infinity, carry: [] });
  }
  return copy;
}
