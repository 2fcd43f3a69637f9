// A PostgreSQL dump of an app with unfinished work. It is in a named schema, and so keeps its store in its own tables.
import { openWorkIn } from './support/open-work/index.js';
import { startPostgres } from './support/postgres.js';

async function start() {
  const server = await startPostgres();
  await server.run('CREATE SCHEMA shop');
  const load = (folder) => server.run('DROP SCHEMA shop').then(() => server.load(folder));
  return { ...server, url: `${server.url}?schema=shop`, load };
}

export const { make, check } = openWorkIn(start, {
  prefix: 'shop.quorate',
  stored: [/INSERT INTO shop\..*idempotency/],
});
