import { expect } from 'vitest';
import type { MemoryJournal } from '../../../../src/entries/storage/memory.js';
import { type AnyCommitProtocol } from '../../../../src/entries/transaction/commit.js';
import { CommitJournal } from '../../../../src/services/transaction/commit/journal.js';

export async function recover(journal: MemoryJournal, protocol: AnyCommitProtocol, id: string) {
  const state = protocol.initialState(id);
  return {
    state,
    opened: await CommitJournal.recover(journal, protocol.name, protocol, state, () => expect.unreachable()),
  };
}
