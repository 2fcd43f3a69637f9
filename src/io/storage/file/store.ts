import type { JournalError } from './errors.js';
import type { FileLayer } from './file-layer.js';
import { GroupState } from './group-state.js';
import type { Metadata } from './metadata.js';
import type { Segment } from './segment.js';
import type { SharedFile } from './shared-file.js';
import { neverBegun, writeFailure } from './system-failure.js';

/** What the parts of an open file journal share. */
export class Store {
  readonly layer: FileLayer;
  readonly directory: string;
  /** Whose journal it is, and what else the file of that name says. */
  readonly metadata: Metadata;
  /** In order, without gaps. Frames are added to the last one unless that is a stub. */
  readonly segments: Segment[] = [];
  readonly groups = new Map<string, GroupState>();
  #failure: JournalError | undefined;

  constructor(layer: FileLayer, directory: string, metadata: Metadata) {
    this.layer = layer;
    this.directory = directory;
    this.metadata = metadata;
  }

  /** Begins every checksum. */
  get salt(): number {
    return this.metadata.salt;
  }

  /** The error that poisoned the journal, when one did. */
  get failure(): JournalError | undefined {
    return this.#failure;
  }

  /** What the poisoned journal answers to what it never began. */
  get refusal(): JournalError | undefined {
    return this.#failure && neverBegun(this.#failure);
  }

  /** Position behind the last durable frame. */
  get end(): number {
    return this.segments.at(-1)?.end ?? 0;
  }

  /** The state of a group, made when there is none. */
  group(name: string): GroupState {
    const known = this.groups.get(name);
    if (known !== undefined) return known;
    const group = new GroupState(name);
    this.groups.set(name, group);
    return group;
  }

  /** The segments and the checkpoints. */
  files(): SharedFile[] {
    return [...this.segments, ...[...this.groups.values()].flatMap(({ checkpoint }) => checkpoint ?? [])];
  }

  /** The metadata with the checkpoints that the groups have now. */
  currentMetadata(): Metadata {
    const known = [...this.groups.values()].flatMap(({ name, checkpoint }): [string, number][] =>
      checkpoint === undefined ? [] : [[name, checkpoint.facts.sequence]],
    );
    return { ...this.metadata, checkpoints: Object.fromEntries(known) };
  }

  /** Poisons the journal; the first failure stays. @param path - what was being changed */
  fail(cause: unknown, path = this.directory): JournalError {
    this.#failure ??= writeFailure(path, cause);
    return this.#failure;
  }

  /** Runs what changes files, `path` above all; a failure poisons the journal. */
  async change<T>(operation: () => Promise<T>, path = this.directory): Promise<T> {
    if (this.#failure !== undefined) throw this.#failure;
    try {
      return await operation();
    } catch (error) {
      throw this.fail(error, path);
    }
  }

  /** Cuts off what was written ahead and closes all files; errors of that are of no use to anybody any more. */
  async closeFiles(): Promise<void> {
    const last = this.segments.at(-1);
    if (this.#failure === undefined) await last?.trim().catch(() => undefined);
    await Promise.allSettled(this.files().map((file) => file.release()));
  }
}
