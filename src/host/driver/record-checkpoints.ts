import { joinBytes } from '../../core/bytes.ts';
import type { Journal, JournalRecord } from '../../core/journal.ts';
import { type Report, Reporter } from '../../core/report.ts';
import { encodeBlock } from './blocks.ts';
import { checkpoint } from './checkpoint.ts';
import { isExpectedError } from './node-events.ts';
import { replayedBytes } from './replay-group.ts';

/** The target size of a checkpoint chunk: small enough that encoding a chunk does not delay messages for long. */
const CHUNK_BYTES = 64 * 1024;

/** Packs length-prefixed records into checkpoint chunks. Reads `records` lazily, while the checkpoint is written. */
export async function* recordChunks(records: Iterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let parts: Uint8Array[] = [];
  let bytes = 0;
  for (const record of records) {
    const block = encodeBlock(record);
    parts.push(block);
    bytes += block.length;
    if (bytes < CHUNK_BYTES) continue;
    yield joinBytes(parts);
    parts = [];
    bytes = 0;
  }
  yield joinBytes(parts);
}

/** Options of {@link RecordCheckpoints}. */
export interface RecordCheckpointsOptions {
  readonly journal: Journal;
  readonly group: string;
  /** How many appended bytes trigger a checkpoint. If the last checkpoint was larger, its size applies instead. */
  readonly everyBytes: number;
  /** Encodes the current state as the chunks of a checkpoint. */
  readonly chunks: () => AsyncIterable<Uint8Array>;
  /** Reports a failed checkpoint. The journal grows until a checkpoint succeeds. Default: a process warning. */
  readonly report?: Report;
}

/**
 * Compacts the journal records of a protocol that stores plain state instead of log entries, by periodically replacing
 * the records with a checkpoint.
 */
export class RecordCheckpoints {
  readonly #options: RecordCheckpointsOptions;
  readonly #report: Report;
  /**
   * The bytes appended since the last checkpoint, including those from before a restart. Otherwise a node that restarts
   * often would never compact its journal.
   */
  #bytesSinceCheckpoint: number;
  #lastCheckpointBytes = 0;
  #isWriting = false;

  constructor(options: RecordCheckpointsOptions) {
    this.#options = options;
    this.#bytesSinceCheckpoint = replayedBytes(options.journal, options.group);
    this.#report = options.report ?? new Reporter({}).failures('a checkpoint of the journal failed');
  }

  /** Starts a checkpoint when due. Call this after the records were applied to the state and passed to the journal. */
  appended(records: readonly JournalRecord[]): void {
    const { journal, group, everyBytes } = this.#options;
    for (const { data } of records) this.#bytesSinceCheckpoint += data.length;
    const isDue = this.#bytesSinceCheckpoint >= Math.max(everyBytes, this.#lastCheckpointBytes);
    if (this.#isWriting || !(isDue || journal.wantedCheckpoint?.(group))) return;
    this.#isWriting = true;
    this.#bytesSinceCheckpoint = 0;
    const onDone = (error?: unknown): void => {
      this.#isWriting = false;
      if (error !== undefined && !isExpectedError(error)) this.#report(error);
    };
    // The checkpoint replaces all records, so none are kept or carried over. After a failed checkpoint the journal is
    // either unchanged or has failed too, which the next append reports.
    checkpoint(journal, group, this.#chunks(), { keepFrom: Infinity, carry: [] }).then(() => onDone(), onDone);
  }

  async *#chunks(): AsyncGenerator<Uint8Array> {
    this.#lastCheckpointBytes = 0;
    for await (const chunk of this.#options.chunks()) {
      this.#lastCheckpointBytes += chunk.length;
      yield chunk;
    }
  }
}
