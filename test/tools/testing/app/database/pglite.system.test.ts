import { PGlite } from '@electric-sql/pglite';
import { openTestApp } from 'quorate/app/testing';
import { afterAll, expect, it } from 'vitest';
import { faultCases, partCases, timeCases } from './database-cases.ts';
import { sessionCases } from './session-cases.ts';
import { sqlFaultCases } from './sql-fault-cases.ts';

const database = new PGlite();
await database.exec(`CREATE TABLE orders (id integer GENERATED ALWAYS AS IDENTITY, item text UNIQUE, at timestamptz DEFAULT now());
  INSERT INTO orders (item) VALUES ('it''s seeded')`);
afterAll(() => database.close());

for (const cases of [faultCases, timeCases, partCases, sessionCases, sqlFaultCases]) cases(database);

async function select(text: string, values: unknown[] = []) {
  await using world = await openTestApp({ database });
  return (await world.client().pool.query({ text, values, rowMode: 'array' })).rows[0];
}

it('returns the same random numbers and UUIDs in every run', async () => {
  const text = 'SELECT random(), max(gen_random_uuid()::text) FROM generate_series(1, 500)';
  expect(await select(text)).toEqual(await select(text));
});

it('converts values and errors as pg does', async () => {
  const values = ['1', new Date(5), ['a"', null], { a: 1 }, Buffer.from('x')];
  expect(await select('SELECT $1::bigint, $2::timestamp, $3::text[], $4::jsonb, $5::bytea', values)).toEqual(values);
  await expect(select('SELECT 1 / $1', [0])).rejects.toMatchObject({ code: '22012' });
});

it.each([
  ["SET app.tenant = 'Asia/Tokyo'", [], 'app.tenant'],
  ["SET TIME ZONE 'Asia/Tokyo'", [], 'timezone'],
  ["SELECT set_config($1, 'Asia/Tokyo', false)", ['app.zone'], 'app.zone'],
])('applies a session setting only to the connection that set it: %s', async (text, values, name) => {
  await using world = await openTestApp({ database, members: 1 });
  const { pool } = world.client();
  const client = await pool.connect();
  await client.query(text, values);
  const read = `SELECT 1 WHERE current_setting('${name}', true) = 'Asia/Tokyo'`;
  expect([(await pool.query(read)).rowCount, (await client.query(read)).rowCount]).toEqual([0, 1]);
  expect((await database.query(read)).rows).toEqual([]);
});

it("applies a session setting from the pool's connect event", async () => {
  await using world = await openTestApp({ database, members: 1 });
  const pool = world.client().pool.on('connect', (client) => void client.query('SET application_name = shop'));
  expect((await pool.query('SHOW application_name')).rows).toEqual([{ application_name: 'shop' }]);
});

it('fails on an advisory lock of the session, even if the program catches the error', async () => {
  await using world = await openTestApp({ database, members: 1 }, (_, { pool }) => pool);
  await world.runOn('a', (_, pool) => pool.query('SELECT pg_advisory_xact_lock(1)'));
  const call = world.runOn('a', (_, pool) => pool.query('SELECT pg_try_advisory_lock(1)').catch(String));
  await expect(call).rejects.toMatchObject({ code: 'not-supported' });
});

it.each(['crash', 'close'] as const)('resets the session settings of an open transaction on %s', async (end) => {
  await using world = await openTestApp({ database, members: 1 }, (_, { pool }) => pool.connect());
  await world.runOn('a', async (_, client) => {
    for (const text of ['SET ROLE pg_monitor', 'BEGIN']) await client.query(text);
  });
  await world[end]('a');
  expect((await database.query('SELECT current_user')).rows).toEqual([{ current_user: 'postgres' }]);
});

it('a pool uses the type parsers of a query', async () => {
  await using world = await openTestApp({ database, members: 1 });
  const query = { text: 'SELECT 1 AS one', types: { getTypeParser: () => String } };
  expect((await world.client().pool.query(query)).rows).toEqual([{ one: '1' }]);
});

it('a pool round-trips non-ASCII strings', async () => {
  expect(await select('SELECT $1::text', ['thé'])).toEqual(['thé']);
});

it('a SET through the pool does not overwrite a setting made directly on the PGlite instance', async () => {
  await database.exec("SET app.region = 'eu'");
  await select("SET app.region = 'us'");
  expect(await select('SHOW app.region')).toEqual(['eu']);
});

it('a pool sees seeded rows whose foreign key references a table created later', async () => {
  await database.exec(`CREATE TABLE child AS SELECT 1 AS id; CREATE TABLE parent (id integer PRIMARY KEY);
    INSERT INTO parent VALUES (1); ALTER TABLE child ADD FOREIGN KEY (id) REFERENCES parent`);
  expect(await select('SELECT id FROM child').finally(() => database.exec('DROP TABLE child, parent'))).toEqual([1]);
});
