import { resolve } from 'node:path';
import type { Clock } from '../../core/clock.ts';
import { InvalidOptionError } from '../../core/errors.ts';
import { checkNodeId, type NodeId } from '../../core/node-id.ts';
import { checkNumber, checkOptionKeys } from '../../core/options.ts';
import { systemClock } from '../../core/system.ts';
import { unusableDirectory } from './errors.ts';
import type { FileLayer } from './file-layer.ts';
import { nodeFileLayer } from './node-file-layer.ts';
import { MAX_DATA_BYTES } from './record-format.ts';

/** Options of `openFileJournal`. */
export interface FileJournalOptions {
  /** A directory used only by this journal. Created when missing; its parent must exist. */
  readonly directory: string;
  /**
   * The name of the cluster, 1 to 128 printable ASCII characters. The journal stores the name, and refuses to open
   * later with a different one.
   */
  readonly cluster: string;
  /**
   * The id of the node that owns the journal. The journal stores the id, and refuses to open later with a different
   * one.
   */
  readonly node: NodeId;
  /**
   * The size in bytes at which a new segment file is started. Space is freed in whole segments: smaller ones free it
   * sooner, larger ones need fewer open files.
   *
   * @defaultValue 16 MiB. A journal of 1.6 GB then has a hundred open files, and creating a segment costs little
   * compared with filling it
   */
  readonly segmentBytes?: number;
  /**
   * How many bytes of records may wait for the disk, per group. Further appends are rejected with `overloaded`. A busy
   * group does not block other groups, so total memory can reach this limit times the number of groups.
   *
   * @defaultValue 32 MiB. A fast disk writes that in a tenth of a second, and a Raft or Multi-Paxos leader queues at
   * most half as much
   */
  readonly maxQueuedBytes?: number;
  /**
   * How long `close` waits for a disk that does not answer, in milliseconds.
   *
   * @defaultValue 10,000. That is enough for a slow disk, and less than a supervisor waits before it kills a process
   */
  readonly closeTimeoutMs?: number;
  /** The clock for `closeTimeoutMs`. For tests. @defaultValue `systemClock` */
  readonly clock?: Clock;
  /** The file system to use. For tests. @defaultValue the file system of the machine */
  readonly fileLayer?: FileLayer;
}

const KEYS = 'directory cluster node segmentBytes maxQueuedBytes closeTimeoutMs clock fileLayer';

/** Options with all defaults filled in. */
export type CheckedFileJournalOptions = Required<FileJournalOptions>;

/** The options that a journal still needs once it is open. */
export type FileJournalLimits = Pick<
  CheckedFileJournalOptions,
  'segmentBytes' | 'maxQueuedBytes' | 'closeTimeoutMs' | 'clock'
>;

/** Validates a directory path and makes it absolute. @throws InvalidOptionError; JournalError `journal-directory` */
export function checkDirectory(name: string, value: unknown): string {
  if (typeof value !== 'string' || value === '' || value.includes('\0')) {
    throw new InvalidOptionError(name, value, 'the path of a directory');
  }
  try {
    return resolve(value);
  } catch (cause) {
    const reason = 'it is relative to the working directory, which was removed; give an absolute path';
    throw unusableDirectory(value, reason, cause);
  }
}

/** Checks the options and fills in the defaults. @throws InvalidOptionError */
export function checkFileJournalOptions(options: FileJournalOptions): CheckedFileJournalOptions {
  checkOptionKeys('openFileJournal', options, KEYS);
  const { segmentBytes = 16 * 1024 * 1024, maxQueuedBytes = 32 * 1024 * 1024 } = options;
  return {
    directory: checkDirectory('directory', options.directory),
    cluster: checkNodeId('cluster', options.cluster),
    node: checkNodeId('node', options.node),
    segmentBytes: checkNumber('segmentBytes', segmentBytes, { min: 4096, max: 0x1_0000_0000 }),
    maxQueuedBytes: checkNumber('maxQueuedBytes', maxQueuedBytes, { min: 4096, max: MAX_DATA_BYTES }),
    closeTimeoutMs: checkNumber('closeTimeoutMs', options.closeTimeoutMs ?? 10_000, { min: 1, max: 0x7fff_ffff }),
    clock: options.clock ?? systemClock,
    fileLayer: options.fileLayer ?? nodeFileLayer,
  };
}
