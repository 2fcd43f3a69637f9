/**
 * Writes a checkpoint to a temporary file, renames it into place, and then frees the files that it replaces. The
 * boundary of a checkpoint is the journal position up to which it replaces records.
 */
import { join } from 'node:path';
import { checkBytes } from '../../core/bytes.ts';
import { assertInvariant } from '../../core/invariant.ts';
import type { CheckpointOptions } from '../../core/journal.ts';
import { Interruptible } from '../../core/waiting/index.ts';
import type { BatchWriter } from './batch-writer.ts';
import { CheckpointDataWriter, CheckpointFile, checkpointPath, type CheckpointFooter } from './checkpoint-file.ts';
import { eraseRetired, protectionOfFile } from './erase.ts';
import { FileInUseError, type OpenFile } from './file-layer.ts';
import type { GroupState } from './group-state.ts';
import { METADATA_NAME, TEMPORARY_SUFFIX, writeMetadata } from './metadata.ts';
import { requestCheckpoints, reclaim } from './reclaim.ts';
import type { JournalState } from './store.ts';
import { checkpointSpaceError } from './system-failure.ts';

/** The checkpoint metadata that is fixed at the time of the call. */
interface CheckpointPlan {
  readonly group: GroupState;
  readonly options: CheckpointOptions;
  readonly sequence: number;
  /** The position after the last record appended before the call. */
  readonly boundary: number;
  /** The highest index allowed for the next entry, based on the entries before the boundary. */
  readonly next: number;
}

/** Writes checkpoints and frees what they supersede. */
export class CheckpointWriter {
  readonly #journal: JournalState;
  readonly #batches: BatchWriter;
  readonly #running = new Set<Promise<unknown>>();
  /** The running checkpoints whose data is complete, so that they wait only for the disk. */
  readonly #committing = new Set<Promise<unknown>>();
  /** One per running checkpoint. Lets `stop` interrupt the wait for the next chunk. */
  readonly #chunkWaits = new Set<Interruptible>();
  /** The reason passed to `stop`. Once set, checkpoints no longer wait for chunks. */
  #stopReason: Error | undefined;
  /** Serializes space reclamation, which rewrites the metadata and modifies the segment list. */
  #reclaiming: Promise<unknown> = Promise.resolve();
  /** Whether a power loss could bring back a file that a checkpoint has replaced. */
  #hasUnsyncedRemovals = false;
  /** The paths of superseded checkpoints that are still on the disk. */
  readonly #supersededPaths = new Set<string>();

  constructor(journal: JournalState, batches: BatchWriter) {
    this.#journal = journal;
    this.#batches = batches;
  }

  /** Implements the journal's `checkpoint`. The arguments must already be validated. */
  write(group: GroupState, chunks: AsyncIterable<Uint8Array>, options: CheckpointOptions): Promise<void> {
    const plan: CheckpointPlan = {
      group,
      options,
      sequence: (group.checkpoint?.footer.sequence ?? 0) + 1,
      boundary: this.#batches.end,
      next: Math.max(group.next, options.keepFrom),
    };
    return track(this.#running, this.#write(plan, chunks));
  }

  /**
   * Durably removes the files and the records of retired protections; see erase.ts. Resolves to the protections
   * that remain. Never rejects.
   */
  eraseRetired(): Promise<number[]> {
    const journal = this.#journal;
    const run = async (): Promise<number[]> => {
      if (this.#supersededPaths.size > 0) await this.#removeUnneeded().catch(() => undefined);
      if (this.#hasUnsyncedRemovals) {
        this.#hasUnsyncedRemovals = false;
        const sync = (): Promise<void> => journal.fileLayer.syncDirectory(journal.directory, 'stub-directory');
        await journal.changeFiles(sync).catch(() => undefined); // the next call of the journal reports the failure
      }
      const ranges = await eraseRetired(journal, this.#batches);
      const files = await Promise.all([...this.#supersededPaths].map((path) => protectionOfFile(journal, path)));
      return [...files, ...ranges.map(({ protection }) => protection)];
    };
    return track(
      this.#running,
      Promise.allSettled(this.#committing).then(() => this.#enqueue(run)),
    );
  }

  /** Aborts checkpoints that are waiting for chunks, and resolves when no checkpoint is in progress. */
  async stop(reason: Error): Promise<void> {
    this.#stopReason = reason;
    for (const source of this.#chunkWaits) source.end(reason);
    await Promise.allSettled(this.#running);
  }

  async #write(plan: CheckpointPlan, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const journal = this.#journal;
    const path = checkpointPath(journal.directory, plan.group.name, plan.sequence);
    const file = await this.#changeTemporaryFile(() => journal.fileLayer.open(path + TEMPORARY_SUFFIX, 'create'));
    const discard = async (error: unknown): Promise<never> => {
      // Remove the temporary file; the previous checkpoint stays current. After a disk error the journal has failed,
      // and only reopening it shows which checkpoint is current.
      await Promise.allSettled([file.close(), journal.fileLayer.remove(path + TEMPORARY_SUFFIX)]);
      throw error;
    };
    const checkpoint = new CheckpointFile(path, await this.#writeFile(file, plan, chunks).catch(discard), file);
    const committed = journal.changeFiles(() => this.#commit(plan.group, checkpoint, plan.options.keepFrom), path);
    await track(
      this.#committing,
      committed.then((old) => this.#reclaim(old), discard),
    );
    requestCheckpoints(journal, plan.group);
  }

  /** Like `changeFiles`, but a lack of space fails only the checkpoint: no stored data depends on this file yet. */
  async #changeTemporaryFile<T>(operation: () => Promise<T>): Promise<T> {
    const journal = this.#journal;
    if (journal.failure !== undefined) throw journal.failure;
    try {
      return await operation();
    } catch (error) {
      throw checkpointSpaceError(journal.directory, error) ?? journal.fail(error);
    }
  }

  /** Writes and syncs the whole file under its temporary name. */
  async #writeFile(file: OpenFile, plan: CheckpointPlan, chunks: AsyncIterable<Uint8Array>): Promise<CheckpointFooter> {
    const data = new CheckpointDataWriter(file);
    await this.#copy(chunks, data);
    // The footer describes all earlier appends as durable, so wait for them.
    await this.#batches.drained(plan.boundary);
    return this.#changeTemporaryFile(async () => {
      const footer = await data.finish(buildFooter(plan), this.#journal.metadata.format);
      await file.sync('checkpoint-file');
      return footer;
    });
  }

  /** Writes the chunks. Like `for await`, also accepts a synchronous iterable. */
  async #copy(chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>, data: CheckpointDataWriter): Promise<void> {
    const iterator = Symbol.asyncIterator in chunks ? chunks[Symbol.asyncIterator]() : chunks[Symbol.iterator]();
    const source = new Interruptible();
    this.#chunkWaits.add(source);
    if (this.#stopReason !== undefined) source.end(this.#stopReason);
    try {
      for (;;) {
        const next = await source.wait(() => iterator.next());
        if (next.done === true) return;
        const chunk = checkBytes('a chunk', next.value);
        await this.#changeTemporaryFile(() => data.write(chunk));
      }
    } catch (error) {
      // Not awaited: if the source hangs, `return()` would hang too.
      void Promise.resolve(iterator.return?.()).catch(() => undefined);
      throw error;
    } finally {
      this.#chunkWaits.delete(source);
    }
  }

  /** Makes the checkpoint current, and returns the checkpoint that it supersedes. */
  async #commit(group: GroupState, checkpoint: CheckpointFile, keepFrom: number): Promise<CheckpointFile | undefined> {
    const { fileLayer, directory, end } = this.#journal;
    const { sequence, boundary, next } = checkpoint.footer;
    assertInvariant(
      sequence > (group.checkpoint?.footer.sequence ?? 0),
      'the checkpoints of a group have rising numbers',
    );
    assertInvariant(boundary <= end, 'a checkpoint replaces only durable records');
    await fileLayer.rename(checkpoint.path + TEMPORARY_SUFFIX, checkpoint.path);
    await fileLayer.syncDirectory(directory, 'checkpoint-directory');
    const old = group.checkpoint;
    group.checkpoint = checkpoint;
    group.entries.drop(keepFrom, boundary);
    group.unindexed.drop(Infinity, boundary);
    if (group.lastEntryPosition < boundary) group.next = next ?? Infinity;
    await old?.release();
    return old;
  }

  /** Frees the space of a replaced checkpoint, and of the records that the new one covers. */
  #reclaim(old: CheckpointFile | undefined): Promise<void> {
    return this.#enqueue(async () => {
      if (old !== undefined) this.#supersededPaths.add(old.path);
      await this.#removeUnneeded();
      await eraseRetired(this.#journal, this.#batches);
    });
  }

  /**
   * Records the new checkpoint in the metadata, and only then removes the files that it replaces. If a file is in
   * use, the remaining steps wait for the next call. That is safe, because a crash could leave the same files.
   */
  #removeUnneeded(): Promise<void> {
    const journal = this.#journal;
    const run = async (): Promise<void> => {
      this.#hasUnsyncedRemovals = true;
      await writeMetadata(journal.fileLayer, join(journal.directory, METADATA_NAME), journal.currentMetadata());
      for (const path of this.#supersededPaths) {
        await journal.fileLayer.remove(path);
        this.#supersededPaths.delete(path);
      }
      await reclaim(journal);
    };
    const postponeIfInUse = (error: unknown): void => {
      if (!(error instanceof FileInUseError)) throw error;
    };
    return journal.changeFiles(() => run().catch(postponeIfInUse));
  }

  #enqueue<T>(job: () => Promise<T>): Promise<T> {
    const result = this.#reclaiming.then(job);
    this.#reclaiming = result.catch(() => undefined);
    return result;
  }
}

/** Keeps a promise in a set until it settles. */
function track<T>(set: Set<Promise<unknown>>, promise: Promise<T>): Promise<T> {
  const tracked = promise.finally(() => set.delete(tracked));
  set.add(tracked);
  return tracked;
}

/**
 * Builds the footer, including the records to carry over. It keeps the entries from `keepFrom` on that were appended
 * before the call and still exist.
 */
function buildFooter(plan: CheckpointPlan): Omit<CheckpointFooter, 'size' | 'blocks'> {
  const { group, options, sequence, boundary } = plan;
  const { entries } = group;
  const last = entries.first + entries.countBefore(boundary) - 1;
  const keepsAny = last >= Math.max(entries.first, options.keepFrom);
  return {
    group: group.name,
    sequence,
    boundary,
    first: keepsAny ? Math.max(entries.first, options.keepFrom) : 1,
    last: keepsAny ? last : 0,
    next: plan.next === Infinity ? null : plan.next,
    carry: options.carry.map((record) => record.data),
  };
}
