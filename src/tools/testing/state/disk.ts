import type { Clock } from '../../../core/clock.ts';
import type { CheckpointOptions, JournalRecord } from '../../../core/journal.ts';
import { MemoryJournal, type MemoryStore } from '../../../storage/memory.ts';

/** An append that is not durable yet. */
interface PendingAppend {
  readonly records: readonly JournalRecord[];
  readonly resolve: (done: Promise<void>) => void;
}

/** A journal in memory whose appends can take time, so that a crash can lose them. */
export class SlowJournal extends MemoryJournal {
  readonly #clock: Clock;
  readonly #delayMs: () => number;
  #writes: PendingAppend[] = [];

  /** @param delayMs - how long the next write takes */
  constructor(store: MemoryStore, clock: Clock, delayMs: () => number) {
    super({ store });
    this.#clock = clock;
    this.#delayMs = delayMs;
  }

  override append(records: readonly JournalRecord[]): Promise<void> {
    if (this.#writes.length === 0) {
      const ms = this.#delayMs();
      if (ms === 0) return super.append(records);
      this.#clock.after(ms, () => this.#flush());
    }
    return new Promise((resolve) => this.#writes.push({ records, resolve }));
  }

  override checkpoint(group: string, chunks: AsyncIterable<Uint8Array>, options: CheckpointOptions): Promise<void> {
    this.#flush(); // a checkpoint covers what was appended before it
    return super.checkpoint(group, chunks, options);
  }

  override close(): Promise<void> {
    this.#flush();
    return super.close();
  }

  /**
   * Simulates a crash. The journal is closed first, so the pending appends reject instead of being stored, as do all
   * later calls.
   */
  crash(): void {
    void super.close();
    this.#flush();
  }

  readonly #flush = (): void => {
    const writes = this.#writes;
    this.#writes = [];
    for (const { records, resolve } of writes) resolve(super.append(records));
  };
}
