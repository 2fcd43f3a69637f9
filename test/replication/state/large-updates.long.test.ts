import { describe, expect, it, vi } from 'vitest';
import { defineState } from '../../../src/entries/state.ts';
import { openTestCluster, openTestState } from '../../../src/entries/state/testing.ts';
import { Primary } from '../../../src/replication/state/updates/primary.ts';
import { ids, logs } from './cluster.ts';
import { collections, store } from './mixed-store.ts';

describe.each(Object.entries(logs))('on %s', (_, options) => {
  it('a command is applied atomically even if its changes exceed the message and proposal limits', async () => {
    await using cluster = await openTestCluster(store, options);
    const sizes = new Set<number>();
    for (const id of ids) cluster.member(id).replica.onApplied(() => sizes.add(cluster.member(id).local.filled()));
    await cluster.state.fill(20, 1_000_000);
    await cluster.catchUp();
    expect(ids.map((id) => cluster.member(id).local.filled())).toEqual([20, 20, 20]);
    expect([...sizes]).toEqual([0, 20]);
  });
});

it('a command is rejected and rolled back if its changes exceed 256 MiB', async () => {
  const value = 'x'.repeat(2 ** 20);
  const flood = defineState(
    collections,
    { flood: ({ ordered }) => [...Array(257).keys()].forEach((at) => ordered.set(at, value)) },
    store.queries,
  );
  await using one = await openTestState(flood);
  await expect(one.state.flood()).rejects.toMatchObject({ code: 'too-large', outcome: 'failed' });
  expect(one.local.filled()).toBe(0);
});

it('a leader rejects commands with `overloaded` once 64 MiB are queued', async () => {
  await using cluster = await openTestCluster(store);
  // A single client throttles itself well below the limit.
  const clients = Array.from({ length: 30 }, () => cluster.client());
  await Promise.all(clients.map(({ state }) => state.add()));
  const value = 'x'.repeat(4 * 2 ** 20);
  const refusals: unknown[] = [];
  const submit = vi.spyOn(Primary.prototype, 'submit');
  await Promise.all(clients.map(({ state }) => state.put('k', value)));
  for (const { value: answer } of submit.mock.results)
    await (answer as Promise<unknown>).catch((error: unknown) => refusals.push(error));
  submit.mockRestore();
  expect(refusals).toContainEqual(expect.objectContaining({ code: 'overloaded' }));
});
