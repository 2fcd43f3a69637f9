import { checkOptionKeys, pickOptions } from '../../../core/options.ts';
import { closeOnSignals } from '../../../core/waiting/close-on-signals.ts';
import { pickClusterCalls, type ClusterCalls } from '../../../replication/state/cluster/calls.ts';
import type { BackupCall } from '../../../replication/state/node/backup.ts';
import { connect, CONNECT_KEYS, type ConnectOptions } from '../../../replication/state/node/connect.ts';
import {
  MEMBER_KEYS,
  openMemberOn,
  pickMemberOptions,
  type MemberOptions,
} from '../../../replication/state/node/member.ts';
import type { InStatefulSet } from '../../../replication/state/node/stateful-set.ts';
import { checkDirectory } from '../../../storage/file/options.ts';
import type { WithoutState } from '../../coordination/embedded/replica.ts';
import { storeState } from '../../coordination/embedded/state.ts';
import { LINK_KEYS } from '../../engine-client/link.ts';
import { createClientStreams, GROUP, LIMIT_KEYS, openMemberStreams } from '../embedded/replica.ts';
import type { ClientStreams, MemberStreams, StreamsLimits } from '../embedded/replica.ts';
import type { StreamsOptions } from '../streams.ts';
import { nodeCryptography } from './cryptography.ts';
import { DirectoryFiles } from './files.ts';

/**
 * Options of {@link openStreams}: the options of `Streams`, and those of `openMember` except `state`. The option
 * `encryption` covers the records too: give it to all members.
 */
export type OpenStreamsOptions = WithoutState<MemberOptions> & StreamsOptions & StreamsLimits;

/** Options of {@link connectStreams}: the options of `Streams`, and those of `connect` except `state`. */
export interface ConnectStreamsOptions extends Omit<ConnectOptions, 'state'>, StreamsOptions {
  /**
   * Whether SIGINT and SIGTERM drain the consumers before they end the process.
   *
   * @defaultValue they do, unless the program has its own handler for the signal
   */
  readonly stopOnSignals?: boolean;
}

/**
 * Opens streams that need no server: this process listens on TCP, keeps a journal and the records in a directory, and
 * serves clients. It can also run as the only member. A cluster of three members survives the loss of any one. On SIGINT
 * and SIGTERM, consumers drain before the member stops; see `stopOnSignals` of `ConnectStreamsOptions`.
 *
 * A member holds up to 32 MB of recent ids, 50 to 100 bytes for each key, and an index of about 0.4 MB for each GB of
 * records. It keeps up to 128 segment files open, and reads none of them at startup.
 *
 * The directory has the journal, and beside it files that end with `.records`. A file is named by its stream's number,
 * its partition and its first position, and is the same on all members. A record takes 35 bytes of overhead, and 59 in
 * a versioned stream. `synced.records` says how far the files are durable, and the manifest `synced-INDEX.records`
 * lists those of the last snapshot.
 *
 * A member scans all its files for damage at about 1 MB a second, with 20 s between scans.
 *
 * Retention, `trim` and `delete` free whole files, after a snapshot. That takes about 10 s if the files are larger than
 * the snapshot or the disk is nearly full, and otherwise up to an hour. The journal keeps its own copy of recent
 * records until later writes displace it.
 *
 * `snapshotEveryBytes` (32 MiB) is how much of the journal is replayed at startup. Raise it with `maxKeys`, since each
 * snapshot has 40 bytes for each key. With `maxAgeMs`, a segment file also rolls over after about an eighth of that
 * time. The leader checks sizes every 5 s, and ages at least once a minute. Recognizing records with your own ids takes
 * at most 30 MiB of memory, and 20 MiB in a snapshot.
 *
 * @throws QuorateError with code `journal-missing-file` if the cluster has one member, and all files of its records
 * are missing; whatever `openMember` from `quorate/state/node` throws
 */
export async function openStreams(
  options: OpenStreamsOptions | InStatefulSet<OpenStreamsOptions>,
): Promise<MemberStreams> {
  checkOptionKeys('openStreams', options, `${MEMBER_KEYS} ${LINK_KEYS} ${LIMIT_KEYS}`);
  const files = new DirectoryFiles(checkDirectory('directory', options.directory));
  const memberOptions = { ...pickMemberOptions(options), stopOnSignals: false };
  const streams = await openMemberStreams(options, { files, cryptography: nodeCryptography }, (settings, openNode) =>
    openMemberOn({ ...memberOptions, ...settings }, openNode),
  );
  return closeOnSignals(streams, options);
}

/**
 * Connects over TCP to the members that host streams, to append or to read. Resolves at once: the first call finds the
 * leader.
 *
 * @throws whatever `connect` from `quorate/state/node` throws
 */
export async function connectStreams(
  options: ConnectStreamsOptions,
): Promise<ClientStreams<ClusterCalls & BackupCall>> {
  checkOptionKeys('connectStreams', options, `${CONNECT_KEYS} ${LINK_KEYS} stopOnSignals`);
  const client = await connect({ group: GROUP, ...pickOptions(options, CONNECT_KEYS), state: storeState });
  const cluster = { ...pickClusterCalls(client), backUp: client.backUp.bind(client) };
  return closeOnSignals(createClientStreams(client, cluster, options), options);
}
