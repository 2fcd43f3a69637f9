import { describe, expect, it } from 'vitest';
import { initialState } from '../../../src/entries/primary-backup.ts';
import { AppliedPosition } from '../../../src/services/primary-backup/node-positions.ts';
import { line, numberedLines } from '../../support/log-cluster.ts';
import { startAsynchronous, startSynchronous, type Setup } from './node-cluster.ts';

describe('a read with a token', () => {
  it('waits on a backup until the backup has applied the write', async () => {
    const { scene, cluster } = await startAsynchronous({ maxLagMs: 1000, failover: 'manual' });
    cluster.isolate('b');
    const { token } = await cluster.settled(scene.sessions('a').run('', () => scene.node('a').propose(line('one'))));
    const reading = scene.sessions('b').run(token, () => [...scene.lines('b')]);
    await cluster.run(50);
    cluster.rejoin('b');
    expect((await cluster.settled(reading)).value).toEqual(['one']);
  });

  it.each([
    ['synchronous', startSynchronous],
    ['asynchronous', startAsynchronous],
  ])('gets a token that includes a running async `apply`, in %s mode', async (_, start) => {
    const { scene, cluster } = await start();
    const { notebook, node } = cluster.get('a');
    const applying = Promise.withResolvers<void>();
    notebook.beforeApply = () => (notebook.lines.push('visible early'), applying.promise);
    const writing = node.propose(line('one'));
    await scene.untilHas('a', ['visible early']);
    const reading = scene.sessions('a').run('', () => [...notebook.lines]);
    await cluster.run(10);
    applying.resolve();
    await cluster.settled(writing);
    expect(await cluster.settled(reading)).toEqual({ value: ['visible early'], token: scene.sessions('a').token });
  });

  it('sees a write that a backup has forwarded', async () => {
    const { scene, cluster } = await startSynchronous({ forwardProposals: true });
    const sessions = scene.sessions('b');
    const { token } = await cluster.settled(sessions.run('', () => scene.node('b').propose(line('one'))));
    expect(token).toBe(scene.sessions('a').token);
  });

  it('is answered on a backup that has lost its primary, even with forwardProposals', async () => {
    const { scene, cluster } = await startSynchronous({ forwardProposals: true, failover: 'manual' });
    await scene.write('a', 'one');
    await scene.untilHas('b', ['one']);
    const { token } = scene.sessions('a');
    await cluster.stop('a');
    expect((await cluster.settled(scene.sessions('b').run(token, () => scene.lines('b')))).value).toEqual(['one']);
  });

  it('is answered after a failover that lost nothing', async () => {
    const { scene, cluster } = await startSynchronous();
    await scene.write('a', 'one');
    const { token } = scene.sessions('a');
    await cluster.stop('a');
    const reading = scene.sessions('b').run(token, () => [...scene.lines('b')]);
    expect((await cluster.settled(reading)).value).toEqual(['one']);
  });

  it('fails with `session-lost` if a forced promotion lost the write', async () => {
    const { scene, cluster } = await startSynchronous();
    await cluster.stop('b');
    await scene.write('a', 'one');
    const { token } = scene.sessions('a');
    await cluster.stop('a');
    await cluster.settled((await cluster.start('b')).node.promote({ force: true }));
    await expect(scene.sessions('b').run(token, () => null)).rejects.toMatchObject({ code: 'session-lost' });
  });
});

describe('after a failover that lost a write', () => {
  /** Starts a cluster whose new primary `b` is far beyond the index of a lost write. */
  async function afterLoss(setup: Setup = {}) {
    const { scene, cluster } = await startAsynchronous(setup);
    await scene.write('a', 'kept');
    const kept = scene.sessions('a').token;
    await scene.untilHas('b', ['kept']);
    cluster.isolate('a');
    await scene.write('a', 'lost');
    const lost = scene.sessions('a').token;
    await cluster.stop('a');
    cluster.rejoin('a');
    await scene.untilLeads('b', ['b']);
    await cluster.run(100); // until then, b retains the log for a
    await scene.write('b', ...numberedLines(12));
    const outcomes = (id: string): Promise<unknown[]> => {
      const read = (token: string) => scene.sessions(id).run(token, () => 'read');
      const codeOf = (error: unknown) => (error as { code: string }).code;
      return cluster.settled(Promise.all([kept, lost].map((token) => read(token).then(({ value }) => value, codeOf))));
    };
    return { scene, cluster, outcomes };
  }
  const SNAPSHOTS = { snapshotEveryEntries: 5, trailingEntries: 0 };

  it('only the session that saw the lost write is rejected', async () => {
    const { outcomes } = await afterLoss();
    expect(await outcomes('b')).toEqual(['read', 'session-lost']);
  });

  it('the session that saw the lost write is still rejected after log compaction and restarts', async () => {
    const { cluster, outcomes } = await afterLoss(SNAPSHOTS);
    await cluster.stop('b');
    for (const id of ['a', 'b']) await cluster.start(id);
    for (const id of ['a', 'b']) await cluster.settled(cluster.get(id).node.ready());
    expect([await outcomes('a'), await outcomes('b')]).toEqual([
      ['read', 'session-lost'],
      ['read', 'session-lost'],
    ]);
  });

  it('a member with a compacted log and no store access fails reads with `replica-behind`', async () => {
    const { scene, cluster, outcomes } = await afterLoss(SNAPSHOTS);
    await cluster.stop('b');
    scene.link('b').fault = 'refused';
    await cluster.start('b');
    expect(await outcomes('b')).toEqual(['replica-behind', 'replica-behind']);
  });
});

it('AppliedPosition notifies every listener that has not unsubscribed', () => {
  const position = new AppliedPosition();
  const told: string[] = [];
  const stops = ['a', 'b', 'c'].map((name) => position.of('s', async () => {}).onChange!(() => told.push(name)));
  stops[1]!();
  position.advanced({ term: 1, index: 1 });
  expect(told).toEqual(['a', 'c']);
});

it('`endOf()` returns 0 for an epoch that an up-to-date epoch record does not list', () => {
  const state = initialState({ id: 'a' });
  Object.assign(state.log, { snapshotTerm: 4, snapshotIndex: 9, lastIndex: 9 });
  state.store.record = {
    epoch: 4,
    primary: 'a',
    inSync: ['a'],
    copies: 1,
    start: { term: 4, index: 6 },
    ends: [{ term: 2, index: 5 }],
  };
  const position = new AppliedPosition();
  position.restored(state);
  expect([2, 3].map((epoch) => position.of('s', async () => {}).endOf!('s', epoch))).toEqual([5, 0]);
});
