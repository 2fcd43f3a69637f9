// Three processes share shards through `sqlStore`: one owner for each, a handover, and the fencing of a former owner.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import Sqlite from 'libsql';
import { sqlStore } from 'quorate/coordination/sql';
import { openShards } from 'quorate/shards';
import { sqliteDatabase } from 'quorate/sql';
import { done, until } from '../../../program-support/tools.js';

const store = sqlStore({ database: sqliteDatabase(new Sqlite(':memory:')) });
const running = new Set();
const open = (id) =>
  openShards(store, {
    name: 'rooms',
    count: 6,
    id,
    address: `${id}.example:80`,
    async run({ shard, releasing }) {
      const work = { id, shard };
      running.add(work);
      if (!releasing.aborted) await once(releasing, 'abort');
      running.delete(work);
    },
  });
const all = { a: await open('a'), b: await open('b'), c: await open('c') };
const sorted = (field) =>
  Array.from(running, (work) => work[field])
    .sort()
    .join('');
await until('each runs two shards', () => sorted('id') === 'aabbcc' && sorted('shard') === '012345');

const localOwner = () =>
  until('a process owns the lobby', async () => {
    for (const shards of Object.values(all)) {
      const owner = await shards.ownerOf('lobby');
      if (owner.isLocal) return owner;
    }
  });
const write = (shard) => store.put('lobby', 'hello', { guard: shard }).then(() => shard);
const { id, address } = await localOwner();
assert.equal(address, `${id}.example:80`);
const former = await all[id].runOwned('lobby', write);
await all[id].close();
delete all[id];
const later = await all[(await localOwner()).id].runOwned('lobby', write);
assert.ok(later.token > former.token);
await assert.rejects(write(former));
for (const shards of Object.values(all)) await shards.close();
await store.close();
done();
