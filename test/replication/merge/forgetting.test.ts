import { describe, expect, it } from 'vitest';
import { MergeState, set } from '../../../src/entries/merge.js';
import { SessionReplica } from '../../../src/entries/session-token.js';
import { textOf, type Replica } from './group.js';
import { HOUR_MS, runsOf, DurableGroup } from './forgetting-setup.js';

describe('replicas forget', () => {
  it('nothing while a member is away, which then goes on', async () => {
    const group = new DurableGroup();
    const ids = ['a', 'b', 'c'];
    for (const id of ids) await group.start(id, ids);
    group.replicas.get('b')!.data.tags.add('old');
    group.replicas.get('a')!.data.tags.add('kept');
    await group.clock.run(600_000); // all have told each other what they have
    await group.close('c');
    const b = await group.start('b', ids);
    b.data.tags.delete('old');
    await group.clock.run(2 * HOUR_MS);
    expect(b.data.tags.has('kept')).toBe(true);
    const c = await group.start('c', ids);
    c.data.tags.add('new');
    await group.equal();
    expect(textOf(b)).toBe('[["kept","new"],null,[]]');
  });
});

describe('a run that is being forgotten', () => {
  it('is not taken in again from one that has not heard of that', () => {
    const [a, b] = ['a', 'b'].map((id) => new MergeState({ tags: set() }, { id, random: () => 0 }));
    b!.data.tags.add('old').delete('old');
    a!.merge(b!.encode());
    a!.store.retire(a!.actor, { [b!.actor]: 1 });
    expect(a!.merge(b!.encode())).toBe(false);
  });
});

describe('a session that has seen a run which is forgotten since', () => {
  it('goes on', async () => {
    const group = new DurableGroup();
    const ids = ['a', 'b', 'c'];
    for (const id of ids) await group.start(id, ids);
    const first = group.replicas.get('b')!;
    first.data.tags.add('old');
    await group.equal();
    const { token } = new SessionReplica({ ...first, clock: group.clock });
    first.data.tags.delete('old');
    const b = await group.start('b', ids);
    await group.clock.run(2 * HOUR_MS);
    expect(runsOf(b, 'b')).toEqual([]);
    const read = (replica: Replica): Promise<unknown> => {
      const { positions, onChange } = replica;
      return group.settled(new SessionReplica({ positions, onChange, clock: group.clock }).run(token, () => 'here'));
    };
    expect(await read(b)).toMatchObject({ value: 'here' });
  });

  it('goes on a moment later on replicas that do not remember it', async () => {
    const group = new DurableGroup();
    for (const id of ['a', 'b']) await group.start(id, ['a', 'b']);
    const a = group.replicas.get('a')!;
    const position = (): number => a.positions(['merge/b~00000000'])['merge/b~00000000']!.index;
    expect(position()).toBe(0);
    await group.clock.run(60_000);
    expect(position()).toBe(0); // what this replica has not heard of yet may still be under way
    await group.clock.run(600_000);
    expect(position()).toBeGreaterThan(0);
  });
});

describe('a session that has seen a run which a replica has not heard of yet', () => {
  it('is not told to drop it', async () => {
    const a = await new DurableGroup().start('a', ['a', 'b']);
    expect(['merge/b~00000000', 'other/b~00000000'].map(a.isRetired)).toEqual([false, false]);
  });
});

describe('a member that was removed, and comes back', () => {
  it('is refused when the others have forgotten what it still has, and begins again without a loss for them', async () => {
    const group = new DurableGroup();
    const ids = ['a', 'b', 'c'];
    for (const id of ids) await group.start(id, ids);
    const [a, b, c] = group.all;
    c!.data.tags.add('removed').add('kept');
    await group.equal();
    await group.close('c');
    group.setMembers(['a', 'b']);
    a!.data.tags.delete('removed');
    b!.data.tags.add('kept');
    await group.clock.run(2 * HOUR_MS);
    for (const replica of [a!, b!]) expect(runsOf(replica, 'c')).toEqual([]);

    group.setMembers(ids);
    const back = await group.start('c', ids);
    const failed = new Promise((resolve) => back.on('failed', resolve));
    expect(await group.settled(failed)).toMatchObject({ code: 'replica-outdated' });
    await group.clock.run(60_000);
    expect([a!, b!].map(textOf)).toEqual(['[["kept"],null,[]]', '[["kept"],null,[]]']);

    group.journals.delete('c');
    const fresh = await group.start('c', ids);
    fresh.data.tags.add('of c');
    await group.equal();
    expect(textOf(a!)).toBe('[["kept","of c"],null,[]]');
  });
});

describe('two new replicas that exchange values before a group with forgotten runs lists them', () => {
  it.each([
    { aheadMs: 0, togetherMs: HOUR_MS / 3, count: 7, refused: [] },
    { aheadMs: 0, togetherMs: HOUR_MS, count: 0, refused: ['d', 'e'] },
    { aheadMs: HOUR_MS, togetherMs: 1000, count: 0, refused: ['d', 'e'] },
  ])('join if both are too young to be forgotten: %j', async ({ aheadMs, togetherMs, count, refused }) => {
    const group = new DurableGroup();
    const a = await group.start('a', ['a', 'b']);
    (await group.start('b', ['a', 'b'])).data.tags.add('old').delete('old');
    await group.start('b', ['a', 'b']);
    await group.clock.run(2 * HOUR_MS);
    a.on('problem', () => {});
    group.replicas.get('b')!.on('problem', () => {});

    const ids = ['a', 'b', 'd', 'e'];
    const errors: string[] = [];
    const start = async (id: string, amount: number, waitMs: number) => {
      const replica = await group.start(id, ids);
      replica.on('failed', () => errors.push(id)).on('problem', ({ code }) => errors.push(code));
      replica.data.counts.get('n').add(amount);
      await group.clock.run(waitMs);
    };
    await start('d', 3, aheadMs);
    await start('e', 4, togetherMs);
    group.setMembers(ids);
    await group.clock.run(300_000);
    expect([a.data.counts.get('n').value, errors.sort()]).toEqual([count, refused]);
  });
});
