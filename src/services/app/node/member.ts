import { Lifetime } from '../../../core/waiting/index.ts';
import type { AnyState } from '../../../replication/state/define.ts';
import { fetchBackup, type BackupCall } from '../../../replication/state/node/backup.ts';
import { openClientTransport, type ConnectOptions } from '../../../replication/state/node/connect.ts';
import { openMemberOn, pickMemberOptions, type MemberOptions } from '../../../replication/state/node/member.ts';
import type { InStatefulSet } from '../../../replication/state/node/stateful-set.ts';
import { checkDirectory } from '../../../storage/file/options.ts';
import { defaultMaxBytes } from '../../coordination/node/heap.ts';
import { nodeCryptography } from '../../stream/node/cryptography.ts';
import { DirectoryFiles } from '../../stream/node/files.ts';
import { openAppClient, type AppClient } from '../embedded/client.ts';
import { openAppMemberWithHost, type AppMember, type MemberSettings } from '../embedded/member.ts';
import type { AppOptionsOf } from '../embedded/parts.ts';

/** Options of {@link openAppMember}. */
export type AppMemberOptions<State extends AnyState = AnyState> = AppOptionsOf<MemberOptions, State> & MemberSettings;

/**
 * Opens a member with all parts on one port and in one directory. The caller checks for unknown options, and handles
 * signals.
 *
 * @throws whatever `openStreams` throws
 */
export async function openAppMember<State extends AnyState>(
  options: AppMemberOptions<State> | InStatefulSet<AppMemberOptions<State>>,
): Promise<AppMember<State>> {
  const { maxBytes = defaultMaxBytes() } = options;
  const files = new DirectoryFiles(checkDirectory('directory', options.directory));
  const memberOptions = { ...pickMemberOptions(options), stopOnSignals: false };
  return openAppMemberWithHost<State>(
    { ...options, maxBytes, files, cryptography: nodeCryptography },
    (settings, openNode) => openMemberOn({ ...memberOptions, ...settings }, openNode),
  );
}

/**
 * Connects all parts over one TCP connection to each member. Resolves without waiting for a leader.
 *
 * @throws whatever `connect` throws
 */
export async function connectAppMembers<State extends AnyState>(
  options: AppOptionsOf<ConnectOptions, State>,
): Promise<AppClient<State, BackupCall>> {
  const members = Object.keys(options.members);
  const transport = await openClientTransport(options);
  return Lifetime.closeOnFailure(transport, async () => {
    const client = openAppClient<State, BackupCall>({ ...options, transport, members }, (operator) => ({
      backUp: (directory, backupOptions) => fetchBackup(operator, directory, backupOptions),
    }));
    return { ...client, close: () => client.close().finally(() => transport.close()) };
  });
}
