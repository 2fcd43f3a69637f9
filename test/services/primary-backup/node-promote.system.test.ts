import { describe, expect, it } from 'vitest';
import { errorLike, KEY, startSynchronous } from './node-cluster.ts';

const MANUAL = { failover: 'manual' } as const;
const THREE = ['a', 'b', 'c'];
const refusal = (message: string): object => errorLike('not-promoted', message);
const problem = (message: string, remedy: string): object => ({
  reason: 'no-leader',
  message: expect.stringContaining(message) as unknown,
  remedy: expect.stringContaining(remedy) as unknown,
});

describe('with manual failover', () => {
  it('a restarted primary resumes leadership automatically', async () => {
    const { scene, cluster } = await startSynchronous(MANUAL);
    await cluster.stop('a');
    await cluster.start('a');
    await cluster.settled(scene.node('a').ready());
    expect((await cluster.leader()).id).toBe('a');
  });
});

describe('promote', () => {
  it('changes nothing on the primary', async () => {
    const { scene, cluster } = await startSynchronous();
    const { term } = scene.node('a').status();
    expect(await cluster.settled(scene.node('a').promote())).toBe(term);
  });

  it('is refused while the primary is alive, and suggests transferLeadership()', async () => {
    const { scene, cluster } = await startSynchronous(MANUAL);
    expect(await cluster.failure(scene.node('b').promote())).toMatchObject({
      ...refusal("the primary is alive; call transferLeadership\\('b'\\)"),
      outcome: 'failed',
    });
    expect(await cluster.settled(scene.node('a').transferLeadership('b'))).toBe('b');
  });

  it('is refused if the journal is older than the epoch in the record', async () => {
    const { scene, cluster } = await startSynchronous(MANUAL);
    const old = await scene.copyOf('b');
    await cluster.settled(scene.node('a').transferLeadership('b'));
    await scene.write('b', 'one');
    await cluster.run(20);
    for (const id of ['a', 'b']) await cluster.stop(id);
    await cluster.start('b', { journal: old });
    expect(await cluster.failure(scene.node('b').promote())).toMatchObject(refusal('the journal of b is older'));
    await cluster.start('a');
    await cluster.settled(scene.node('a').promote());
    expect(scene.lines('a')).toEqual(['one']);
  });

  it('is refused on a lagging member, and succeeds on the member with the more recent log', async () => {
    const { scene, cluster } = await startSynchronous({ ...MANUAL, ids: THREE, acks: 1 });
    cluster.network.disconnect('a', 'b');
    await scene.write('a', 'one');
    await cluster.stop('a');
    expect(await cluster.failure(scene.node('b').promote())).toMatchObject(refusal('more recent log than b'));
    await cluster.settled(scene.node('c').promote());
    await scene.untilHas('b', ['one']);
  });

  it('is refused while too few members respond to determine the acknowledged writes', async () => {
    const { scene, cluster } = await startSynchronous({ ...MANUAL, ids: THREE, acks: 1 });
    for (const id of ['a', 'c']) await cluster.stop(id);
    expect(await cluster.failure(scene.node('b').promote())).toMatchObject(refusal('too few.*start a, c'));
    await cluster.start('c');
    await cluster.settled(scene.node('b').promote());
    await scene.write('b', 'one');
  });

  it('is refused on a learner, even with force', async () => {
    const { scene, cluster } = await startSynchronous();
    await scene.startBlank('c');
    const member = { id: 'c', address: null };
    await cluster.settled(scene.node('a').changeMembers({ type: 'add', member, role: 'learner' }));
    await cluster.settled(scene.node('c').ready());
    expect(await cluster.failure(scene.node('c').promote({ force: true }))).toMatchObject(refusal('c is not a voter'));
  });

  it('is refused while another call promotes the member', async () => {
    const { scene, cluster } = await startSynchronous(MANUAL);
    await cluster.stop('a');
    const first = scene.node('b').promote();
    expect(await cluster.failure(scene.node('b').promote())).toMatchObject(refusal('being promoted already'));
    expect(await cluster.settled(first)).toBe((await scene.record()).epoch);
  });

  it('resolves only on a primary when called on two members concurrently', async () => {
    const { scene, cluster } = await startSynchronous({ ...MANUAL, ids: THREE });
    await cluster.stop('a');
    const outcomeOn = (id: string): Promise<unknown> =>
      scene
        .node(id)
        .promote()
        .then(
          () => scene.node(id).status().role,
          (error: { code: string }) => error.code,
        );
    const outcomes = await cluster.settled(Promise.all(['b', 'c'].map(outcomeOn)));
    expect(outcomes).toContain('leader');
    expect(outcomes).not.toContain('follower');
    await scene.write((await cluster.leader()).id, 'one');
  });

  it('checks its options', async () => {
    const { scene } = await startSynchronous();
    await expect(scene.node('b').promote({ force: 'yes' as never })).rejects.toMatchObject({ code: 'invalid-option' });
  });
});

describe('promote with force', () => {
  it('fails a former primary that applied the lost writes with `journal-diverged`', async () => {
    const { scene, cluster } = await startSynchronous(MANUAL);
    cluster.isolate('a');
    await scene.write('a', 'one', 'two');
    await cluster.settled(scene.node('b').promote({ force: true }));
    await scene.write('b', 'three', 'four');
    cluster.rejoin('a');
    await cluster.until('the end of a', () => scene.node('a').status().failed !== null);
    expect(scene.errors).toMatchObject([{ code: 'journal-diverged' }]);
  });
});

describe('a lost epoch record', () => {
  it('is rewritten by a running primary', async () => {
    const { scene, cluster } = await startSynchronous();
    const before = await scene.record();
    await scene.store.delete(KEY);
    await cluster.run(200);
    expect(await scene.record()).toEqual(before);
  });

  it('blocks failover until a promotion is forced', async () => {
    const { scene, cluster } = await startSynchronous();
    await scene.write('a', 'one');
    await cluster.stop('a');
    await scene.store.delete(KEY);
    await cluster.start('a');
    await cluster.run(500);
    expect(scene.node('b').status().problems).toMatchObject([problem('has no record', 'force: true')]);
    expect(await cluster.failure(scene.node('b').promote())).toMatchObject(refusal('has no record'));
    await cluster.settled(scene.node('b').promote({ force: true }));
    await scene.untilLeads('b', ['a', 'b']);
    await scene.untilHas('a', ['one']);
  });
});

describe('a primary with fewer copies than the options ask for', () => {
  it('reports `no-majority` until a backup returns', async () => {
    const { scene, cluster } = await startSynchronous({ minInSync: 2 });
    await cluster.stop('a');
    await cluster.settled(scene.node('b').promote({ force: true }));
    expect(scene.node('b').status().problems[0]).toMatchObject({
      reason: 'no-majority',
      remedy: 'start or add backups',
    });
    await cluster.start('a');
    await scene.untilLeads('b', ['a', 'b']);
    expect(scene.node('b').status().problems).toEqual([]);
  });
});
