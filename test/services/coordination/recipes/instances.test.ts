import { expect, it } from 'vitest';
import { encoder } from '../../../../src/core/utf8.ts';
import { sleep } from '../../../../src/core/waiting/index.ts';
import type { WatchEvent } from '../../../../src/entries/coordination.ts';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { StoredEntry } from '../../../../src/services/coordination/entry.ts';
import { Instances } from '../../../../src/services/coordination/recipes/instances.ts';
import { createEndpointFeed } from '../../../../src/services/coordination/recipes/registry-endpoints.ts';
import { collect } from './collect.ts';

const entry = (key: string, revision: bigint, fields?: object) =>
  new StoredEntry(key, encoder.encode(JSON.stringify({ address: 'a:1', version: key, ...fields })), revision);

it('an address stays listed until its last registration is removed', () => {
  const instances = new Instances().replace([
    entry('old', 1n),
    entry('new', 2n),
    entry('draining', 3n, { isDraining: true }),
  ]);
  for (const key of ['new', 'old', 'draining']) {
    expect(instances.list()).toMatchObject([{ version: key }]);
    expect(instances.apply({ type: 'delete', key, revision: 9n })).toHaveLength(key === 'draining' ? 1 : 0);
  }
  expect(instances.list()).toEqual([]);
});

it('an instance is left out if any value of its metadata is not a string', () => {
  expect(new Instances().replace([entry('a', 1n, { metadata: { a: '', b: 1, c: '' } })]).list()).toEqual([]);
});

it('each missing server has its own grace period, which restarts if it goes missing again', async () => {
  const clock = new VirtualClock();
  async function* follow(signal: AbortSignal): AsyncGenerator<WatchEvent> {
    for (const addresses of [['a', 'b', 'c'], [], ['a'], []]) {
      yield { type: 'resync', revision: 1n, entries: addresses.map((address) => entry(address, 1n, { address })) };
      await sleep(clock, 10, signal);
    }
    await sleep(clock, 1000, signal);
  }
  const lists = collect(createEndpointFeed(follow, { clock, graceMs: 100 }));
  for (const [ms, nodes] of [
    [105, 'abc'],
    [120, 'a'],
    [140, ''],
  ] as const) {
    while (clock.now() < ms) await clock.run(1);
    expect(
      lists
        .at(-1)!
        .map(({ node }) => node)
        .join(''),
    ).toBe(nodes);
  }
});
