import { readFailure } from './errors.ts';
import type { OpenFile } from './file-layer.ts';

/**
 * A reference-counted open file. A reader can continue after the file is deleted, because a deleted file keeps its
 * contents while it is open.
 */
export class SharedFile {
  readonly path: string;
  readonly file: OpenFile;
  #refCount = 1;

  constructor(path: string, file: OpenFile) {
    this.path = path;
    this.file = file;
  }

  /** Reads like {@link OpenFile.read}; a failure becomes a JournalError `journal-read`. */
  async read(target: Uint8Array, position: number): Promise<number> {
    try {
      return await this.file.read(target, position);
    } catch (error) {
      throw readFailure(this.path, error);
    }
  }

  /** Adds a reference. The creator holds the first reference. */
  retain(): void {
    this.#refCount += 1;
  }

  /** Drops a reference, and closes the file if it was the last. Call it once per reference. */
  async release(): Promise<void> {
    this.#refCount -= 1;
    if (this.#refCount === 0) await this.file.close();
  }
}

/** Keeps files open until the returned function is called. Call that function only once. */
export function retainAll(files: readonly SharedFile[]): () => Promise<void> {
  for (const file of files) file.retain();
  return async () => void (await Promise.all(files.map((file) => file.release())));
}
