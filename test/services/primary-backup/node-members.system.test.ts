import { describe, expect, it } from 'vitest';
import type { NodeId } from '../../../src/entries/core.ts';
import { seedNewCluster } from '../../../src/entries/raft.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { errorLike, KEY, startSynchronous } from './node-cluster.ts';

const member = (id: NodeId) => ({ id, address: null });
const voters = (...ids: NodeId[]) => ({ type: 'set', voters: ids.map(member), learners: [] }) as const;

describe('changeMembers', () => {
  it.each([{}, { failover: 'manual' }] as const)(
    'replaces the dead backup of a two-member cluster, with %o',
    async (setup) => {
      const { scene, cluster } = await startSynchronous(setup);
      await cluster.stop('b');
      await scene.startBlank('c');
      await cluster.settled(scene.node('a').changeMembers(voters('a', 'c')));
      expect(await scene.record()).toMatchObject({ inSync: ['a', 'c'], copies: 2 });
    },
  );

  it.each([{ minInSync: 2 }, { acks: 1 }])(
    'replaces a dead backup after a forced promotion when two copies are required: %o',
    async (setup) => {
      const { scene, cluster } = await startSynchronous(setup);
      await scene.write('a', 'one');
      await cluster.stop('b');
      await cluster.until('no primary', () => scene.node('a').status().leader === null);
      await cluster.settled(scene.node('a').promote({ force: true }));
      await scene.startBlank('c');
      await cluster.settled(scene.node('a').changeMembers(voters('a', 'c')));
      expect(await scene.record()).toMatchObject({ inSync: ['a', 'c'], copies: 2 });
      await scene.untilHas('c', ['one']);
    },
  );

  it('moves the primary to a new member', async () => {
    const { scene, cluster } = await startSynchronous();
    await scene.write('a', 'one');
    await scene.startBlank('c');
    await cluster.settled(scene.node('a').changeMembers(voters('b', 'c')));
    await cluster.stop('a');
    await scene.untilLeads((await cluster.leader()).id, ['b', 'c']);
    await scene.untilHas('c', ['one']);
  });

  it('moves a lone primary to a new member', async () => {
    const { scene, cluster } = await startSynchronous({ ids: ['a'] });
    await scene.write('a', 'one');
    await scene.startBlank('b');
    await cluster.settled(scene.node('a').changeMembers(voters('b')));
    await cluster.stop('a');
    await scene.untilLeads('b', ['b']);
    expect(scene.lines('b')).toEqual(['one']);
  });

  it('removes the primary in favour of a backup that has just returned', async () => {
    const { scene, cluster } = await startSynchronous();
    await cluster.settled(scene.node('b').stop());
    await cluster.stop('b');
    await scene.write('a', 'one');
    await cluster.settled((await cluster.start('b')).node.ready());
    await cluster.settled(scene.node('a').changeMembers({ type: 'remove', member: 'a' }));
    await cluster.stop('a');
    await scene.untilLeads('b', ['b']);
    expect(scene.lines('b')).toEqual(['one']);
  });

  it('does not add a learner to the in-sync set', async () => {
    const { scene, cluster } = await startSynchronous({ ids: ['a'], maxLagMs: 60_000 });
    await scene.startBlank('b');
    await cluster.settled(scene.node('a').changeMembers({ type: 'add', member: member('b'), role: 'learner' }));
    await cluster.run(100);
    await cluster.stop('b');
    await scene.write('a', 'one');
    expect(scene.node('a').status().inSync).toEqual(['a']);
  });
});

describe('a member that has lost its disk', () => {
  it.each(['a', 'b'])(
    'fails with `journal-lost`, and rejoins after being removed and added again (member %s)',
    async (lost) => {
      const { scene, cluster } = await startSynchronous();
      const [other] = cluster.others(lost) as [NodeId];
      await scene.write('a', 'one');
      await cluster.stop(lost);
      cluster.wipe(lost);
      await cluster.start(lost);
      await scene.untilLeads(other, [other]);
      expect(scene.errors).toMatchObject([{ code: 'journal-lost' }]);
      await cluster.stop(lost);
      await cluster.settled(scene.node(other).changeMembers({ type: 'remove', member: lost }));
      await scene.startBlank(lost);
      await cluster.settled(scene.node(other).changeMembers({ type: 'add', member: member(lost) }));
      await scene.untilHas(lost, ['one']);
    },
  );

  it('does not take over with its empty log, even with `newCluster`', async () => {
    const { scene, cluster } = await startSynchronous();
    await scene.write('a', 'one');
    for (const id of ['a', 'b']) await cluster.stop(id);
    cluster.wipe('b');
    const { node } = await cluster.start('b', { newCluster: true });
    expect(await cluster.failure(node.ready({ timeoutMs: 500 }))).toMatchObject(errorLike('not-ready', 'is older'));
  });
});

describe('a cluster that is restored from a backup', () => {
  /** Restores a cluster from a backup that has `one` and lacks `two`. */
  async function restoreCluster() {
    const { scene, cluster } = await startSynchronous();
    await scene.write('a', 'one');
    const backup = await scene.copyOf('b');
    await scene.write('a', 'two');
    for (const node of ['a', 'b']) {
      await cluster.stop(node);
      cluster.wipe(node);
      const target = new MemoryJournal({ store: cluster.store(node) });
      await seedNewCluster(backup, target, { node, members: { a: null, b: null } });
      await cluster.start(node);
    }
    return { scene, cluster };
  }

  it('allows only the member with the lowest id to become the first primary', async () => {
    const { scene, cluster } = await restoreCluster();
    scene.link('a').fault = 'silent';
    await cluster.run(500);
    expect(await cluster.failure(scene.node('b').promote({ force: true }))).toMatchObject({ code: 'not-promoted' });
    scene.link('a').fault = null;
    await scene.untilLeads('a', ['a', 'b']);
    await scene.untilHas('b', ['one']);
  });

  it('needs a forced promotion if the store has also lost the epoch record', async () => {
    const { scene, cluster } = await restoreCluster();
    await scene.store.delete(KEY);
    expect(await cluster.failure(scene.node('a').ready({ timeoutMs: 500 }))).toMatchObject(
      errorLike('not-ready', 'force'),
    );
    await cluster.settled(scene.node('a').promote({ force: true }));
    await scene.untilLeads('a', ['a', 'b']);
    await scene.untilHas('b', ['one']);
  });
});
