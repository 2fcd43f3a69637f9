// Repeats stream records after more than two minutes, on members and Redis clients of both versions. Each must drop them.
import assert from 'node:assert/strict';
import { Redis } from 'ioredis';
import { startServer } from '../../lib/servers.mjs';
import { IDS, runUpgrade, VERSIONS } from '../upgrade.mjs';

const HOUR = 3_600_000;
const WEEK = 168 * HOUR;
const idsOf = (records) => records.map(({ id }) => id).join('');

async function checkMembers(cluster) {
  let aheadMs = 0;
  /** Kills all members, and starts them an hour later with these versions. */
  async function restart(...versions) {
    await Promise.all(Array.from(cluster.servers.values(), (server) => server.stop('SIGKILL')));
    aheadMs += HOUR;
    const start = async (id, at) =>
      cluster.servers.set(id, await cluster.run('ids-server', id, versions[at], { aheadMs }));
    await Promise.all(IDS.map(start));
  }
  /** A leader serves the records from its own files. */
  async function requireRecords(ids) {
    const copies = [];
    for (const version of VERSIONS) copies.push(await (await cluster.lead(version)).ask('records'));
    assert.deepEqual(copies[0], copies[1], 'both versions hold the same records');
    assert.equal(idsOf(copies[0]), ids);
  }
  const ask = (id, ...question) => cluster.servers.get(id).ask(...question);

  await cluster.startServers();
  await ask('a', 'append', 'o');
  await cluster.askServers('snapshot');
  await restart('new', 'old', 'old');
  await cluster.lead('old');
  await ask('a', 'append', 'abc');
  assert.equal(await ask('a', 'deduplicationWindowMs'), WEEK, 'the window under an old leader');
  await requireRecords('oabc');
  await cluster.askServers('snapshot');

  await restart('new', 'old', 'old');
  await cluster.lead('new');
  assert.deepEqual(
    [await ask('a', 'append', 'a'), await ask('a', 'append', 'adb')],
    [0, 1],
    'a new leader drops repeats',
  );
  assert.ok((await ask('a', 'deduplicationWindowMs')) > HOUR);
  await cluster.lead('old');
  assert.equal(await ask('a', 'append', 'c'), 0, 'a late repeat under an old leader');
  await requireRecords('oabcd');

  // The member `a` rolls back onto a snapshot with given ids, and a log with filtered appends.
  await restart('old', 'new', 'new');
  await cluster.lead('new');
  assert.equal(await ask('b', 'append', 'de'), 1, 'an upgraded member finds given ids in its log');
  await requireRecords('oabcde');
  await cluster.lead('old');
  assert.equal(await ask('b', 'append', 'oabcd'), 0, 'a member that was rolled back still knows the given ids');
}

async function checkRedis(cluster) {
  const { url } = await startServer('redis');
  const [old, next] = await Promise.all(
    VERSIONS.map((version) => cluster.run('ids-server', version, version, { url })),
  );
  assert.deepEqual(
    [await next.ask('append', 'ab'), await old.ask('append', 'bc'), await next.ask('append', 'c')],
    [2, 1, 0],
  );
  // This is what the script does after two to four minutes.
  assert.ok(await new Redis(url).del('quorate:stream:sales:ids:0', 'quorate:stream:sales:ids:1'));
  assert.deepEqual([await old.ask('append', 'd'), await next.ask('append', 'abe')], [1, 1]);
  assert.deepEqual([await old.ask('append', 'ab'), await next.ask('append', 'c')], [0, 0], "each other's ids");
  assert.deepEqual(await old.ask('records'), await next.ask('records'));
  assert.equal(idsOf(await old.ask('records')), 'abcde');
  await old.ask('delete');
  await old.ask('append', 'f');
  await assert.rejects(next.ask('append', 'a'), /deleted/);
  assert.equal(await next.ask('append', 'a'), 1, 'the ids of a stream that the old version deleted do not count');
}

await runUpgrade('ids', async (cluster) => {
  await checkMembers(cluster);
  await checkRedis(cluster);
  return 'both versions hold the same records';
});
