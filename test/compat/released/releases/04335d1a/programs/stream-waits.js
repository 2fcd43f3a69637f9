// What waits in streams: an append for a held key, an event for a later one, and a transaction for a group.
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import { postgresDatabase } from 'quorate/sql';
import { Projection } from 'quorate/stream';
import { connectPostgresStreams } from 'quorate/stream/sql';
import { startServer } from '../../../lib/servers.mjs';
import { done } from '../../../program-support/tools.js';

const { url } = await startServer('postgres');
const pool = new pg.Pool({ connectionString: url, max: 1 });
const database = postgresDatabase(pool);
const streams = await connectPostgresStreams({ url });
const events = streams.stream('events', { versioned: true });
await events.append({ key: 'order', data: 0 });

let appends;
await database.transaction(async (query) => {
  await events.append({ key: 'order', data: 1 }, { query });
  appends = Promise.all([events.append({ key: 'order', data: 2 }), events.append({ key: 'customer', data: 3 })]);
  await sleep(400);
});
await appends;
const log = [];
const { group } = events.consume('log', ({ data }) => log.push(data), { database });
await group.untilCaughtUp();
assert.deepEqual(log, [0, 1, 2, 3]);
await database.transaction(() => group.untilCaughtUp({ timeoutMs: 10_000 }));

const known = new Set();
const apply = ({ key }) => assert.ok(known.add(key).has('customer'));
const orders = new Projection(events, 'orders');
await orders.run(1, apply, { concurrency: 1, backoffMs: 1, onError: () => {} });
await orders.untilReady(1, { timeoutMs: 10_000 });
await streams.close();
await pool.end();
done();
