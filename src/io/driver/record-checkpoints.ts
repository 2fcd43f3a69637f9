import { joinBytes } from '../../base/core/bytes.js';
import type { Journal, JournalRecord } from '../../base/core/journal.js';
import { reporter, type Report } from '../../base/core/report.js';
import { encodeBlock } from './blocks.js';
import { checkpoint } from './checkpoint.js';
import { isRoutine } from './node-events.js';

/** How much of a checkpoint is handed over at a time: little enough that messages do not wait for long. */
const CHUNK_BYTES = 64 * 1024;

/** Records as the chunks of a checkpoint, each record behind its length. They are asked for while the checkpoint is written. */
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

/** What {@link RecordCheckpoints} are made with. */
export interface RecordCheckpointsOptions {
  readonly journal: Journal;
  readonly group: string;
  /** After how many bytes of records there is a checkpoint; or after as many as the last one had, if that is more. */
  readonly everyBytes: number;
  /** The present state, for a checkpoint. */
  readonly chunks: () => AsyncIterable<Uint8Array>;
  /** Gets the error of a checkpoint that failed: the journal grows meanwhile. Default: a warning of the process. */
  readonly report?: Report;
}

/** Keeps the journal of a group without a log short: replaces it by a checkpoint of the state from time to time. */
export class RecordCheckpoints {
  readonly #options: RecordCheckpointsOptions;
  readonly #report: Report;
  #bytesSince = 0;
  #bytesOfLast = 0;
  #isWriting = false;

  constructor(options: RecordCheckpointsOptions) {
    this.#options = options;
    this.#report = options.report ?? reporter({}, 'a checkpoint of the journal failed');
  }

  /** Records were handed to the journal, and the state has them: begins a checkpoint when it is time for one. */
  appended(records: readonly JournalRecord[]): void {
    const { journal, group, everyBytes } = this.#options;
    for (const { data } of records) this.#bytesSince += data.length;
    if (this.#isWriting || this.#bytesSince < Math.max(everyBytes, this.#bytesOfLast)) return;
    this.#isWriting = true;
    this.#bytesSince = 0;
    const end = (error?: unknown): void => {
      this.#isWriting = false;
      if (error !== undefined && !isRoutine(error)) this.#report(error);
    };
    // One that fails leaves the journal as it is, or ends it: then the next append says so.
    checkpoint(journal, group, this.#chunks(), { keepFrom: Infinity, carry: [] }).then(() => end(), end);
  }

  async *#chunks(): AsyncGenerator<Uint8Array> {
    this.#bytesOfLast = 0;
    for await (const chunk of this.#options.chunks()) {
      this.#bytesOfLast += chunk.length;
      yield chunk;
    }
  }
}
