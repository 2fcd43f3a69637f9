import { expect } from 'vitest';
import type { MemoryJournal } from '../../../../src/entries/storage/memory.ts';
import { type AnyCommitProtocol } from '../../../../src/entries/transaction/commit.ts';
import { CommitJournal } from '../../../../src/services/transaction/commit/journal.ts';

export async function recover(journal: MemoryJournal, protocol: AnyCommitProtocol, id: string) {
  const state = protocol.initialState(id);
  return {
    state,
    opened: await CommitJournal.recover(journal, protocol.name, protocol, state, () => expect.unreachable()),
  };
}
