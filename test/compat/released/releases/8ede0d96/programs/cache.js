// Caches in one process and in several: shared loads, limits, policies, keys that do not exist.
import assert from 'node:assert/strict';
import { BloomFilter, Cache, Lru, Sieve, WTinyLfu } from 'quorate/cache';
import { FleetCache } from 'quorate/cache/fleet';
import { MemoryNetwork } from 'quorate/transport/memory';
import { done, until } from '../../../program-support/tools.js';

const loaded = [];
const load = async (id) => (loaded.push(id), id === 'none' ? undefined : { id });
const ids = new BloomFilter({ expectedKeys: 1000 });
for (const id of ['42', 'none']) ids.add(id);
const users = new Cache({ ttlMs: 600_000, notFoundTtlMs: 600_000, load, mayExist: (id) => ids.has(id) });
assert.equal(users.get('42'), undefined);
assert.deepEqual(await Promise.all([users.fetch('42'), users.fetch('42')]), [{ id: '42' }, { id: '42' }]);
for (const id of ['none', 'none', '43']) assert.equal(await users.fetch(id), undefined);
assert.deepEqual([loaded.splice(0), users.status().loads, users.get('42')], [['42', 'none'], 2, { id: '42' }]);
users.delete('42');
assert.equal(users.get('42'), undefined);

for (const policy of [Lru, Sieve, WTinyLfu]) {
  const small = new Cache({ maxEntries: 10, policy });
  for (let key = 0; key < 100; key++) small.set(key, key);
  assert.equal(
    Array.from({ length: 100 }, (_, key) => small.get(key)).filter((value) => value !== undefined).length,
    10,
  );
}
let isDown = false;
const prices = new Cache({ ttlMs: 1, staleIfErrorMs: 600_000, load: async () => (isDown ? assert.fail('down') : 7) });
await prices.fetch('a');
isDown = true;
await until('an old value stands in', async () => (await prices.fetch('a')) === 7 && prices.status().staleOnError > 0);

const network = new MemoryNetwork();
const members = ['a', 'b', 'c'];
const fleet = members.map(
  (id) => new FleetCache({ transport: network.transport(id), members, load, ownerTimeoutMs: 20_000 }),
);
for (const cache of fleet) assert.deepEqual(await cache.fetch('42'), { id: '42' });
assert.deepEqual(loaded.splice(0), ['42']);
await fleet[0].delete('42');
await fleet[1].fetch('42');
assert.deepEqual(loaded, ['42']);
for (const cache of fleet) await cache.close();
done();
