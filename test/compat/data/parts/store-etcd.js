// An etcd snapshot with the keys, leases and recipes of a store.
import { execFileSync } from 'node:child_process';
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { connectEtcd } from 'quorate/coordination/etcd';
import { startServer } from '../../lib/servers.mjs';
import { storeIn } from './support/server-store.js';

/** The member that lib/server-keeper.ts starts. Restoring it gives the same cluster id, so old tokens stay valid. */
const MEMBER = [
  '--name=t',
  '--initial-cluster=t=http://127.0.0.1:0',
  '--initial-advertise-peer-urls=http://127.0.0.1:0',
];

async function startEtcd() {
  const { url, folder: files, program, halt, restart } = await startServer('etcd');
  const [data, etcdutl] = [join(files, 'data'), join(program, '../etcdutl')];
  const snapshot = (tool, action, folder, ...args) =>
    execFileSync(tool, ['snapshot', action, join(folder, 'snapshot.db'), ...args], { stdio: 'pipe' });
  return {
    connect: (namespace) => connectEtcd({ endpoints: url, ...(namespace && { prefix: `${namespace}/` }) }),
    dump: (folder) => snapshot('etcdctl', 'save', folder, `--endpoints=${url}`),
    async load(folder) {
      await halt();
      rmSync(data, { recursive: true });
      // Since etcd 3.6, only etcdutl restores snapshots.
      snapshot(existsSync(etcdutl) ? etcdutl : 'etcdctl', 'restore', folder, `--data-dir=${data}`, ...MEMBER);
      await restart();
    },
  };
}

export const { make, check } = storeIn(startEtcd);
