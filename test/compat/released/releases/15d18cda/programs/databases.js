// `openApp(database)`, the forms of a database URL, and two results on PostgreSQL that differ from 0.3.0.
import assert from 'node:assert/strict';
import { openApp } from 'quorate/app';
import pg from 'pg';
import { Mutex } from 'quorate/coordination';
import { connectPostgres } from 'quorate/coordination/postgres';
import { postgresDatabase } from 'quorate/sql';
import { startServer } from '../../../lib/servers.mjs';
import { freeAddresses } from '../../../program-support/ports.js';
import { done } from '../../../program-support/tools.js';

const quiet = { log() {} };
const { url, port } = await startServer('postgres');
const pool = new pg.Pool({ connectionString: url });
await pool.query('CREATE SCHEMA shop');
const app = await openApp(postgresDatabase(pool), { ...quiet, prefix: 'shop.quorate' });
await app.store.put('greeting', 'hello');
assert.deepEqual(await app.database.connection((query) => query('SELECT 1 AS one')), [{ one: 1 }]);

const { down } = await freeAddresses('down');
for (const form of [
  `${url}?schema=shop&prefix=quorate`,
  `${url}?schema=shop&pgbouncer=true&connection_limit=5&sslmode=disable`,
  `postgresql://postgres@${down},127.0.0.1:${port}/postgres?schema=shop&target_session_attrs=read-write`,
]) {
  const same = await openApp(form, quiet);
  assert.equal((await same.store.get('greeting'))?.text, 'hello', form);
  await same.close();
}

// A new app outside `public` has its own store.
await pool.query('CREATE SCHEMA staging');
const staging = await openApp(`${url}?schema=staging&prefix=quorate`, quiet);
const shared = await connectPostgres({ url, ...quiet });
for (const store of [staging.store, shared]) assert.ok(await new Mutex(store, 'report').tryLock());

// The token of a keyed job needs a `bigint` column.
const queue = app.jobs.queue('tokens');
queue.work(({ token }) => String(token));
assert.match(await queue.result((await queue.add(null, { key: 'ann' })).id), /^\d{16}$/);

await Promise.all([app, staging, shared].map((one) => one.close()));
await pool.query('SELECT 1'); // the app leaves the caller's pool open
await pool.end();

// This server offers no TLS.
const mariadb = await startServer('mariadb');
await (await openApp(`${mariadb.url}?ssl-mode=DISABLED`, quiet)).close();
for (const parameter of ['ssl-mode=REQUIRED', 'sslaccept=strict', 'useSSL=true'])
  await assert.rejects(openApp(`${mariadb.url}?${parameter}`, { ...quiet, timeoutMs: 5000 }), /TLS|SSL|secure/);
done();
