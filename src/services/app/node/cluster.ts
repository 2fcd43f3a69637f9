import { isLoopback, parseAddress } from '../../../base/core/address.ts';
import { InvalidOptionError, QuorateError } from '../../../base/core/errors.ts';
import { pickOptions } from '../../../base/core/options.ts';
import { MemoryJournal } from '../../../io/storage/memory.ts';
import { MemoryNetwork } from '../../../io/transport/memory.ts';
import { fromFiles } from '../../../replication/state/node/tls-files.ts';
import { LINK_KEYS } from '../../engine-client/link.ts';
import { memorySegmentFiles } from '../../stream/embedded/files.ts';
import type { AppEngine } from '../app.ts';
import { openAppReplica } from '../embedded/member.ts';
import { connectAppMembers, openAppMember } from './member.ts';
import type { AppOptions } from './options.ts';
import type { ClusterLocation } from './location.ts';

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
  requireProtection(members, { ...appOptions, ...options });
  if (statefulSet !== undefined) return openAppMember({ ...options, statefulSet, directory: directory! });
  if (id === undefined) return connectAppMembers({ ...options, members });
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

/**
 * Requires a secret or client certificates, unless all addresses are loopback.
 *
 * @throws QuorateError with code `invalid-option` if other machines could connect without authentication
 */
export function requireProtection(members: ClusterLocation['members'], options: AppOptions): void {
  const { secret, tls, listen, statefulSet } = options;
  if (secret || (tls && tls.clientCertificates !== false)) return;
  const hosts = Object.values(members).map((address) => parseAddress('the URL', address).host);
  if (listen?.host !== undefined) hosts.push(listen.host);
  const exposedHost = statefulSet === undefined ? hosts.find((host) => !isLoopback(host)) : 'the address of a pod';
  if (exposedHost === undefined) return;
  throw new QuorateError(
    'invalid-option',
    `${exposedHost} is not a loopback address, so anyone who reaches it could read and change the data; give all members and clients ` +
      'the option secret (make one by openssl rand -base64 32), ?secret-file=FILE in the URL, or tls with client certificates',
  );
}
