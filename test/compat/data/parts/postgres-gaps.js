// A PostgreSQL store that has recorded a gap: the revisions that it skipped when a process raised its counter.
import { connectPostgres } from 'quorate/coordination/postgres';
import { startPostgres } from './support/postgres.js';
import { assertStored } from './support/stored-format.js';
import { pause, same } from './support/tools.js';

export async function make(folder) {
  const server = await startPostgres();
  const store = await connectPostgres({ url: server.url, log() {} });
  await store.get('key'); // creates the tables
  const [{ revision }] = (await server.run('SELECT revision FROM quorate.store')).rows;
  await pause(10); // revisions count microseconds
  await store.put('key', 'kept');
  server.dump(folder);
  assertStored(folder, [/'gap \[\d+,\d+\) /]);
  return { beforeGap: `${revision}` };
}

/** Resolves with the errors that a process reports if it has seen `revision`, and the dump is then restored. */
async function errorsAfterRestore(server, folder, revision) {
  const restore = async () => {
    await server.run('DROP SCHEMA IF EXISTS quorate CASCADE');
    await server.load(folder);
    await server.run("UPDATE quorate.sessions SET ends_at = now() + interval '1 year'"); // a gap is kept for a year
  };
  await restore();
  await server.run(
    `DELETE FROM quorate.sessions; DELETE FROM quorate.entries; UPDATE quorate.store SET revision = ${revision}`,
  );
  const codes = [];
  const store = await connectPostgres({ url: server.url, log() {}, onError: ({ code }) => void codes.push(code) });
  same((await store.list('')).revision, `${revision}n`, 'the revision that the process sees');
  await restore();
  same((await store.get('key')).text, 'kept', 'the restored key');
  await store.close();
  return codes;
}

export async function check(folder, { beforeGap }) {
  const server = await startPostgres();
  same(await errorsAfterRestore(server, folder, beforeGap), [], 'the errors for a revision before the gap');
  same(
    await errorsAfterRestore(server, folder, BigInt(beforeGap) + 1n),
    ['went-back'],
    'the errors for a revision in the gap',
  );
}
