// JetStream data files with streams and their consumer groups.
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { connectNatsStreams } from 'quorate/stream/nats';
import { startServer } from '../../lib/servers.mjs';
import { storedIn } from './support/engine.js';
import { checkBytes, checkStreams, makeBytes, makeStreams } from './support/streams.js';

export async function startNats() {
  const { url, folder: files, restart, halt } = await startServer('nats');
  const tar = (action, folder) =>
    execFileSync('tar', [action, join(folder, 'jetstream.tar.gz'), '--numeric-owner', '-C', files, 'jetstream']);
  return {
    url,
    async dump(folder) {
      await halt();
      tar('-czf', folder);
    },
    async load(folder) {
      tar('-xzf', folder);
      await restart();
    },
  };
}

const open = ({ url }) => connectNatsStreams({ servers: url });

export const { make, check } = storedIn(startNats, {
  streams: [open, makeStreams, checkStreams],
  bytes: [open, makeBytes, checkBytes],
});
