import { basename } from 'node:path';
import { isBytes } from '../../../core/bytes.ts';
import { MalformedError } from '../../../core/errors.ts';
import { checkCallOptions, type CallOptions } from '../../../host/requests/call-options.ts';
import type { SourceFile } from '../../../storage/file/attached.ts';
import { writeBackup } from '../../../storage/file/backup.ts';
import type { JournalReport } from '../../../storage/file/inspect.ts';
import { METADATA_NAME } from '../../../storage/file/metadata.ts';
import { nodeFileLayer } from '../../../storage/file/node-file-layer.ts';
import { checkDirectory } from '../../../storage/file/options.ts';
import { isAttached, isJournalFile } from '../../../storage/file/recovery.ts';
import { askLeader, type OperatorRoute } from '../../../host/cluster/ask-leader.ts';
import type { BackupManifest, BackupStep } from './backup-server.ts';

/** Options of {@link BackupCall.backUp}. */
export interface BackUpOptions extends CallOptions {
  /** Called after each chunk with the bytes received so far and the total. @defaultValue none */
  readonly onProgress?: (bytes: number, totalBytes: number) => void;
}

/** The `backUp` method, which clients have only on Node.js. */
export interface BackupCall {
  /**
   * Copies the journal of the leader to a directory of this machine, and verifies the copy. The copy has every command
   * that was acknowledged before the call. An encrypted journal stays encrypted. `quorate journal restore` starts a new
   * cluster from the copy.
   *
   * @param directory - a new or empty directory, whose parent must exist. After a failure, no files are left in it
   * @throws QuorateError with code `timeout` when no leader answers; `not-found` when the leader changes during the
   * backup; also the errors of `backupFileJournal`
   */
  backUp(directory: string, options?: BackUpOptions): Promise<JournalReport>;
}

/** See {@link BackupCall.backUp}. */
export async function fetchBackup(
  operator: OperatorRoute,
  directory: string,
  options: BackUpOptions = {},
): Promise<JournalReport> {
  checkCallOptions('backUp', options, 'signal onProgress');
  const { signal } = options;
  const onProgress = options.onProgress ?? (() => {});
  const to = checkDirectory('directory', directory);
  const ask = (step: BackupStep): Promise<unknown> => askLeader(operator, { $cluster: 'backup', step }, signal);
  const { id, metadata, files, groups } = parseManifest(await ask({ type: 'begin' }));
  const totalBytes = files.reduce((sum, { bytes }) => sum + bytes, 0);
  let receivedBytes = 0;
  const fileOf = ({ name, bytes }: BackupManifest['files'][number]): SourceFile => ({
    name,
    bytes,
    async read(target, position) {
      for (let filled = 0; filled < target.length;) {
        const chunk = await ask({ type: 'read', id, name, offset: position + filled });
        if (!isBytes(chunk) || chunk.length === 0)
          throw new MalformedError('the leader sent an empty or invalid chunk of the backup');
        const slice = chunk.subarray(0, target.length - filled);
        target.set(slice, filled);
        filled += slice.length;
        onProgress((receivedBytes += slice.length), totalBytes);
      }
      return target.length;
    },
  });
  try {
    return await writeBackup({ metadata, files: files.map(fileOf) }, groups, to, nodeFileLayer);
  } catch (error) {
    signal?.throwIfAborted();
    throw error;
  } finally {
    // If this request is lost, the leader ends the backup after an idle timeout.
    await operator.route.ask({ $cluster: 'backup', step: { type: 'end', id } }).catch(() => {});
  }
}

/**
 * Parses the leader's description of a backup. Only the file list is validated here; the rest is verified when the copy
 * is read back.
 *
 * @throws MalformedError
 */
function parseManifest(answer: unknown): BackupManifest {
  const { files } = Object(answer) as { readonly files?: unknown };
  if (Array.isArray(files) && files.every(isFileOfJournal)) return answer as BackupManifest;
  throw new MalformedError('the leader sent an invalid list of backup files');
}

function isFileOfJournal(file: unknown): boolean {
  const { name, bytes } = Object(file) as Readonly<Record<string, unknown>>;
  if (typeof name !== 'string' || name !== basename(name)) return false;
  const isName = isAttached(name) || (name !== METADATA_NAME && isJournalFile(name));
  return isName && typeof bytes === 'number' && Number.isSafeInteger(bytes) && bytes >= 0;
}
