import { expect, it, vi } from 'vitest';
import type { RaftNode } from '../../../src/entries/raft.js';
import { defineState, schedule, type AnyState } from '../../../src/entries/state.js';
import { openTestCluster } from '../../../src/entries/state/testing.js';
import { seedsFor } from '../../budget.js';
import { ids, StateCluster } from './cluster.js';
import { first } from './versions-setup.js';

it.each(seedsFor(1, 10))(
  'a release goes through while a scheduled command is due all the time (seed %i)',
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

it('a migration that costs the leadership and the connections is not tried again, and the old member serves', async () => {
  const [cluster, onError, migrate] = [await StateCluster.start<AnyState>(first), vi.fn(), vi.fn()];
  const { clock: time, network } = cluster;
  await cluster.settled(cluster.client(first).state['book']!('1A', 'ann'));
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
      defineState(first.collections, first.commands, first.queries, { version: 2, migrate: slowly }),
      { clock, onError },
    );
  }
  await time.run(60_000);
  expect(migrate.mock.calls.length).toBeLessThanOrEqual(2);
  expect(onError).toHaveBeenCalledWith(expect.objectContaining({ code: 'migration-failed' }));
  expect(await cluster.settled(cluster.client(first).state['ownerOf']!('1A'))).toBe('ann');
});
