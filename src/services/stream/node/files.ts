import { constants, open, stat, type FileHandle } from 'node:fs/promises';
import { join } from 'node:path';
import { withDescriptor } from '../../../storage/file/descriptors.ts';
import { nodeFileLayer, readFully } from '../../../storage/file/node-file-layer.ts';
import { SUFFIX } from '../embedded/disk.ts';
import type { SegmentFiles } from '../embedded/files.ts';

/** How many files stay open. */
export const MAX_OPEN_FILES = 128;

const FILE_MODE = 0o600;

function ignoreMissing(error: unknown): undefined {
  if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
  return undefined;
}

/** Stores record files in a journal's directory, where the journal's lock protects them. */
export class DirectoryFiles implements SegmentFiles {
  readonly #directory: string;
  /** An LRU cache of open files, with the most recently used last. */
  readonly #handles = new Map<string, FileHandle>();

  constructor(directory: string) {
    this.#directory = directory;
  }

  async list(): Promise<Map<string, number>> {
    await this.close(); // an open file may have been deleted or replaced
    const names = (await nodeFileLayer.list(this.#directory)).filter((name) => name.endsWith(SUFFIX));
    const sizeOf = async (name: string) => [name, (await stat(this.#path(name))).size] as const;
    return new Map(await Promise.all(names.map(sizeOf)));
  }

  async read(name: string, position: number, length: number): Promise<Uint8Array> {
    const handle = await this.#handle(name, 0).catch(ignoreMissing);
    if (handle === undefined) return new Uint8Array(0);
    const bytes = new Uint8Array(Buffer.allocUnsafeSlow(length).buffer);
    return bytes.subarray(0, await readFully(handle, bytes, position));
  }

  async write(name: string, position: number, bytes: Uint8Array): Promise<void> {
    const handle = await this.#handle(name, constants.O_CREAT);
    for (let done = 0; done < bytes.length;)
      done += (await handle.write(bytes, done, bytes.length - done, position + done)).bytesWritten;
  }

  async truncate(name: string, size: number): Promise<void> {
    await (await this.#handle(name, constants.O_CREAT)).truncate(size);
  }

  async remove(name: string): Promise<void> {
    await this.#release(name);
    await nodeFileLayer.remove(this.#path(name));
  }

  /**
   * Flushes the files and the directory to disk. It opens its own descriptors, since concurrent calls may close the
   * cached ones. Throws if a file was removed externally.
   */
  async sync(names: readonly string[]): Promise<void> {
    for (const name of names) {
      const handle = await this.#open(name, 0);
      await handle.datasync().finally(() => handle.close());
    }
    await nodeFileLayer.syncDirectory(this.#directory, 'segment-directory');
  }

  async close(): Promise<void> {
    await Promise.all([...this.#handles.keys()].map((name) => this.#release(name)));
  }

  #path(name: string): string {
    return join(this.#directory, name);
  }

  #open(name: string, flags: number): Promise<FileHandle> {
    return withDescriptor(() => open(this.#path(name), constants.O_RDWR | flags, FILE_MODE));
  }

  async #handle(name: string, flags: number): Promise<FileHandle> {
    const handle = this.#handles.get(name) ?? (await this.#open(name, flags));
    this.#handles.delete(name);
    if (this.#handles.set(name, handle).size > MAX_OPEN_FILES) await this.#release(this.#handles.keys().next().value!);
    return handle;
  }

  async #release(name: string): Promise<void> {
    const handle = this.#handles.get(name);
    this.#handles.delete(name);
    await handle?.close();
  }
}
