import { InvalidOptionError, QuorateError } from '../../../core/errors.ts';
import { pickOptions } from '../../../core/options.ts';
import { hostsOf } from '../../../replication/state/node/connect.ts';
import { fromFiles } from '../../../replication/state/node/tls-files.ts';
import { MemoryJournal } from '../../../storage/memory.ts';
import { MemoryNetwork } from '../../../transport/memory.ts';
import { requireProtection } from '../../../transport/secrets.ts';
import { LINK_KEYS } from '../../engine-client/link.ts';
import { memorySegmentFiles } from '../../stream/embedded/files.ts';
import type { AppEngine } from '../app.ts';
import { openAppReplica } from '../embedded/member.ts';
import type { ClusterLocation } from './location.ts';
import { connectAppMembers, openAppMember } from './member.ts';
import type { AppOptions } from './options.ts';

/** Opens a member of the cluster that a URL names, or a client if the options name no member. */
export function openClusterEngine(location: ClusterLocation, appOptions: AppOptions): Promise<AppEngine> {
  const { members } = location;
  const {
    id,
    directory,
    statefulSet,
    secret = location.secret,
    cluster = location.cluster,
    tls = resolveClusterTls(location),
    ...others
  } = appOptions;
  const options = {
    ...others,
    ...(secret !== undefined && { secret }),
    ...(cluster !== undefined && { cluster }),
    ...(tls && { tls }),
  };
  if (statefulSet !== undefined) return openAppMember({ ...options, statefulSet, directory: directory! });
  if (id === undefined) {
    requireProtection(options, hostsOf(members));
    return connectAppMembers({ ...options, members });
  }
  if (!Object.hasOwn(members, id))
    throw new InvalidOptionError(
      'id',
      id,
      `a member in the URL (${Object.keys(members).join(', ')}), or left out in a client`,
    );
  return openAppMember({ ...options, members, id, directory: directory! });
}

/**
 * Opens a single-member cluster in memory. A state needs a log, which it shares with the jobs that its commands add.
 */
export function openMemoryMember(options: AppOptions): Promise<AppEngine> {
  return openAppReplica({
    ...pickOptions(options, `${LINK_KEYS} state maxBytes callTimeoutMs onWarning`),
    transport: new MemoryNetwork(pickOptions(options, 'clock')).transport('memory'),
    journal: new MemoryJournal(),
    files: memorySegmentFiles(),
    members: { memory: null },
  });
}

/** The TLS options that a cluster URL specifies. @throws QuorateError with code `invalid-option` if it names no CA */
export function resolveClusterTls({ tls, tlsFiles }: ClusterLocation): AppOptions['tls'] {
  if (tls === undefined) return undefined;
  if (tls.ca !== undefined) return fromFiles({ ...tls, ca: tls.ca }, tlsFiles);
  throw new QuorateError(
    'invalid-option',
    'the URL asks for TLS without authorities; add ca-file, cert-file and key-file',
  );
}
