import { memorySegmentFiles, type SegmentFiles } from '../../../services/stream/embedded/files.ts';

/** A write that is not durable yet, and the bytes that it replaced. */
interface UnsyncedWrite {
  readonly name: string;
  readonly position: number;
  readonly length: number;
  readonly before: Uint8Array;
}

/** In-memory record files that simulate torn writes after a power cut. */
export interface TearingFiles extends SegmentFiles {
  /** Undoes a random suffix of each unsynced write. */
  tear(): Promise<void>;
}

/**
 * Creates in-memory files that track unsynced writes, so that `tear` can partly undo them.
 *
 * @param delay - simulates the latency of a sync
 */
export function tearingFiles(random: () => number, delay: () => Promise<void>): TearingFiles {
  const files = memorySegmentFiles();
  const unsynced = new Set<UnsyncedWrite>();
  return {
    ...files,
    async write(name, position, bytes) {
      const { length } = bytes;
      const [before] = await Promise.all([files.read(name, position, length), files.write(name, position, bytes)]);
      unsynced.add({ name, position, length, before });
    },
    async sync(names) {
      const covered = [...unsynced].filter(({ name }) => names.includes(name));
      await delay();
      for (const write of covered) unsynced.delete(write);
    },
    async tear() {
      for (const { name, position, length, before } of [...unsynced].reverse()) {
        const size = (await files.list()).get(name) ?? 0;
        const from = position + Math.floor(random() * (length + 1));
        const to = Math.min(position + length, size);
        if (from >= to) continue;
        const originalBytes = new Uint8Array(length);
        originalBytes.set(before);
        if (to === size && before.length === 0) await files.truncate(name, from);
        else await files.write(name, from, originalBytes.subarray(from - position, to - position));
      }
      unsynced.clear();
    },
  };
}
