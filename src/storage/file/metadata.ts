/** Reads and writes `journal.json`, the metadata file of a file journal. */
import { crc32 } from 'node:zlib';
import { isQuorateError } from '../../core/errors.ts';
import { systemSeed } from '../../core/system.ts';
import { readText } from '../../core/text.ts';
import { corruption, JournalError } from './errors.ts';
import type { FileLayer } from './file-layer.ts';
import { checkFormat, FORMAT, isKnownFormat } from './format.ts';

/** The name of the metadata file, which identifies the journal's owner. */
export const METADATA_NAME = 'journal.json';

/** Replaces {@link METADATA_NAME} in a backup, so that a backup cannot be opened as a journal. */
export const BACKUP_NAME = 'backup.json';

/** Files with this suffix are unfinished; a crash may leave them, and opening removes them. */
export const TEMPORARY_SUFFIX = '.temporary';

/** The owner of a journal. */
export interface JournalIdentity {
  readonly cluster: string;
  readonly node: string;
}

/** The contents of a journal's metadata file. */
export interface Metadata extends JournalIdentity {
  readonly format: number;
  /**
   * A random seed for every frame checksum, so that user data which looks like a frame cannot pass as a real frame
   * during recovery.
   */
  readonly salt: number;
  /**
   * For each group, the lowest sequence number that its checkpoint may have. Used to detect a checkpoint that was
   * removed by hand, since the records that it replaced are gone.
   */
  readonly checkpoints: Readonly<Record<string, number>>;
  /**
   * The position after the last record at the last clean close, or when the backup was taken. Positions only grow, so
   * this stays a lower bound after a crash, and after a run of a version that does not update it.
   */
  readonly minEnd?: number;
  /** In a backup: when it was taken, by the clock of that machine. */
  readonly takenAt?: string;
}

/** The initial metadata of a new journal. */
export function newMetadata({ cluster, node }: JournalIdentity): Metadata {
  return { format: FORMAT, cluster, node, salt: systemSeed(), checkpoints: {} };
}

/**
 * Replaces the metadata file atomically. The rename becomes durable with the next directory sync, which recovery also
 * performs first. Until then, a power loss restores the older metadata, which is incomplete but still correct.
 */
export async function writeMetadata(fileLayer: FileLayer, path: string, metadata: Metadata): Promise<void> {
  const file = await fileLayer.open(path + TEMPORARY_SUFFIX, 'create');
  try {
    const content = { ...metadata, checksum: checksumOf(metadata) };
    await file.write(Buffer.from(`${JSON.stringify(content, null, 2)}\n`), 0);
    await file.sync('metadata-file');
  } catch (error) {
    await Promise.allSettled([fileLayer.remove(path + TEMPORARY_SUFFIX)]);
    throw error;
  } finally {
    await file.close();
  }
  await fileLayer.rename(path + TEMPORARY_SUFFIX, path);
}

/**
 * Reads and verifies a metadata file.
 *
 * @throws JournalError `journal-corrupt`, or `journal-mismatch` if a newer version wrote the file
 */
export async function readMetadata(fileLayer: FileLayer, path: string): Promise<Metadata> {
  const file = await fileLayer.open(path, 'read');
  try {
    const bytes = Buffer.alloc(await file.size());
    await file.read(bytes, 0);
    const content: unknown = JSON.parse(readText(bytes));
    if (!isMetadata(content)) throw corruption(path, 0, 'it does not name the cluster and node of the journal');
    const { checksum, ...metadata } = content;
    checkFormat(path, metadata.format);
    if (checksum !== checksumOf(metadata)) throw corruption(path, 0, 'its checksum does not match');
    return metadata;
  } catch (error) {
    if (isQuorateError(error, 'malformed')) throw corruption(path, 0, error.message, error);
    throw error instanceof SyntaxError ? corruption(path, 0, 'it is not JSON', error) : error;
  } finally {
    await file.close();
  }
}

/** Checks that the journal belongs to the cluster and node that open it. @throws JournalError `journal-mismatch` */
export function checkOwner(path: string, { cluster, node }: Metadata, expected: JournalIdentity): void {
  if (cluster !== expected.cluster) throw mismatch(path, 'cluster', cluster, expected.cluster);
  if (node !== expected.node) throw mismatch(path, 'node', node, expected.node);
}

/**
 * The checksum of the metadata. It matters most for the salt: if that were corrupt, all records would look like a torn
 * write and be truncated.
 */
function checksumOf(metadata: Metadata): number {
  return crc32(Buffer.from(JSON.stringify(metadata)));
}

function isMetadata(value: unknown): value is Metadata & { readonly checksum?: unknown } {
  if (typeof value !== 'object' || value === null) return false;
  const { format, salt, checkpoints } = value as Partial<Metadata>;
  // Unknown formats may have any fields.
  if (typeof format !== 'number' || !isKnownFormat(format)) return typeof format === 'number';
  return typeof salt === 'number' && typeof checkpoints === 'object' && checkpoints !== null;
}

function mismatch(path: string, field: keyof JournalIdentity, stored: unknown, expected: unknown): JournalError {
  const option = `${field === 'cluster' ? '--cluster' : '--id'} ${JSON.stringify(stored)}`;
  const message =
    `The journal belongs to ${field} ${JSON.stringify(stored)}, but was opened for ${JSON.stringify(expected)} (${path}). ` +
    `Check the mounts and the configuration: open the journal with its original name (on the command line ${option}), or use the directory of this member`;
  return new JournalError('journal-mismatch', message, { path });
}
