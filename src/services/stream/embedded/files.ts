/**
 * The files in which a member keeps its records. They must belong to this member alone, and be as durable as its
 * journal. The member makes one call at a time, except that `sync` may overlap other calls. An error from `write`,
 * `truncate`, `remove` or `sync` stops the member.
 */
export interface SegmentFiles {
  /** Returns the size of each file in bytes, by file name. */
  list(): Promise<ReadonlyMap<string, number>>;
  /**
   * Reads `length` bytes from `position`. Returns fewer bytes at the end of the file, and no bytes if the file is
   * missing.
   */
  read(name: string, position: number, length: number): Promise<Uint8Array>;
  /**
   * Writes bytes at a position, and creates the file if it is missing. Until `sync`, a crash may undo any part of the
   * write.
   */
  write(name: string, position: number, bytes: Uint8Array): Promise<void>;
  /** Sets the size of a file, and creates the file if it is missing. */
  truncate(name: string, size: number): Promise<void>;
  /** Removes a file. A missing file is not an error. */
  remove(name: string): Promise<void>;
  /** Resolves once the contents of these files, and the list of files, are durable. */
  sync(names: readonly string[]): Promise<void>;
  /** Closes the files. The member makes no call after this one. @defaultValue none: nothing is closed */
  close?(): Promise<void>;
}

/**
 * {@link SegmentFiles} in memory, for tests. They keep their contents after the member closes, as a `MemoryJournal`
 * does.
 */
export function memorySegmentFiles(): SegmentFiles {
  const files = new Map<string, Uint8Array>();
  const resize = (name: string, size: number): Uint8Array => {
    const old = files.get(name) ?? new Uint8Array(0);
    const fitsBuffer = size >= old.length && size <= old.buffer.byteLength;
    const file = new Uint8Array(fitsBuffer ? old.buffer : new ArrayBuffer(2 * size), 0, size);
    if (!fitsBuffer) file.set(old.subarray(0, size));
    files.set(name, file);
    return file;
  };
  return {
    list: async () => new Map(Array.from(files, ([name, { length }]) => [name, length])),
    read: async (name, position, length) => files.get(name)?.slice(position, position + length) ?? new Uint8Array(0),
    write: async (name, position, bytes) =>
      resize(name, Math.max(files.get(name)?.length ?? 0, position + bytes.length)).set(bytes, position),
    truncate: async (name, size) => void resize(name, size),
    remove: async (name) => void files.delete(name),
    sync: async () => {},
  };
}
