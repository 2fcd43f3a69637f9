// A ZooKeeper snapshot with the znodes, sessions and recipes of a store.
import { cpSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { connectZooKeeper } from 'quorate/coordination/zookeeper';
import { startServer } from '../../lib/servers.mjs';
import { storeIn } from './support/server-store.js';

const zxidOf = (file) => parseInt(file.split('.')[1], 16);

/** The newest snapshot in a folder. Its name ends with the id of its last transaction. */
const snapshotIn = (folder) =>
  readdirSync(folder)
    .filter((file) => file.startsWith('snapshot.'))
    .sort((a, b) => zxidOf(b) - zxidOf(a))[0];

const copySnapshot = (from, to) => cpSync(join(from, snapshotIn(from)), join(to, snapshotIn(from)));

async function startZooKeeper() {
  const { url, folder: files, halt, restart } = await startServer('zookeeper');
  const data = join(files, 'version-2');
  return {
    connect: (namespace) => connectZooKeeper({ servers: url, ...(namespace && { root: `/teams/${namespace}` }) }),
    async dump(folder) {
      await restart(); // ZooKeeper writes a complete snapshot before it serves clients
      copySnapshot(data, folder);
    },
    async load(folder) {
      await halt();
      rmSync(data, { recursive: true });
      copySnapshot(folder, data);
      await restart();
    },
  };
}

export const { make, check } = storeIn(startZooKeeper);
