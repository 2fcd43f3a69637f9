import { readdir, rm } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { InvalidOptionError, isQuorateError } from '../../core/errors.ts';
import { checkNodeId } from '../../core/node-id.ts';
import { checkSeed, seedNewCluster, type SeededGroup } from '../../raft/leader-log/new-cluster.ts';
import { decryptReplay } from '../../storage/encrypted/decrypt.ts';
import { EncryptedJournal } from '../../storage/encrypted/encrypted-journal.ts';
import type { EncryptionOptions } from '../../storage/encrypted/keyring.ts';
import {
  backupFileJournal,
  backUpTruncated,
  copyAttachedFiles,
  openJournalBackup,
  type JournalBackup,
} from '../../storage/file/backup.ts';
import { syncParent, type FileLayer } from '../../storage/file/file-layer.ts';
import { inspectFileJournal, type JournalReport } from '../../storage/file/inspect.ts';
import { nodeFileLayer } from '../../storage/file/node-file-layer.ts';
import { openFileJournal } from '../../storage/file/open.ts';
import { backUpRegularly } from '../../storage/file/regular-backups.ts';
import { copyFailure } from '../../storage/file/system-failure.ts';
import { readMembers } from './app.ts';
import { restoreWarnings, type Command, type RestoreCommand } from './arguments.ts';
import { afterBackupText, afterRestoreText } from './journal-instructions.ts';
import { readJournalKeys } from './journal-keys.ts';
import { shutdownSignal, type Streams } from './shell.ts';
import { escapeControls } from './terminal.ts';
import { reportText, restoreText, UNVERIFIED } from './text.ts';

/** Prints a command's result as JSON or as text. */
type Print = (data: object, text: string) => void;

/** Runs a `quorate journal` command and prints its result. Throws on failure. */
export async function runJournalCommand(
  command: Exclude<Command, { readonly type: 'help' | 'version' }>,
  { out, error }: Streams,
  fileLayer: FileLayer = nodeFileLayer,
): Promise<void> {
  const print: Print = (data, text) => out(command.json ? `${JSON.stringify({ ok: true, ...data })}\n` : text);
  const printReport = async (report: JournalReport): Promise<void> => {
    print(report, reportText(report));
    if (!command.json && report.takenAt !== null) out(await afterBackupText(report));
  };
  if (command.type === 'restore') {
    for (const warning of restoreWarnings(command)) error(`quorate: WARNING: ${warning}\n`);
    const { members } = command.app === undefined ? command : await readMembers(command.app);
    return restore({ ...command, members }, print, fileLayer);
  }
  if (command.type === 'check') return printReport(await inspectFileJournal(command.directory));
  const { directory, target, schedule } = command;
  if (command.acceptTruncated) return printReport(await backUpTruncated(directory, target));
  if (schedule === null) return printReport(await backupFileJournal(directory, target));
  const { everyMs, keep, keys } = schedule;
  if (keys !== null) await readJournalKeys(keys); // fail fast on a bad key file
  await backUpRegularly({
    ...{ directory, target, everyMs, keep, signal: shutdownSignal() },
    // Test that each backup can be restored. Reread the key file each time, because the key may be rotated.
    check: async (backup) => checkSeed(keys === null ? backup : decryptReplay(backup, await readJournalKeys(keys))),
    onBackup: (report) => {
      const verdict = report.records?.isVerified === false ? UNVERIFIED : 'can be restored';
      print(report, `${escapeControls(report.directory)}: ${report.bytes} bytes, ${verdict}\n`);
    },
    onFailure: (failure) =>
      error(`quorate: ${failure instanceof Error ? failure.message : String(failure)}; trying again soon\n`),
  });
}

/** Creates the journals of a new cluster from a backup. */
async function restore(command: RestoreCommand, print: Print, fileLayer: FileLayer): Promise<void> {
  await using backup = await openJournalBackup(command.backup);
  checkRestore(command, backup);
  await inspectFileJournal(command.backup); // also verifies any stream records in the backup
  const encryption = command.keys === null ? null : await readJournalKeys(command.keys);
  const target = resolve(command.target);
  await ensureEmptyDirectory(target, fileLayer);
  let groups: readonly SeededGroup[] = [];
  const directories: string[] = [];
  try {
    for (const node of Object.keys(command.members)) {
      const directory = join(target, directoryNameFor(node));
      groups = await seedMemberJournal(backup, `${directory}.unfinished`, node, command, {
        encryption,
        layer: fileLayer,
      });
      await copyAttachedFiles(command.backup, `${directory}.unfinished`, fileLayer);
      directories.push(directory);
    }
    // Rename the directories only once all are complete, because journals from two different restores must not be
    // mixed.
    for (const directory of directories) await fileLayer.rename(`${directory}.unfinished`, directory);
    await fileLayer.syncDirectory(target, 'journal-parent');
    await syncParent(fileLayer, target, 'journal-parent');
  } catch (error) {
    for (const name of await readdir(target)) await rm(join(target, name), { recursive: true, force: true });
    throw copyFailure('The new cluster', target, error);
  }
  const { cluster, node, takenAt } = backup;
  const from = { cluster, node, takenAt };
  const text = restoreText(command, directories, groups, from) + afterRestoreText(command, directories, groups);
  print({ cluster: command.cluster, directories, groups, from }, text);
}

function checkRestore({ cluster, members }: RestoreCommand, backup: JournalBackup): void {
  checkNodeId('--as-new-cluster', cluster);
  for (const id of Object.keys(members)) checkNodeId('--member', id);
  if (cluster !== backup.cluster) return;
  const allowed = 'different from the name of the old cluster, so that old members cannot join the new one';
  throw new InvalidOptionError('--as-new-cluster', cluster, allowed);
}

async function seedMemberJournal(
  backup: JournalBackup,
  directory: string,
  node: string,
  { cluster, members }: RestoreCommand,
  { encryption, layer: fileLayer }: { readonly encryption: EncryptionOptions | null; readonly layer: FileLayer },
): Promise<SeededGroup[]> {
  await using journal = await openFileJournal({ directory, cluster, node, fileLayer });
  if (encryption === null) return await seedNewCluster(backup, journal, { node, members });
  return await seedNewCluster(decryptReplay(backup, encryption), new EncryptedJournal(journal, encryption), {
    node,
    members,
  });
}

/** Escapes a node id for use as a directory name. */
function directoryNameFor(node: string): string {
  return encodeURIComponent(node).replace(/^\.+$/, (dots) => '%2E'.repeat(dots.length));
}

async function ensureEmptyDirectory(directory: string, fileLayer: FileLayer): Promise<void> {
  await fileLayer.makeDirectory(directory).catch((error: Error) => {
    const failure = copyFailure('The new cluster', directory, error);
    if (isQuorateError(failure, 'journal-full')) throw failure;
    throw new InvalidOptionError('TARGET', directory, `a directory that can be created (${error.message})`);
  });
  const names = await readdir(directory).catch(() => ['']);
  if (names.length > 0) throw new InvalidOptionError('TARGET', directory, 'a new or empty directory');
}
