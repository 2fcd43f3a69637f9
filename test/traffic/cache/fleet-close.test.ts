import { expect, it } from 'vitest';
import { FleetCache } from 'quorate/cache/fleet';
import { VirtualClock } from 'quorate/testing';
import { MemoryNetwork } from 'quorate/transport/memory';
import { ids, keyOwnedBy } from './fleet-fixtures.ts';

it.each([
  ['many short keys', 8000, 1, 200, 'old'],
  ['a few megabytes of keys on a fast link', 400, 10_000, 0, 'old'],
  ['a few megabytes of keys on a slow link, by clearing the members', 400, 10_000, 200, 'new'],
])('a closing FleetCache delivers the deletes of %s', async (_, count, keyLength, latencyMs, expectedOther) => {
  const clock = new VirtualClock();
  const network = new MemoryNetwork({ clock, latencyMs });
  const errors: unknown[] = [];
  let value = 'old';
  const options = { members: ids, clock, load: () => value, onError: (error: unknown) => errors.push(error) };
  const [a, b] = ids.map(
    (id) => new FleetCache({ ttlMs: Infinity, ...options, transport: network.transport(id), hotTtlMs: 60_000 }),
  );
  const keys = Array.from({ length: count }, (_key, i) => `k${i}`.padEnd(keyLength));
  const read = async (): Promise<unknown[]> => {
    const values = Promise.all([keyOwnedBy('b'), ...keys.slice(-20)].map((key) => b!.fetch(key)));
    await clock.run(3000);
    return values;
  };
  await read();
  value = 'new';
  for (const key of keys) void a!.delete(key);
  void a!.close();
  await clock.run(4000);
  expect(errors).toEqual([]);
  expect(await read()).toEqual([expectedOther, ...keys.slice(-20).map(() => 'new')]);
});
