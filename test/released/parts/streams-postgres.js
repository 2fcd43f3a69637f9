// A dump of PostgreSQL with the tables of streams.
import { connectPostgresStreams } from 'quorate/stream/sql';
import { checkStreams, makeStreams } from './support/streams.js';
import { startPostgres } from './support/postgres.js';

export async function make(folder) {
  const { url, dump } = await startPostgres();
  const expected = await makeStreams(await connectPostgresStreams({ url }));
  dump(folder);
  return expected;
}

export async function check(folder, expected) {
  const { url, load } = await startPostgres();
  await load(folder);
  await checkStreams(await connectPostgresStreams({ url }), expected);
}
