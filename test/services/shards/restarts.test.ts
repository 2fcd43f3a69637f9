import { describe, expect, it } from 'vitest';
import { systemClock } from '../../../src/core/system.ts';
import { memoryStore } from '../../../src/entries/coordination.ts';
import { openShards, type Shards } from '../../../src/entries/shards.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { findIp } from '../../../src/id/node.ts';
import type { ShardMemberRecord } from '../../../src/services/shards/layout.ts';
import { markRun, probeRun } from '../../../src/services/shards/restarts.ts';

async function untilOwns(shards: Shards, count: number): Promise<void> {
  for await (const { owned } of shards.watch()) if (owned.length === count) return;
}

it('a simulated process has no run marker', () => {
  expect(markRun(new VirtualClock(), null)).toBeUndefined();
});

describe('a run in another network namespace', () => {
  const run = { boot: 'boot', network: 'new', socket: 'new', hasIp: true };
  const own = { id: 'a', address: '172.17.0.2:4000', term: 'new', run };
  const older = { ...own, term: 'old', run: { ...run, network: 'old', socket: 'old' } };

  it('has ended if this run has its id and its IP address', () => {
    expect(probeRun(own, older, true)).toBe('ended');
  });

  it('is in doubt if it was draining', () => {
    expect(probeRun(own, older, false)).toBe('unknown');
  });

  it('is in doubt if the IP address is not that of this run', () => {
    expect(probeRun({ ...own, run: { ...run, hasIp: false } }, older, true)).toBe('unknown');
  });

  it.each<[string, Partial<ShardMemberRecord>]>([
    ['has another id', { id: 'b' }],
    ['has another address', { address: '172.17.0.2:4001' }],
    ['did not have the IP address itself', { run: { ...older.run, hasIp: false } }],
    ['is on another machine', { run: { ...older.run, boot: 'other' } }],
    ['has no marker', { run: undefined }],
  ])('is in doubt if it %s', (_, change) => {
    expect(probeRun(own, { ...older, ...change }, true)).toBe('unknown');
  });
});

describe.runIf(process.platform === 'linux')('on Linux', () => {
  const own = { id: 'a', address: 'chat:4000', term: 'new', run: markRun(systemClock, null)! };
  const ended = { ...own, term: 'old', run: { ...own.run, socket: 'closed' } };

  it.each(['127.0.0.1:4000', '[::1]:4000', '0.0.0.0:4000', 'chat:4000', '203.0.113.9:4000'])(
    '%s does not count as an own IP address',
    (address) => expect(markRun(systemClock, address)!.hasIp).toBe(false),
  );

  it.skipIf(findIp() === '127.0.0.1')('the address of a network interface counts as an own IP address', () => {
    expect(markRun(systemClock, `${findIp()}:4000`)!.hasIp).toBe(true);
  });

  it('another member in this process is alive', () => {
    expect(probeRun(own, { ...own, term: 'old' }, true)).toBe('alive');
  });

  it('a process that frees the shards of its ended run spares those of other servers', async () => {
    await using store = memoryStore();
    await store.put('shards/rooms/owners/0', JSON.stringify(ended));
    const token = await store.put('shards/rooms/owners/1', JSON.stringify({ ...own, id: 'b', term: 'other' }));
    await using shards = await openShards(store, { name: 'rooms', count: 2, id: 'a' });
    for await (const { owned } of shards.watch()) if (owned.includes(0)) break;
    expect((await store.get('shards/rooms/owners/1'))?.revision).toBe(token);
  });

  it.each([{ id: 'a' }, { address: 'chat:4000' }])(
    'a process with %j takes the shards of its ended run, with higher tokens',
    async (same) => {
      await using store = memoryStore();
      await store.put('shards/rooms/members/old', JSON.stringify(ended));
      const token = await store.put('shards/rooms/owners/0', JSON.stringify(ended));
      await using shards = await openShards(store, { name: 'rooms', count: 2, ...same });
      await untilOwns(shards, 2);
      expect(shards.owned(0)!.token).toBeGreaterThan(token);
    },
  );

  it.each<[string, Partial<ShardMemberRecord>]>([
    ['a run that is alive', { run: own.run }],
    ['a run on another machine', { run: { ...ended.run, boot: 'other' } }],
    ['a run without a marker', { run: undefined }],
    ['another server', { id: 'b' }],
    ['another server that has no address either', { id: 'b', address: null }],
  ])('a process does not free the shard of %s', async (_, change) => {
    await using store = memoryStore();
    const token = await store.put('shards/rooms/owners/0', JSON.stringify({ ...ended, ...change }));
    await using shards = await openShards(store, { name: 'rooms', count: 2, id: 'a' });
    await untilOwns(shards, 1);
    expect((await store.get('shards/rooms/owners/0'))?.revision).toBe(token);
  });
});
