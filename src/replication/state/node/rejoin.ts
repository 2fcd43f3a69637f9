/** The steps of the option `rejoin` that concern a member's directory. The others are in `host/cluster/joining.ts`. */
import { join } from 'node:path';
import { InvalidOptionError } from '../../../core/errors.ts';
import { removeFormerMember, type JoiningMember } from '../../../host/cluster/joining.ts';
import type { FileJournal } from '../../../storage/file/file-journal.ts';
import { buildReport, withFrozenJournal } from '../../../storage/file/inspect.ts';
import { nodeFileLayer } from '../../../storage/file/node-file-layer.ts';
import { isJournalFile } from '../../../storage/file/recovery.ts';

/**
 * Verifies the cluster name with the other members, before it is written to an empty directory.
 *
 * @throws the errors of `clusterStatus`
 */
export async function checkClusterName({ cluster }: JoiningMember, directory: string): Promise<void> {
  // Ignore a listing error here: opening the journal reports it later.
  const names = await nodeFileLayer.list(directory).catch(() => []);
  if (!names.some(isJournalFile)) await cluster.clusterStatus();
}

/**
 * Removes a member with no history from the cluster, then closes and deletes its journal.
 *
 * @throws QuorateError with code `member-running` while a member with that id is running; the errors of `changeMembers`
 */
export async function removeOldIncarnation(member: JoiningMember, journal: FileJournal): Promise<void> {
  const { directory } = journal;
  const { groups } = await withFrozenJournal(directory, buildReport);
  if (groups.some(({ lastIndex, checkpoint }) => lastIndex > 1 || checkpoint !== null))
    throw new InvalidOptionError(
      'directory',
      directory,
      'empty when rejoin is set, but it holds the log of another group',
    );
  await removeFormerMember(member);
  await discardJournal(journal);
}

/** Closes a journal and deletes its files. */
export async function discardJournal(journal: FileJournal): Promise<void> {
  const { directory } = journal;
  await journal.close();
  // Delete the metadata file last: without it, any remaining files could not be opened.
  const names = (await nodeFileLayer.list(directory)).filter(isJournalFile);
  for (const name of names.sort((a, b) => Number(a.endsWith('.json')) - Number(b.endsWith('.json'))))
    await nodeFileLayer.remove(join(directory, name));
}
