import { join } from 'node:path';
import type { JournalError } from './errors.ts';
import type { FileLayer } from './file-layer.ts';
import { GroupState } from './group-state.ts';
import { METADATA_NAME, readMetadata, writeMetadata, type Metadata } from './metadata.ts';
import type { Segment } from './segment.ts';
import type { SharedFile } from './shared-file.ts';
import { alreadyFailedError, writeFailure } from './system-failure.ts';

/**
 * The state shared by the components of an open file journal: its segment files, which hold the encoded records
 * (frames), and its groups, the separate logs that share those files.
 */
export class JournalState {
  readonly fileLayer: FileLayer;
  readonly directory: string;
  /** The contents of the metadata file, including the journal's owner. */
  readonly metadata: Metadata;
  /**
   * The segments, in order and contiguous. Frames are added to the last one unless that is a stub, a placeholder for
   * freed segments.
   */
  readonly segments: Segment[] = [];
  readonly groups = new Map<string, GroupState>();
  #failure: JournalError | undefined;

  constructor(layer: FileLayer, directory: string, metadata: Metadata) {
    this.fileLayer = layer;
    this.directory = directory;
    this.metadata = metadata;
  }

  /** The seed of every checksum. */
  get salt(): number {
    return this.metadata.salt;
  }

  /** The write error that made the journal unusable, if any. */
  get failure(): JournalError | undefined {
    return this.#failure;
  }

  /**
   * The error with which to reject new calls after the journal has failed. Unlike `failure`, it guarantees that the
   * call stored nothing.
   */
  get alreadyFailedError(): JournalError | undefined {
    return this.#failure && alreadyFailedError(this.#failure);
  }

  /** The position after the last durable frame. */
  get end(): number {
    return this.segments.at(-1)?.end ?? 0;
  }

  /** Returns a group's state, creating it if necessary. */
  group(name: string): GroupState {
    return this.groups.getOrInsertComputed(name, () => new GroupState(name));
  }

  /** The segments and the checkpoints. */
  files(): SharedFile[] {
    return [...this.segments, ...[...this.groups.values()].flatMap(({ checkpoint }) => checkpoint ?? [])];
  }

  /** The metadata with the checkpoints that the groups have now. */
  currentMetadata(): Metadata {
    const sequences = [...this.groups.values()].flatMap(({ name, checkpoint }): [string, number][] =>
      checkpoint === undefined ? [] : [[name, checkpoint.footer.sequence]],
    );
    return { ...this.metadata, checkpoints: Object.fromEntries(sequences) };
  }

  /** The current metadata with the journal's length, for a close or a backup. */
  finalMetadata(): Metadata {
    return { ...this.currentMetadata(), minEnd: this.end };
  }

  /** Stores the journal's length, so that the next open notices lost records. */
  async recordEnd(): Promise<void> {
    if (this.#failure !== undefined || this.end === (this.metadata.minEnd ?? 0)) return;
    const path = join(this.directory, METADATA_NAME);
    // Compare salts to check that the metadata file is still ours: the directory may have been moved away, and another
    // journal created at the same path.
    const { salt } = await readMetadata(this.fileLayer, path);
    if (salt === this.salt) await writeMetadata(this.fileLayer, path, this.finalMetadata());
  }

  /**
   * Marks the journal as failed, so that it rejects all further calls. Only the first failure is kept.
   *
   * @param path - the file that was being changed
   */
  fail(cause: unknown, path = this.directory): JournalError {
    this.#failure ??= writeFailure(path, cause);
    return this.#failure;
  }

  /**
   * Runs an operation that changes files. If it throws, the journal is marked as failed, with an error that names
   * `path`.
   */
  async changeFiles<T>(operation: () => Promise<T>, path = this.directory): Promise<T> {
    if (this.#failure !== undefined) throw this.#failure;
    try {
      return await operation();
    } catch (error) {
      throw this.fail(error, path);
    }
  }

  /** Truncates the preallocated zeros and closes all files. Ignores errors, since all records are durable. */
  async closeFiles(): Promise<void> {
    const last = this.segments.at(-1);
    if (this.#failure === undefined) await last?.trim().catch(() => undefined);
    await Promise.allSettled(this.files().map((file) => file.release()));
  }
}
