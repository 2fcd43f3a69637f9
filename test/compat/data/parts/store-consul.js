// A Consul snapshot with the keys, sessions and recipes of a store, and the catalog node that its sessions belong to.
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connectConsul } from 'quorate/coordination/consul';
import { startServer } from '../../lib/servers.mjs';
import { storeIn } from './support/server-store.js';

async function startConsul() {
  const { url } = await startServer('consul');
  const snapshot = async (request) => {
    const response = await fetch(`${url}/v1/snapshot`, request);
    if (!response.ok) assert.fail(await response.text());
    return response.bytes();
  };
  return {
    connect: (namespace) =>
      connectConsul({ endpoints: url, minTtlMs: 1000, ...(namespace && { prefix: `${namespace}/` }) }),
    dump: async (folder) => writeFileSync(join(folder, 'snapshot.tar.gz'), await snapshot()),
    load: (folder) => snapshot({ method: 'PUT', body: readFileSync(join(folder, 'snapshot.tar.gz')) }),
  };
}

export const { make, check } = storeIn(startConsul);
