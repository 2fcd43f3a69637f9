import { describe, expect, it, vi } from 'vitest';
import type { RaftNode } from '../../../src/entries/raft.ts';
import { defineState, schedule, type AnyState } from '../../../src/entries/state.ts';
import { openTestCluster } from '../../../src/entries/state/testing.ts';
import { seedsFor } from '../../support/budget.ts';
import { ids, StateCluster } from './cluster.ts';
import { dataVersions, deploy, stateV1, stateV2, type Cluster } from './versions-setup.ts';

describe("a leader whose state version differs from the data's", () => {
  const timed = defineState(stateV1.collections, stateV1.commands, stateV1.queries, { version: 2 });

  async function ledByNewer() {
    const cluster = await StateCluster.start(stateV1);
    await cluster.settled(cluster.client(stateV1).state.book('1A', 'ann', 20_000));
    await cluster.crash('a');
    const leader = await cluster.open('a', timed);
    await cluster.settled(leader.ready());
    if (cluster.leader !== leader) await cluster.settled(cluster.leader!.node.transferLeadership('a'));
    await cluster.clock.run(1000);
    return { cluster, leader };
  }

  it('delegates the expiry of entries to another member', async () => {
    const { cluster, leader } = await ledByNewer();
    await cluster.clock.run(20_000);
    expect([cluster.replicas.get('b')!.local.ownerOf('1A'), cluster.leader]).toEqual([undefined, leader]);
  });

  it.each(['b', 'c'])('keeps serving when %s crashes', async (id) => {
    const { cluster, leader } = await ledByNewer();
    await cluster.crash(id);
    await cluster.settled(leader.state.book('1B', 'bob'));
    expect(await cluster.settled(leader.state.ownerOf('1B'))).toBe('bob');
  });

  it('refuses local queries, which would misread the data', async () => {
    const { leader } = await ledByNewer();
    expect(() => leader.local.ownerOf('1A')).toThrow(expect.objectContaining({ code: 'version-differs' }));
  });
});

describe('revert', () => {
  it.each([[[ids]], [[['a'], ['b'], ['c']]]])(
    'does not run if all members briefly run an old release (redeploy order: %j)',
    async (steps) => {
      await using cluster = await openTestCluster(stateV2, { onError() {} });
      await cluster.state.book('1A', 'ann');
      for (const [at, some] of [ids, ...steps].entries()) {
        for (const id of some) await cluster.crash(id);
        await Promise.allSettled(some.map((id) => cluster.restart<AnyState>(id, at === 0 ? stateV1 : stateV2)));
        await cluster.advance(3000);
      }
      expect([await cluster.state.migrations(), await cluster.state.ownerOf('1A')]).toEqual([0, 'ann']);
    },
  );

  it('does not run until a crashed member on the old release restarts', async () => {
    const log = vi.fn();
    await using cluster = (await openTestCluster<AnyState>(stateV2, { log })) as Cluster;
    await cluster.state.book('1A', 'ann');
    await deploy(cluster, 'a', stateV1);
    await cluster.crash('a');
    await deploy(cluster, 'b', stateV1).catch(() => {});
    await cluster.advance(3000);
    expect(cluster.member('c').replica.status().state.dataVersion).toBe(2);
    await cluster.restart('a', stateV1);
    await cluster.advance(3000);
    expect(dataVersions(cluster)).toBe('1,1,1');
    expect(log.mock.calls.filter(([, event]) => event === 'the state was reverted')).toMatchObject([
      ['info', expect.anything(), { from: 2, to: 1 }],
    ]);
  });
});

it.each(seedsFor(1, 10))(
  'a rolling upgrade completes while a scheduled command keeps firing (seed %i)',
  async (seed) => {
    const ticking = (options: object) =>
      defineState(
        { timers: schedule() },
        { tick: ({ timers }) => timers.add('tick', [], { delayMs: 200 }) },
        {},
        options,
      );
    await using cluster = await openTestCluster(ticking({}), { seed });
    await cluster.state.tick();
    for (const id of ids) {
      await cluster.stop(id).then(() => cluster.restart(id, ticking({ version: 2 })));
      const { node } = cluster.member(await cluster.leader()).replica as unknown as { node: RaftNode };
      if (node.status().id !== id) await cluster.run(node.transferLeadership(id));
      await cluster.advance(1000);
    }
    expect(cluster.member('a').replica.status().lastIndex).toBeLessThan(200);
  },
);

it('a migration slow enough to drop connections is abandoned, and the old member keeps serving', async () => {
  const [cluster, onError, migrate] = [await StateCluster.start<AnyState>(stateV1), vi.fn(), vi.fn()];
  const { clock: time, network } = cluster;
  await cluster.settled(cluster.client(stateV1).state['book']!('1A', 'ann'));
  for (const id of ['a', 'b']) {
    let lateMs = 0;
    const clock = { now: () => time.now() + lateMs, wall: () => time.wall(), after: time.after.bind(time) };
    const others = ids.filter((other) => other !== id);
    const slowly = (): void => {
      migrate();
      lateMs += 6000;
      for (const other of others) network.disconnect(id, other);
      time.after(6000, () => others.forEach((other) => network.connect(id, other)));
    };
    await cluster.crash(id);
    await cluster.open(
      id,
      defineState(stateV1.collections, stateV1.commands, stateV1.queries, { version: 2, migrate: slowly }),
      { clock, onError },
    );
  }
  await time.run(60_000);
  expect(migrate.mock.calls.length).toBeLessThanOrEqual(2);
  expect(onError).toHaveBeenCalledWith(expect.objectContaining({ code: 'migration-failed' }));
  expect(await cluster.settled(cluster.client(stateV1).state['ownerOf']!('1A'))).toBe('ann');
});
