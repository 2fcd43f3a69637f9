/** A server that owns one shard. On SIGTERM it starts to drain, and never finishes. */
import { DatabaseSync } from 'node:sqlite';
import { sqlStore } from '../../../src/entries/coordination/sql.ts';
import { openShards } from '../../../src/entries/shards.ts';
import { sqliteDatabase } from '../../../src/entries/sql.ts';

const store = sqlStore({ database: sqliteDatabase(new DatabaseSync(process.argv[2]!)), pollMs: 20 });
const options = { name: 'rooms', count: 1, id: 'a', ttlMs: 600_000, drainMs: Infinity };
const shards = await openShards(store, { ...options, run: () => new Promise(() => {}) });
process.on('SIGTERM', () => void shards.close());
