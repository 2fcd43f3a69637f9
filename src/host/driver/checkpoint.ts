/**
 * Helpers for writing and reading checkpoints. A checkpoint is a snapshot that replaces the older records of one group,
 * which is one of the logs that share a journal.
 */
import { QuorateError } from '../../core/errors.ts';
import type { CheckpointOptions, CheckpointPiece, Journal } from '../../core/journal.ts';
import { checkWrite } from './check-methods.ts';
import { journalStateOf } from './journal-state.ts';

/** Calls `Journal.checkpoint`, and records the call so that a node can wait for it. @group Inner */
export function checkpoint(
  journal: Journal,
  group: string,
  chunks: AsyncIterable<Uint8Array>,
  options: CheckpointOptions,
): Promise<void> {
  const groups = journalStateOf(journal).pendingCheckpoints;
  const stored = checkWrite('checkpoint', journal.checkpoint(group, chunks, options));
  const ended = Promise.allSettled([groups.get(group), stored]).then(() => {
    if (groups.get(group) === ended) groups.delete(group);
  });
  groups.set(group, ended);
  return stored;
}

/**
 * Returns a promise that resolves when the group has no checkpoint in progress; `undefined` if it has none now. A
 * journal writes one checkpoint at a time, and an abandoned checkpoint takes a moment to end. The checkpoint of a
 * closed node may still truncate the log, so the next node must wait before it reads the log.
 */
export function pendingCheckpoint(journal: Journal, group: string): Promise<void> | undefined {
  return journalStateOf(journal).pendingCheckpoints.get(group);
}

/** How many bytes of a checkpoint are read from the journal and processed in one turn of the event loop. */
const READ_BYTES = 64 * 1024;

/** Yields the bytes of a group's current checkpoint. Throws if a newer checkpoint replaces it during the read. */
export function checkpointChunks(journal: Journal, group: string): AsyncGenerator<Uint8Array> {
  return chunksOf((offset) => journal.readCheckpoint(group, offset, READ_BYTES));
}

/** Like {@link checkpointChunks}, but gets each chunk from `read`. */
export async function* chunksOf(read: (offset: number) => Promise<CheckpointPiece | null>): AsyncGenerator<Uint8Array> {
  let offset = 0;
  let sequence: number | undefined;
  for (;;) {
    const chunk = await read(offset);
    if (chunk === null || (sequence !== undefined && chunk.sequence !== sequence)) {
      throw new QuorateError('checkpoint-replaced', 'the checkpoint was replaced while it was being read');
    }
    sequence = chunk.sequence;
    offset += chunk.data.length;
    if (chunk.data.length > 0) yield chunk.data;
    if (offset >= chunk.size) return;
  }
}
