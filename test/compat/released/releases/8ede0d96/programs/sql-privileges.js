// Users of PostgreSQL and MariaDB with only the privileges that the release needs for AT branches and half messages.
import assert from 'node:assert/strict';
import Sqlite from 'libsql';
import mysql from 'mysql2/promise';
import pg from 'pg';
import * as transaction from 'quorate/transaction';
import { startServer } from '../../../lib/servers.mjs';
import { done } from '../../../program-support/tools.js';

const { AtBranches, Fence, HalfMessages, mysqlDatabase, Outbox, postgresDatabase, sqliteDatabase } = transaction;
const STOCK = ['CREATE TABLE stock (id int PRIMARY KEY, amount int)', 'INSERT INTO stock VALUES (1, 10)'];
const pools = [];

function connect(server, user, name) {
  const url = Object.assign(new URL(server.url), { username: user, pathname: name }).href;
  const isPostgres = url.startsWith('postgres');
  const pool = isPostgres ? new pg.Pool({ connectionString: url }) : mysql.createPool(url);
  pools.push(pool);
  return isPostgres ? postgresDatabase(pool) : mysqlDatabase(pool);
}

async function run(database, ...texts) {
  for (const text of texts) await database.connection((query) => query(text));
}

async function installAndUndo(database, id) {
  const branches = new AtBranches(database);
  await branches.install('stock');
  const branch = branches.branch((query) => query('UPDATE stock SET amount = 3 WHERE id = 1').then(() => null));
  const context = { transaction: id, branch: 'take', signal: new AbortController().signal };
  await branch.run(context);
  await branch.cancel(context);
  assert.equal((await database.connection((query) => query('SELECT amount FROM stock')))[0].amount, 10);
}

async function sendHalfMessages(database) {
  const outbox = new Outbox(sqliteDatabase(new Sqlite(':memory:')));
  const halves = new HalfMessages({ producer: 'shop', outbox, fence: new Fence(database) });
  for (const table of [outbox, halves]) await table.createTable();
  for (const body of [1, 2, 3]) await halves.send({ key: 'order', body }, () => {});
  const bodies = [];
  const relay = outbox.relay(({ body }) => void bodies.push(body));
  await relay.idle();
  await relay.close();
  assert.deepEqual(bodies, [1, 2, 3]);
}

// Deletions cascade to a table of another owner.
const postgres = await startServer('postgres');
await run(
  connect(postgres, 'postgres', 'postgres'),
  ...STOCK,
  'CREATE USER shop; CREATE USER sender; GRANT CREATE ON SCHEMA public TO shop; ALTER TABLE stock OWNER TO shop',
  'CREATE TABLE notes (id int PRIMARY KEY REFERENCES stock ON DELETE CASCADE DEFERRABLE)',
);
const owner = connect(postgres, 'shop', 'postgres');
await installAndUndo(owner, 't1');
await run(owner, 'GRANT SELECT, INSERT ON quorate_fence TO sender');
await sendHalfMessages(connect(postgres, 'sender', 'postgres'));

// The program installs at each start, and may neither alter nor lock tables.
const mariadb = await startServer('mariadb');
await run(connect(mariadb, 'root', 'test'), 'CREATE DATABASE shop');
const root = connect(mariadb, 'root', 'shop');
await run(root, ...STOCK, "CREATE USER shop@'127.0.0.1', sender@'127.0.0.1'");
await run(root, "GRANT SELECT, INSERT, UPDATE, DELETE, CREATE, DROP, INDEX, TRIGGER ON shop.* TO shop@'127.0.0.1'");
const shop = connect(mariadb, 'shop', 'shop');
await installAndUndo(shop, 't1');
await run(root, 'ALTER TABLE stock ADD colour text', "GRANT SELECT, INSERT ON quorate_fence TO sender@'127.0.0.1'");
await installAndUndo(shop, 't2');
await sendHalfMessages(connect(mariadb, 'sender', 'shop'));

await Promise.all(pools.map((pool) => pool.end()));
done();
