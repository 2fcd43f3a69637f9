import { join } from 'node:path';
import { createPool } from 'mysql2/promise';
import { mysqlDatabase } from '../../../src/entries/sql.ts';
import type { Streams } from '../../../src/entries/stream.ts';
import { connectNatsStreams } from '../../../src/entries/stream/nats.ts';
import { connectStreams, openStreams } from '../../../src/entries/stream/node.ts';
import { connectRedisStreams } from '../../../src/entries/stream/redis.ts';
import { connectPostgresStreams, sqlStreams } from '../../../src/entries/stream/sql.ts';
import type { KillSetup } from '../../e2e/process/replicas.ts';

export const LAYOUT = { partitions: 4 };
export const GROUPS = ['one', 'two'];

/** @param id - the member id, or `null` for a client-only observer */
export async function openReplica({ engine, folder }: KillSetup, id: string | null): Promise<Streams> {
  const options = { onError: () => {}, timeoutMs: 100_000 };
  if ('members' in engine) {
    if (id === null) return connectStreams({ ...options, ...engine });
    return openStreams({ ...options, ...engine, id, directory: join(folder, id), electionTimeoutMs: 300 });
  }
  if (engine.url.startsWith('redis')) return connectRedisStreams({ ...options, ...engine });
  if (engine.url.startsWith('nats')) return connectNatsStreams({ ...options, servers: [engine.url] });
  if (engine.url.startsWith('postgres')) return connectPostgresStreams({ ...options, ...engine });
  const pool = createPool(engine.url);
  const streams = sqlStreams({ ...options, database: mysqlDatabase(pool) });
  await streams.createTables();
  const close = streams.close.bind(streams);
  return Object.assign(streams, { close: () => close().then(() => pool.end()) });
}
