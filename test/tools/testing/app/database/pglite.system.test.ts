import { PGlite } from '@electric-sql/pglite';
import { openTestApp } from 'quorate/app/testing';
import { afterAll, expect, it } from 'vitest';
import { faultCases, partCases, timeCases } from './database-cases.js';

const database = new PGlite();
await database.exec(`CREATE TABLE orders (id integer GENERATED ALWAYS AS IDENTITY, item text UNIQUE, at timestamptz DEFAULT now());
  INSERT INTO orders (item) VALUES ('it''s seeded')`);
afterAll(() => database.close());

for (const cases of [faultCases, timeCases, partCases]) cases(database);

async function select(text: string, values: unknown[] = []) {
  await using world = await openTestApp({ database });
  return (await world.client().pool.query({ text, values, rowMode: 'array' })).rows[0];
}

it('repeats random numbers and UUIDs', async () => {
  const text = 'SELECT random(), max(gen_random_uuid()::text) FROM generate_series(1, 500)';
  expect(await select(text)).toEqual(await select(text));
});

it('converts values and errors as pg does', async () => {
  const values = ['1', new Date(5), ['a"', null], { a: 1 }, Buffer.from('x')];
  expect(await select('SELECT $1::bigint, $2::timestamp, $3::text[], $4::jsonb, $5::bytea', values)).toEqual(values);
  await expect(select('SELECT 1 / $1', [0])).rejects.toMatchObject({ code: '22012' });
});
