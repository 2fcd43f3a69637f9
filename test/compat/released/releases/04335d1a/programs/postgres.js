// Jobs and streams by the URL of PostgreSQL, in the transaction of a router of replicas, and the token of its session.
import assert from 'node:assert/strict';
import pg from 'pg';
import { connectPostgresJobs } from 'quorate/jobs/sql';
import { openReplicaRouter } from 'quorate/replicas';
import { postgresDatabase } from 'quorate/sql';
import { connectPostgresStreams } from 'quorate/stream/sql';
import { startServer } from '../../../lib/servers.mjs';
import { done, fails } from '../../../program-support/tools.js';

const { url } = await startServer('postgres');
const pool = new pg.Pool({ connectionString: url });
const router = await openReplicaRouter({ servers: { main: postgresDatabase(pool) } });
const jobs = await connectPostgresJobs({ url });
const streams = await connectPostgresStreams({ url });
const mails = jobs.queue('mails');
const orders = streams.stream('orders');
await Promise.all([mails.counts(), orders.status()]);

const session = router.session();
const order = async (query) => {
  await query("CREATE TABLE customers AS SELECT 'Ada' AS name");
  await mails.add('Ada', { id: 'welcome', query });
  await orders.append({ key: 'ada', data: 12 }, { query });
};
await router.write(order, { session });
const fromCookie = router.session(encodeURIComponent(session.token));
assert.equal(
  (await router.read((query) => query('SELECT name FROM customers'), { session: fromCookie }))[0].name,
  'Ada',
);
await fails(() => router.session('not a token'), 'malformed');
mails.work(({ input }) => `sent to ${input}`);
assert.equal(await mails.result('welcome'), 'sent to Ada');
assert.equal((await new Promise((resolve) => orders.consume('billing', resolve))).data, 12);
for (const part of [router, jobs, streams]) await part.close();
await pool.end();
done();
