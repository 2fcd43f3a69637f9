import { describe, expect, it } from 'vitest';
import { numberedLines, startLogCluster, write } from '../../support/log-cluster.ts';
import { protocols, revert, type Cluster, type Node, type Options } from './lost-commits.ts';

async function rejoin(cluster: Cluster, leader: Node, id: string): Promise<void> {
  await cluster.stop(id);
  cluster.wipe(id);
  await cluster.settled(leader.changeMembers({ type: 'remove', member: id }));
  await cluster.start(id, { members: {} });
  await cluster.settled(leader.changeMembers({ type: 'add', member: { id, address: null }, as: 'voter' }));
}

describe.each(protocols)('%s', (_, open) => {
  async function start(options: Partial<Options> = {}) {
    const errors: unknown[] = [];
    const cluster = await startLogCluster<Node, Options>(open, {
      trailingEntries: 2,
      ...options,
      onError: (error) => errors.push(error),
    });
    const leader = await cluster.leader();
    await write(cluster, leader, ...numberedLines(3));
    await cluster.run(30);
    const [one, other] = cluster.others(leader.id) as [string, string];
    return { cluster, leader, errors, one, other, copy: [...cluster.get(one).journal.appended] };
  }

  it('reports a member with a stale journal once, and clears the problem once it has caught up', async () => {
    const { cluster, leader, errors, one, copy } = await start();
    await write(cluster, leader, ...numberedLines(10));
    await revert(cluster, one, copy);
    await cluster.start(one);
    await cluster.until('the report', () => errors.length > 0);
    expect(errors).toMatchObject([{ code: 'journal-reverted' }]);
    expect(leader.node.status().problems).toMatchObject([{ member: one, reason: 'journal-reverted' }]);
    await cluster.run(100);
    expect(cluster.get(one).notebook.lines).toEqual(leader.notebook.lines);
    expect(leader.node.status().problems).toEqual([]);
    await rejoin(cluster, leader.node, one);
    await cluster.run(100);
    expect(leader.node.status().problems).toEqual([]);
    expect(errors).toHaveLength(1);
  });

  it.each([0, 2, 30])(
    'halts a member with `journal-diverged` if its peers lost committed commands (%i new commands)',
    async (count) => {
      const { cluster, leader, one, other, copy } = await start();
      await cluster.stop(other);
      await write(cluster, leader, ...numberedLines(10, 'lost'));
      cluster.isolate(leader.id);
      await revert(cluster, one, copy);
      await cluster.start(one);
      await cluster.start(other);
      cluster.isolate(leader.id);
      await write(cluster, await cluster.leader([leader.id]), ...numberedLines(count, 'new'));
      await cluster.run(300);
      cluster.rejoin(leader.id);
      await cluster.run(count === 0 ? 30 : 300);
      expect(await cluster.failure(leader.node.read())).toBeInstanceOf(Error);
      expect(leader.node.status().failed?.cause).toMatchObject({ code: 'journal-diverged' });
    },
  );

  /** Stops the leader with 20 committed commands, and lets the other two members continue without them. */
  async function loseCommands(count: number, hasSnapshot: boolean, options?: Partial<Options>) {
    const { cluster, leader, one, other, copy, errors } = await start(options);
    await cluster.stop(other);
    await write(cluster, leader, ...numberedLines(20, 'lost'));
    if (hasSnapshot) await cluster.settled(leader.node.snapshot());
    await cluster.run(30);
    await cluster.stop(leader.id);
    await revert(cluster, one, copy);
    for (const id of [one, other]) await cluster.start(id);
    await write(cluster, await cluster.leader(), ...numberedLines(count, 'new'));
    await cluster.run(30);
    return { cluster, errors, former: leader.id };
  }

  /** Returns the distinct states of the members that can serve a read. */
  async function readableStates(cluster: Cluster): Promise<Set<string>> {
    const shown = new Set<string>();
    for (const { node, notebook } of cluster.running.values()) {
      const read = node.read().then(() => void shown.add(notebook.lines.join()));
      await cluster.failure(read);
    }
    return shown;
  }

  describe.each([
    ['in memory', {}],
    ['in the journal only', { logMemoryBytes: 1 }],
  ])('with the log %s', (_, options) => {
    it.each([
      [2, false],
      [2, true],
      [40, false],
      [40, true],
    ])(
      'reads agree when a diverged member restarts after %i new commands (snapshot: %s)',
      async (count, hasSnapshot) => {
        const { cluster, former } = await loseCommands(count, hasSnapshot, options);
        for (let restart = 0; restart < 2; restart++) {
          await cluster.start(former);
          await cluster.run(100);
          expect((await readableStates(cluster)).size).toBe(1);
          await cluster.stop(former);
        }
      },
    );
  });

  it('reads never disagree when a diverged former leader campaigns again', async () => {
    const { cluster, former } = await loseCommands(40, false);
    const others = cluster.others(former);
    for (const id of others) await cluster.stop(id);
    await cluster.start(former, { electionTimeoutMs: 50 });
    await cluster.start(others[0]!);
    await cluster.run(400);
    await cluster.start(others[1]!);
    await cluster.run(400);
    expect((await readableStates(cluster)).size).toBeLessThan(2);
  });

  it('reports no errors for ordinary restarts, snapshots and partitions', async () => {
    const { cluster, errors } = await start();
    for (let step = 0; step < 18; step++) {
      const id = 'abc'[step % 3]!;
      const leader = await cluster.leader();
      leader.node.propose(Uint8Array.of(65)).catch(() => {});
      await cluster.run(step % 4);
      if (step % 5 === 0) await cluster.settled(cluster.get(id).node.snapshot());
      if (step % 2 === 0) await cluster.stop(id);
      else cluster.isolate(id);
      await cluster.run(step * 15);
      if (step % 2 === 0) await cluster.start(id);
      else cluster.rejoin(id);
      await cluster.settled(cluster.get(id).node.ready());
    }
    expect(errors).toEqual([]);
  });
});
