import { DatabaseSync } from 'node:sqlite';
import { PGlite } from '@electric-sql/pglite';
import { openTestApp } from 'quorate/app/testing';
import { afterAll, expect, it } from 'vitest';
import { installPackages } from '../../../scripts/bench/packages.ts';

installPackages(new URL('./', import.meta.url));
const { programs } = await import('./test-app-programs.ts');

const [pglite, sqlite] = [new PGlite(), new DatabaseSync(':memory:')];
for (const database of [pglite, sqlite]) await database.exec('CREATE TABLE orders (id text)');
afterAll(() => pglite.close());

it.each(Object.entries(programs))('%s shares transactions with a test app', async (name, start) => {
  await using world = await openTestApp({ database: name.endsWith('PGlite') ? pglite : sqlite, members: 1 }, start);
  const { jobs, pool } = world.client();
  const inputs: unknown[] = [];
  jobs.queue('q').work(({ input }) => void inputs.push(input));
  await world.advance(1000);
  expect(inputs).toEqual([{ id: 'a' }]);
  expect((await pool.query('SELECT id FROM orders')).rows).toEqual([{ id: 'a' }, { id: 'b' }]);
});
