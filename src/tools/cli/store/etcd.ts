import { readTextFile } from '../../../core/node/text-file.ts';
import { TlsReloader } from '../../../replication/state/node/tls-files.ts';
import type { StoreMember } from '../../../services/coordination/embedded/replica.ts';
import type { GatewayOptions } from '../../../services/coordination/etcd-gateway/request-guard.ts';
import { openEtcdServer, type EtcdServer } from '../../../services/coordination/etcd-server/server.ts';
import type { StartCommand } from './cluster-arguments.ts';

/**
 * Starts a member's etcd-compatible server, and reloads its TLS files when they change.
 *
 * If a CA is configured, clients authenticate with certificates, and the token is ignored here. The token may be set
 * only for the status page, and the Kubernetes API server cannot send one.
 */
export async function serveEtcd(
  member: StoreMember,
  port: number,
  { etcd: { host, advertiseUrl, tls: files }, store: { cluster } }: Pick<StartCommand, 'etcd' | 'store'>,
  { hosts = [], token }: GatewayOptions,
): Promise<Pick<EtcdServer, 'close'>> {
  const ca = files?.ca === undefined ? undefined : await readTextFile(files.ca);
  const tls =
    files === null ? undefined : { cert: await readTextFile(files.cert), key: await readTextFile(files.key), ca };
  const server = await openEtcdServer(member, {
    listen: { host, port },
    advertiseUrl,
    hosts,
    token: ca === undefined ? token : undefined,
    tls,
    cluster,
  });
  if (files === null) return server;
  const { stop } = new TlsReloader(files, (contents) => server.setTls({ ...tls, ...contents }));
  return { close: () => server.close().finally(stop) };
}
