/**
 * Moves snapshots in and out of the journal, which stores them as checkpoints. The leader reads its checkpoint in
 * chunks, and a follower writes the chunks that it receives.
 */
import { QuorateError } from '../../core/errors.ts';
import type { Journal } from '../../core/journal.ts';
import type { ProtocolName } from '../../host/consensus/protocol-names.ts';
import { checkpoint } from '../../host/driver/checkpoint.ts';
import type { LeaderLogOutput } from './commands.ts';
import { encodeRecords, snapshotHeader } from './record-codec.ts';
import type { SnapshotHeader } from './state.ts';

/** How much of a checkpoint is read from the journal at a time, in bytes. */
const READ_BYTES = 256 * 1024;

/** A snapshot as it is stored and sent: the header, then the state machine's chunks. */
export async function* withHeader(
  header: SnapshotHeader,
  chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  yield snapshotHeader.encode(header);
  yield* chunks;
}

/** Reads chunks of the checkpoint for followers. The checkpoint's sequence number identifies the snapshot. */
export class CheckpointReader {
  readonly #journal: Journal;
  readonly #group: string;
  #sequence = -1;
  #index = 0;

  constructor(journal: Journal, group: string) {
    this.#journal = journal;
    this.#group = group;
  }

  /** Reads a chunk of the checkpoint at `index`. Returns `null` if the journal no longer has that checkpoint. */
  async read(index: number, offset: number, maxBytes: number): Promise<{ data: Uint8Array; done: boolean } | null> {
    const chunk = await this.#journal.readCheckpoint(this.#group, offset, maxBytes);
    if (chunk === null) return null;
    if (chunk.sequence !== this.#sequence) await this.#readHeader();
    if (chunk.sequence !== this.#sequence || this.#index !== index) return null;
    return { data: chunk.data, done: offset + chunk.data.length >= chunk.size };
  }

  async #readHeader(): Promise<void> {
    let bytes = READ_BYTES;
    for (;;) {
      const chunk = await this.#journal.readCheckpoint(this.#group, 0, bytes);
      const header = chunk === null ? undefined : snapshotHeader.decode(chunk.data);
      if (header !== undefined) {
        this.#sequence = chunk!.sequence;
        this.#index = header.index;
        return;
      }
      if (chunk === null || chunk.data.length >= chunk.size) return;
      bytes *= 2; // The header is incomplete (it may list many long addresses), so read more.
    }
  }
}

/** Streams the leader's snapshot into the journal chunk by chunk, so that it is never in memory as a whole. */
export class IncomingSnapshot {
  /** The last index that the snapshot covers. */
  readonly index: number;
  /** Resolves when the snapshot is durable. Rejects if the snapshot is abandoned or the journal fails. */
  readonly stored: Promise<void>;
  #nextChunk: { readonly data: Uint8Array; readonly done: boolean } | null = null;
  #onConsumed: (() => void) | null = null;
  #wakeReader: (() => void) | null = null;
  #isAbandoned = false;

  constructor(
    journal: Journal,
    group: string,
    { index, carry: retainedRecords }: LeaderLogOutput & { type: 'receiveSnapshot' },
    protocol: ProtocolName,
    check: (header: SnapshotHeader) => void,
  ) {
    this.index = index;
    // The local log does not contain the snapshot's last entry, so the whole log is discarded (Raft paper, figure 13,
    // rule 7).
    const options = { keepFrom: Infinity, carry: encodeRecords(group, retainedRecords, protocol) };
    this.stored = checkpoint(journal, group, this.#validatedChunks(check), options);
    // Avoids an unhandled rejection. The node attaches its handler after adding the first chunk.
    this.stored.catch(() => {});
  }

  /** Adds the next chunk. Calls `onConsumed` once the journal has consumed the chunk. */
  add(data: Uint8Array, done: boolean, onConsumed: () => void): void {
    this.#nextChunk = { data, done };
    this.#onConsumed = onConsumed;
    this.#wakeReader?.();
  }

  /** Abandons the snapshot, and leaves the journal unchanged. */
  abandon(): void {
    this.#isAbandoned = true;
    this.#wakeReader?.();
  }

  /**
   * Yields the snapshot's chunks after `check` has accepted the header. If `check` throws, the journal stays unchanged.
   */
  async *#validatedChunks(check: (header: SnapshotHeader) => void): AsyncGenerator<Uint8Array> {
    const { header, rest } = await snapshotHeader.open(this.#chunks());
    check(header);
    yield* withHeader(header, rest);
  }

  async *#chunks(): AsyncGenerator<Uint8Array> {
    for (;;) {
      while (this.#nextChunk === null && !this.#isAbandoned) {
        await new Promise<void>((resolve) => {
          this.#wakeReader = resolve;
        });
      }
      if (this.#isAbandoned)
        throw new QuorateError('snapshot-abandoned', 'the snapshot is no longer needed: the log has caught up');
      const { data, done } = this.#nextChunk!;
      this.#nextChunk = null;
      if (data.length > 0) yield data;
      this.#onConsumed?.();
      if (done) return;
    }
  }
}
