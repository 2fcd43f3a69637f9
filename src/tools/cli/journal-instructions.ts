/**
 * Builds the instructions that `quorate journal` prints after a backup or a restore, with commands that are ready to
 * paste.
 */
import type { Journal } from '../../core/journal.ts';
import type { Member } from '../../host/driver/members.ts';
import type { SeededGroup } from '../../raft/leader-log/new-cluster.ts';
import { decodeRecord, snapshotHeader } from '../../raft/leader-log/record-codec.ts';
import { GROUP as APP } from '../../services/app/embedded/state.ts';
import { GROUP } from '../../services/coordination/embedded/replica.ts';
import { openJournalBackup } from '../../storage/file/backup.ts';
import type { JournalReport } from '../../storage/file/inspect.ts';
import type { RestoreCommand } from './arguments.ts';
import { escapeControls } from './terminal.ts';

const ADDRESS_PLACEHOLDER = 'HOST:PORT';

/** Returns instructions for restoring a backup. */
export async function afterBackupText({ directory, cluster }: JournalReport): Promise<string> {
  await using backup = await openJournalBackup(directory);
  const voters = await lastVoters(backup).catch(() => []); // fails if the backup is encrypted or from another protocol
  const members = voters.length === 0 ? [{ id: 'ID', address: ADDRESS_PLACEHOLDER }] : voters;
  const name = nextName(cluster);
  const restore = commandLine(
    'journal',
    'restore',
    directory,
    name,
    '--as-new-cluster',
    name,
    ...memberOptions(members),
  );
  const keyFileHint = voters.length === 0 ? ' Add --key-file if it is encrypted.' : '';
  const steps =
    'stop all members, and create a new cluster from this backup. Members may get other names and addresses.';
  return `\nIf the majority is permanently lost, ${steps}${keyFileHint}\n\n${restore}`;
}

/** Suggests a new cluster name: `shop` becomes `shop-2`, and `shop-2` becomes `shop-3`. */
function nextName(cluster: string): string {
  const [, stem = cluster, count = 1] = /^(.+)-(\d{1,6})$/.exec(cluster) ?? [];
  return `${stem}-${Number(count) + 1}`;
}

/** Returns the voters of the latest configuration in a backup. */
async function lastVoters(backup: Pick<Journal, 'replay'>): Promise<readonly Member[]> {
  let voters: readonly Member[] = [];
  for await (const item of backup.replay()) {
    if (item.type === 'checkpoint') {
      voters = (await snapshotHeader.open(item.chunks)).header.configuration.voters;
      continue;
    }
    const record = decodeRecord(item.record);
    if (record.type === 'configuration') voters = record.data.voters;
  }
  return voters;
}

/** Returns instructions for starting a restored cluster. */
export function afterRestoreText(
  { cluster, members, keys }: RestoreCommand,
  directories: readonly string[],
  groups: readonly SeededGroup[],
): string {
  const closingAdvice = 'Keep the old data until the new cluster works. No server of the old cluster may run again.\n';
  const memberList = Object.entries(members).map(([id, address]) => ({ id, address: address ?? ADDRESS_PLACEHOLDER }));
  if (groups.some(({ group }) => group === APP)) {
    const url = `quorate://${memberList.map(({ id, address }) => `${id}=${address}`).join()}?cluster=${encodeURIComponent(cluster)}`;
    const steps = 'and start your app there with this QUORATE_URL. Add your secret or TLS to it. Clients need it too.';
    return `Move each directory to its server, ${steps}\n\n  ${escapeControls(url)}\n\nThe cluster serves once all members have started.\n${closingAdvice}`;
  }
  // `quorate cluster start` can run the store only on Raft.
  if (!groups.some(({ group, protocol }) => group === GROUP && protocol === undefined)) {
    const steps = `start your program there with the option cluster: ${escapeControls(JSON.stringify(cluster))}`;
    return `Move each journal to its server, and ${steps}. Clients need that option too. The cluster serves once all members have started.\n${closingAdvice}`;
  }
  const storeOptions = ['--cluster', cluster, ...memberOptions(memberList)];
  const keyFile = keys === null ? [] : ['--key-file', keys.file];
  const starts = memberList.map(({ id }, index) => {
    return commandLine('cluster', 'start', '--id', id, '--directory', directories[index]!, ...storeOptions, ...keyFile);
  });
  return (
    `Move each journal to its server, and start its member there. Add --secret-file if you use a secret.\n\n${starts.join('')}\n` +
    `The cluster serves once all members have started. Clients need its new name too:\n\n${commandLine('cluster', 'status', ...storeOptions)}\n${closingAdvice}`
  );
}

function memberOptions(members: readonly Member[]): string[] {
  return members.flatMap(({ id, address }) => ['--member', address === null ? id : `${id}=${address}`]);
}

/** Formats a command, quoted so that it can be pasted into a shell. */
function commandLine(...words: readonly string[]): string {
  const quoted = words.map((word) => (/^[\w%+,./:=@-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`));
  return `  quorate ${quoted.map((word) => escapeControls(word)).join(' ')}\n`;
}
