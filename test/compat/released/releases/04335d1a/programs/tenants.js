// Each tenant has its own tables by SET search_path, in front of those in the schema public.
import assert from 'node:assert/strict';
import pg from 'pg';
import { sqlJobs } from 'quorate/jobs/sql';
import { postgresDatabase } from 'quorate/sql';
import { Outbox } from 'quorate/transaction';
import { startServer } from '../../../lib/servers.mjs';
import { done } from '../../../program-support/tools.js';

const { url } = await startServer('postgres');
const [shared, own] = [1, 3].map((max) => new pg.Pool({ connectionString: url, max }));
const database = postgresDatabase(shared);
const jobs = sqlJobs({ database });
const schemas = ['public', 'a', 'b'];
await shared.query('CREATE SCHEMA a; CREATE SCHEMA b; CREATE SCHEMA c');
for (const schema of schemas) {
  await shared.query(`SET search_path TO ${schema}, public`);
  await jobs.createTables();
  await new Outbox(database).createTable();
}
const waiting = [];
for (const schema of schemas) {
  await shared.query(`SET search_path TO ${schema}, public`);
  await jobs.queue('mails').add(schema);
  waiting.push((await jobs.queue('mails').counts()).waiting);
}

own.on('connect', (client) => void client.query('SET search_path TO c, public'));
const ofTenant = sqlJobs({ database: postgresDatabase(own) });
await ofTenant.queue('mails').add('c');
waiting.push((await ofTenant.queue('mails').counts()).waiting);
const outboxes = await shared.query("SELECT 1 FROM pg_tables WHERE tablename = 'quorate_outbox'");
assert.deepEqual([waiting, outboxes.rowCount], [[1, 1, 1, 1], 3]);
await Promise.all([jobs.close(), ofTenant.close()]);
await Promise.all([shared.end(), own.end()]);
done();
