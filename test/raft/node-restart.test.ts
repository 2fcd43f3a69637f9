import { describe, expect, it } from 'vitest';
import { intercept } from '../host/requests/intercept.ts';
import { recordEvents, numberedLines, startCluster, write } from './node-cluster.ts';

describe('RaftNode after a restart', () => {
  it('restores its term and its log from the journal', async () => {
    const cluster = await startCluster();
    const leader = await cluster.leader();
    await write(cluster, leader, 'one', 'two');
    const { term } = leader.node.status();
    for (const id of ['a', 'b', 'c']) await cluster.stop(id);
    for (const id of ['a', 'b', 'c']) await cluster.start(id);
    expect(cluster.get(leader.id).node.status()).toMatchObject({ role: 'follower', term });
    const next = await cluster.leader();
    await cluster.settled(next.node.read());
    expect(next.notebook.lines).toEqual(['one', 'two']);
  });

  it('restores the snapshot and then applies the later entries', async () => {
    const cluster = await startCluster({ ids: ['a'] });
    const before = await cluster.leader();
    await write(cluster, before, 'one', 'two');
    await cluster.settled(before.node.snapshot());
    await write(cluster, before, 'three');
    await cluster.stop('a');
    const { notebook } = await cluster.start('a');
    expect(notebook.lines).toEqual(['one', 'two']);
    await cluster.until('the rest', () => notebook.lines.length === 3);
    expect(notebook.lines).toEqual(['one', 'two', 'three']);
  });

  it('is not resent its whole log if it was offline during an election', async () => {
    const cluster = await startCluster({ snapshotEveryEntries: 30 });
    const old = await cluster.leader();
    await write(cluster, old, ...numberedLines(100));
    await cluster.stop(old.id);
    const next = await cluster.leader();
    const sent = new Set<number>();
    intercept(next.transport, 'raft', (to, message, send) => {
      const { type, entries = [] } = message as {
        readonly type: string;
        readonly entries?: readonly { index: number }[];
      };
      if (to === old.id) for (const { index } of entries) sent.add(index);
      expect(type).not.toBe('installSnapshot');
      return send();
    });
    const { notebook } = await cluster.start(old.id);
    await cluster.until('all of it', () => notebook.lines.length === 100);
    const { lastIndex } = next.node.status();
    expect([...sent]).toEqual([lastIndex, lastIndex - 1]); // the no-op of the new term, and one command to compare
  });

  it('does not immediately retry a journal read that returns no entries', async () => {
    const cluster = await startCluster({ ids: ['a'], logMemoryBytes: 0 });
    await write(cluster, await cluster.leader(), 'one');
    await cluster.stop('a');
    const { journal } = await cluster.start('a');
    let reads = 0;
    journal.read = () => (++reads > 100 ? new Promise(() => {}) : Promise.resolve([]));
    await cluster.until('a look into the journal', () => reads > 0);
    expect(reads).toBe(1);
  });

  it('uses the membership in its log and ignores the `members` option', async () => {
    const cluster = await startCluster();
    await cluster.leader();
    await cluster.stop('a');
    const { node } = await cluster.start('a', { members: { a: null, x: null, y: null } });
    expect(node.status().members).toEqual(['a', 'b', 'c']);
  });

  it('does not write the initial configuration again', async () => {
    const cluster = await startCluster({ ids: ['a'] });
    const configurations = (): number => cluster.store('a').records.filter(({ index }) => index === 1).length;
    expect(configurations()).toBe(1);
    await cluster.stop('a');
    const { node } = await cluster.start('a');
    expect(configurations()).toBe(1);
    expect(node.status()).toMatchObject({ members: ['a'], lastIndex: 1 });
  });

  it('keeps its log instead of bootstrapping again', async () => {
    const cluster = await startCluster();
    await cluster.leader();
    await cluster.stop('a');
    const { node } = await cluster.start('a');
    const { lastIndex } = node.status();
    expect(lastIndex).toBeGreaterThan(1);
  });

  it('stays an idle follower if it has a blank journal and no `members`', async () => {
    const cluster = await startCluster({ ids: ['a'], members: {} });
    const { node } = cluster.get('a');
    await cluster.run(1000);
    expect(node.status()).toMatchObject({ role: 'follower', term: 0, members: [], lastIndex: 0 });
  });
});

describe('initial members', () => {
  it('a journal with 64 members and the longest addresses can be reopened', async () => {
    const ids = Array.from({ length: 64 }, (_, i) => `n${String(i).padStart(3, '0')}`);
    const members = Object.fromEntries(ids.map((id) => [id, 'x'.repeat(1024)]));
    const cluster = await startCluster({ ids: ['n000'], members });
    expect(cluster.get('n000').node.status().members).toHaveLength(64);
    await cluster.stop('n000');
    expect((await cluster.start('n000')).node.status().members).toHaveLength(64);
  });

  it('are sorted by id, whatever their order in `members`', async () => {
    const cluster = await startCluster({ ids: ['a', 'b'] });
    await cluster.stop('a');
    cluster.store('x');
    const other = await cluster.start('x', { members: { x: null, b: 'host:1', a: null } });
    expect(other.node.status().members).toEqual(['a', 'b', 'x']);
  });
});

describe('entries that are no longer in memory', () => {
  it('are read from the journal, both to apply them and to catch up a follower', async () => {
    const cluster = await startCluster({ logMemoryBytes: 0, maxAppendBytes: 200, snapshotEveryEntries: 0 });
    const leader = await cluster.leader();
    const [away] = cluster.others(leader.id);
    await write(cluster, leader, ...numberedLines(5, 'early'));
    await cluster.run(50);
    await cluster.stop(away!);
    await write(cluster, leader, ...numberedLines(20));
    const { notebook } = await cluster.start(away!);
    await cluster.until('all of it', () => notebook.lines.length === 25);
    expect(notebook.lines).toEqual([...numberedLines(5, 'early'), ...numberedLines(20)]);
  });

  it('fail the node when the journal cannot read them', async () => {
    const cluster = await startCluster({ logMemoryBytes: 0, snapshotEveryEntries: 0 });
    const leader = await cluster.leader();
    const [away] = cluster.others(leader.id);
    await cluster.stop(away!);
    await write(cluster, leader, ...numberedLines(20));
    const events = recordEvents(leader.node);
    leader.journal.read = () => Promise.reject(new Error('bad sector'));
    await cluster.start(away!);
    await cluster.until('the failure', () => events.some(([name]) => name === 'failed'));
    expect(events.at(-1)).toMatchObject(['failed', { message: 'bad sector' }]);
  });
});
