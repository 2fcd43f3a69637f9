import type { FileLayer, OpenFile } from '../../src/entries/storage/file.ts';
import { nodeFileLayer } from '../../src/storage/file/node-file-layer.ts';

/** Hooks that intercept file operations. Operations without a hook pass through. */
export interface Faults {
  /** `growth` is the number of bytes by which the write would extend the file. */
  readonly write?: (source: Uint8Array, put: (part: Uint8Array) => Promise<void>, growth: number) => Promise<void>;
  /** Called with the size of each read. */
  readonly read?: (bytes: number) => void;
  /** Called on each truncation. */
  readonly truncate?: () => void;
  readonly sync?: (sync: () => Promise<void>) => Promise<void>;
  readonly open?: () => Promise<void>;
}

/** Wraps a file layer with fault hooks, which the test may change at any time. */
export function faultyLayer(inner: FileLayer, faults: Faults): FileLayer {
  const wrap = (file: OpenFile): OpenFile => ({
    read: (target, position) => {
      faults.read?.(target.length);
      return file.read(target, position);
    },
    write: async (source, position) => {
      const put = (part: Uint8Array): Promise<void> => file.write(part, position);
      if (faults.write === undefined) return put(source);
      return faults.write(source, put, Math.max(0, position + source.length - (await file.size())));
    },
    truncate: (size) => {
      faults.truncate?.();
      return file.truncate(size);
    },
    size: () => file.size(),
    isLinked: () => file.isLinked(),
    sync: (purpose) => {
      const sync = (): Promise<void> => file.sync(purpose);
      return faults.sync === undefined ? sync() : faults.sync(sync);
    },
    close: () => file.close(),
  });
  return {
    makeDirectory: (path) => inner.makeDirectory(path),
    list: (directory) => inner.list(directory),
    open: async (path, mode) => {
      await faults.open?.();
      return wrap(await inner.open(path, mode));
    },
    rename: (from, to) => inner.rename(from, to),
    remove: (path) => inner.remove(path),
    syncDirectory: (path, purpose) => inner.syncDirectory(path, purpose),
    lock: (directory) => inner.lock(directory),
  };
}

/** Wraps the real file layer, and tracks the currently open files in `openPaths`. */
export function trackingLayer(openPaths: string[]): FileLayer {
  return {
    ...nodeFileLayer,
    async open(path, mode, writesSync) {
      const file = await nodeFileLayer.open(path, mode, writesSync);
      const close = file.close.bind(file);
      openPaths.push(path);
      file.close = () => {
        openPaths.splice(openPaths.indexOf(path), 1);
        return close();
      };
      return file;
    },
  };
}

/** Creates a Node.js-style system error with the given code. */
export function systemError(code: string): Error {
  return Object.assign(new Error(`${code}: as injected`), { code });
}
