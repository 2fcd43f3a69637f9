import { describe, expect, it, vi } from 'vitest';
import { line, LogCluster, startLogCluster } from '../../support/log-cluster.ts';
import { PROTOCOLS, type Cluster, type Options } from './protocols.ts';

/** Starts a server, and waits until it is ready. */
async function startReady(cluster: Cluster, id: string, options: Partial<Options>) {
  const member = await cluster.settled(cluster.start(id, options));
  await cluster.settled(member.node.ready());
  return member;
}

async function write(cluster: Cluster, text: string): Promise<void> {
  await cluster.settled((await cluster.leader()).node.propose(line(text)));
}

async function loseDisk(cluster: Cluster, id: string): Promise<void> {
  await cluster.stop(id);
  cluster.wipe(id);
}

describe.each(PROTOCOLS)('%s', (name, open) => {
  async function running(options: Partial<Options> = {}) {
    const cluster = await startLogCluster(open, options);
    await write(cluster, 'first');
    const leader = await cluster.leader();
    return { cluster, leader, follower: cluster.others(leader.id)[0]! };
  }

  describe('`join`', () => {
    it('adds a new server that knows only a follower, and is ready once it votes', async () => {
      const { cluster, follower } = await running();
      const { node, notebook } = await startReady(cluster, 'd', { members: [follower, 'd'], join: true });
      expect(node.status().members).toEqual(['a', 'b', 'c', 'd']);
      expect(notebook.lines).toEqual(['first']);
    });

    it('adds two servers that start together', async () => {
      const { cluster } = await running();
      const started = await cluster.settled(
        Promise.all(['d', 'e'].map((id) => cluster.start(id, { members: ['a', id], join: true }))),
      );
      await cluster.settled(Promise.all(started.map(({ node }) => node.ready())));
      expect((await cluster.leader()).node.status().members).toEqual(['a', 'b', 'c', 'd', 'e']);
    });

    it('opens a member with a log while the others are down, and reports nothing', async () => {
      const { cluster } = await running();
      const options = { members: ['a', 'd'], join: true };
      await startReady(cluster, 'd', options);
      await cluster.stopAll();
      const onError = vi.fn();
      const { node } = await cluster.start('d', { ...options, onError });
      await cluster.run(3000);
      expect(node.status().members).toContain('d');
      expect(onError).not.toHaveBeenCalled();
    });

    it('promotes a learner whose join was interrupted', async () => {
      const { cluster, leader } = await running();
      const { node } = await cluster.start('d', { members: {} });
      const member = { id: 'd', address: null };
      await cluster.settled(leader.node.changeMembers({ type: 'add', member, role: 'learner' }));
      await cluster.settled(node.ready());
      await cluster.stop('d');
      const restarted = await startReady(cluster, 'd', { members: ['a', 'd'], join: true });
      expect(restarted.node.status().members).toContain('d');
    });

    it('accepts an empty journal under the id of a learner', async () => {
      const { cluster, leader } = await running();
      const member = { id: 'd', address: null };
      await cluster.settled(leader.node.changeMembers({ type: 'add', member, role: 'learner' }));
      const { node } = await startReady(cluster, 'd', { members: ['a', 'd'], join: true });
      expect(node.status().members).toContain('d');
    });

    it('does not add a removed member again when it restarts', async () => {
      const { cluster, leader } = await running();
      const options = { members: ['a', 'd'], join: true };
      await startReady(cluster, 'd', options);
      await cluster.stop('d');
      await cluster.settled(leader.node.changeMembers({ type: 'remove', member: 'd' }));
      await cluster.start('d', options);
      await cluster.run(3000);
      expect(Object.keys(leader.node.status().addresses)).toEqual(['a', 'b', 'c']);
    });

    it('refuses an empty journal under the id of a voter, and names `rejoin`', async () => {
      const { cluster, follower } = await running();
      await loseDisk(cluster, follower);
      expect(await cluster.failure(cluster.start(follower, { join: true }))).toMatchObject({
        code: 'journal-lost',
        message: expect.stringContaining('option rejoin') as string,
      });
    });

    it('times out instead of bootstrapping if no listed member is running', async () => {
      const cluster = new LogCluster(open, ['a', 'b'], { join: true }).stopAfterTest();
      const starts = Promise.allSettled([cluster.start('a'), cluster.start('b')]);
      const timeout = { reason: { code: 'timeout', outcome: 'failed' } };
      expect(await cluster.settled(starts)).toMatchObject([timeout, timeout]);
    });
  });

  describe('`rejoin`', () => {
    it.each(['leader', 'follower'])('brings back a %s that lost its disk', async (role) => {
      const { cluster, leader, follower } = await running();
      const id = role === 'leader' ? leader.id : follower;
      await loseDisk(cluster, id);
      const { node, notebook } = await startReady(cluster, id, { rejoin: true });
      expect(node.status().members).toEqual(['a', 'b', 'c']);
      expect(notebook.lines).toEqual(['first']);
      expect((await cluster.leader()).node.status().problems).toEqual([]);
    });

    it('does not vote for a member that lacks a write which only the lost disk and a stopped member had', async () => {
      const { cluster, leader } = await running();
      const [lost, behind] = cluster.others(leader.id) as [string, string];
      await cluster.stop(behind);
      await cluster.settled(leader.node.propose(line('second')));
      await loseDisk(cluster, lost);
      await cluster.stop(leader.id);
      const { node } = await cluster.start(behind);
      expect(await cluster.failure(cluster.start(lost, { rejoin: true }))).toMatchObject({ code: 'timeout' });
      expect(node.status().leader).toBeNull();
    });

    it('bootstraps a cluster if all listed servers are new', async () => {
      const cluster = new LogCluster(open, ['a', 'b', 'c'], { rejoin: true }).stopAfterTest();
      const starts = [cluster.start('a'), cluster.start('b')];
      await cluster.run(2000);
      expect(cluster.running.size).toBe(0);
      await cluster.settled(Promise.all([...starts, cluster.start('c')]));
      await write(cluster, 'first');
      expect((await cluster.leader()).node.status().members).toEqual(['a', 'b', 'c']);
    });

    it('does not bootstrap with a new server that lists other members', async () => {
      const cluster = new LogCluster(open, ['a', 'b', 'c'], { rejoin: true }).stopAfterTest();
      const starts = Promise.allSettled([cluster.start('a'), cluster.start('d', { members: ['a', 'd'] })]);
      await cluster.run(32_000);
      expect(await starts).toMatchObject([
        { reason: { code: 'timeout', message: expect.stringContaining('start b, c with the same members') as string } },
        { reason: { code: 'timeout' } },
      ]);
    });

    it('does not bootstrap with a new server that has only `join`', async () => {
      const cluster = new LogCluster(open, ['a', 'b'], { rejoin: true }).stopAfterTest();
      const starts = Promise.allSettled([cluster.start('a'), cluster.start('b', { join: true, rejoin: false })]);
      await cluster.run(32_000);
      expect((await starts)[0]).toMatchObject({ reason: { code: 'timeout' } });
    });

    it('opens without the other servers if `newCluster` is set', async () => {
      const cluster = new LogCluster(open, ['a', 'b', 'c'], { rejoin: true, newCluster: true }).stopAfterTest();
      const { node } = await cluster.settled(cluster.start('a'));
      expect(node.status().members).toEqual(['a', 'b', 'c']);
    });

    it('opens without the other servers after a restart before the first election', async () => {
      const cluster = new LogCluster(open, ['a', 'b', 'c'], {}).stopAfterTest();
      await cluster.start('a');
      await cluster.stop('a');
      const { node } = await cluster.settled(cluster.start('a', { rejoin: true }));
      expect(node.status().members).toEqual(['a', 'b', 'c']);
    });

    it('does not bootstrap beside a running cluster whose other members are not listed', async () => {
      const cluster = await startLogCluster(open, { ids: ['a', 'b'] });
      for (const id of 'cde') await startReady(cluster, id, { members: ['a', id], join: true });
      await write(cluster, 'first');
      for (const id of 'ab') await loseDisk(cluster, id);
      const started = await cluster.settled(Promise.all(['a', 'b'].map((id) => cluster.start(id, { rejoin: true }))));
      await cluster.settled(Promise.all(started.map(({ node }) => node.ready())));
      expect(started.map(({ notebook }) => notebook.lines)).toEqual([['first'], ['first']]);
    });

    it('is refused if `members` lists no other server', async () => {
      const cluster = new LogCluster(open, ['a'], { rejoin: true });
      await expect(cluster.start('a')).rejects.toMatchObject({ option: 'members' });
    });
  });

  describe('`changeMembers` with `forwardProposals`', () => {
    it('works on a follower', async () => {
      const { cluster, leader, follower } = await running({ forwardProposals: true });
      await cluster.settled(cluster.get(follower).node.changeMembers({ type: 'remove', member: leader.id }));
      expect((await cluster.leader([leader.id])).node.status().members).toEqual(cluster.others(leader.id));
    });

    it.each(['stopped', 'cut off'])('waits through the election after the leader is %s', async (fault) => {
      const { cluster, leader, follower } = await running({ forwardProposals: true });
      if (fault === 'stopped') await cluster.stop(leader.id);
      else cluster.isolate(leader.id);
      await cluster.settled(cluster.get(follower).node.changeMembers({ type: 'remove', member: leader.id }));
      expect((await cluster.leader([leader.id])).node.status().members).toEqual(cluster.others(leader.id));
    });

    it('names the leader if that does not answer forwarded changes', async () => {
      const { cluster, leader, follower } = await running({ forwardProposals: true });
      vi.spyOn(leader.transport.channel(`${name.toLowerCase()}/members`), 'trySend').mockReturnValue(null);
      const change = cluster.get(follower).node.changeMembers({ type: 'remove', member: follower });
      expect(await cluster.failure(change)).toMatchObject({ code: 'not-leader', leader: leader.id });
    });

    it("rejects with the leader's refusal", async () => {
      const { cluster, follower } = await running({ forwardProposals: true });
      const change = cluster.get(follower).node.changeMembers({ type: 'set', voters: [], learners: [] });
      expect(await cluster.failure(change)).toMatchObject({ code: 'invalid-change', outcome: 'failed' });
    });

    it('refuses a removal that would leave no running majority', async () => {
      const { cluster, leader, follower } = await running({ forwardProposals: true });
      await cluster.stop(cluster.others(leader.id)[1]!);
      const change = cluster.get(follower).node.changeMembers({ type: 'remove', member: follower });
      expect(await cluster.failure(change)).toMatchObject({ outcome: 'failed' });
    });

    it('does not confirm that a server is no member on a leader that is cut off', async () => {
      const { cluster, leader } = await running({ forwardProposals: true });
      cluster.isolate(leader.id);
      const change = leader.node.changeMembers({ type: 'remove', member: 'd' });
      expect(await cluster.failure(change)).toMatchObject({ code: 'timeout' });
    });

    it('rejects when the node closes', async () => {
      const { cluster, leader, follower } = await running({ forwardProposals: true });
      for (const id of cluster.others(follower)) await cluster.stop(id);
      const change = cluster.get(follower).node.changeMembers({ type: 'remove', member: leader.id });
      change.catch(() => {});
      await cluster.run(50);
      await cluster.stop(follower);
      expect(await cluster.failure(change)).toMatchObject({ code: 'closed' });
    });
  });
});
