import { describe, expect, it } from 'vitest';
import type { NodeId } from '../../../src/entries/core.js';
import { MergeState, set } from '../../../src/entries/merge.js';
import { parseToken, Session, SessionReplica } from '../../../src/entries/session-token.js';
import { MemoryJournal } from '../../../src/entries/storage/memory.js';
import { Group, textOf, type Replica } from './group.js';

const HOUR_MS = 3_600_000;

/** The runs that a replica keeps in mind, perhaps only those of one member. */
const runsOf = (replica: Replica, id = ''): string[] =>
  Object.keys(replica.positions()).filter((shard) => shard.startsWith(`merge/${id}`) && shard !== 'merge/~');

const membersOf = (ids: readonly NodeId[]): Record<NodeId, null> => Object.fromEntries(ids.map((id) => [id, null]));

/** Replicas with journals, which can be started again. */
class DurableGroup extends Group {
  readonly journals = new Map<NodeId, MemoryJournal>();

  async start(id: NodeId, ids: readonly NodeId[]): Promise<Replica> {
    if (this.replicas.has(id)) await this.close(id);
    const journal = this.journals.get(id) ?? new MemoryJournal();
    this.journals.set(id, journal);
    return this.open(id, ids, { journal, compareEveryMs: 60_000 });
  }

  setMembers(ids: readonly NodeId[]): void {
    for (const id of ids) this.replicas.get(id)?.setMembers(membersOf(ids));
  }
}

describe('replicas forget', () => {
  it('runs of which nothing is left, once all members have all of them', async () => {
    const group = new DurableGroup();
    const ids = ['a', 'b', 'c'];
    for (const id of ids) await group.start(id, ids);
    for (let i = 0; i < 10; i++) {
      const replica = await group.start(ids[i % 3]!, ids);
      replica.data.tags.add(i);
      await group.equal();
      replica.data.tags.delete(i);
    }
    expect(runsOf(group.all[0]!).length).toBeGreaterThan(5);
    await group.clock.run(2 * HOUR_MS);
    for (const replica of group.all) expect(runsOf(replica).length).toBeLessThanOrEqual(3);
    expect(group.all.map(textOf)).toEqual(group.all.map(() => '[[],null,[]]'));
  });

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

describe('replicas beside one of an older version', () => {
  it('forget nothing, and go on with one that went back to it', async () => {
    const group = new DurableGroup();
    const ids = ['a', 'b', 'c'];
    group.older.add('c');
    for (const id of ids) await group.start(id, ids);
    group.replicas.get('b')!.data.tags.add('old');
    await group.equal();
    const [first] = runsOf(group.replicas.get('b')!, 'b');
    const b = await group.start('b', ids);
    b.data.tags.delete('old');
    await group.clock.run(2 * HOUR_MS);
    expect(runsOf(b, 'b')).toContain(first);

    group.older.clear();
    await group.start('c', ids);
    await group.clock.run(2 * HOUR_MS);
    expect(runsOf(b, 'b')).not.toContain(first);

    group.older.add('c');
    const c = await group.start('c', ids);
    c.data.tags.add('of c');
    b.data.tags.add('of b');
    await group.equal();
    expect(textOf(b)).toBe('[["of b","of c"],null,[]]');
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

  it('drops it, so that its token does not grow with each start of a program', async () => {
    const group = new DurableGroup();
    const ids = ['a', 'b'];
    const a = await group.start('a', ids);
    const session = new Session();
    for (let i = 0; i < 10; i++) {
      const b = await group.start('b', ids);
      b.data.title.set(`title ${i}`);
      await group.clock.run(2 * HOUR_MS);
      const sessions = new SessionReplica({ ...a, clock: group.clock });
      session.receive((await group.settled(sessions.run(session.token, () => {}))).token);
    }
    expect(Object.keys(parseToken(session.token))).toEqual(Object.keys(a.positions()).sort());
    expect(runsOf(a, 'b')).toHaveLength(1);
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

describe('a counter', () => {
  it('does not grow with each start of a program', async () => {
    const group = new DurableGroup();
    const ids = ['a', 'b'];
    for (const id of ids) await group.start(id, ids);
    for (let i = 0; i < 20; i++) {
      const replica = await group.start(ids[i % 2]!, ids);
      await group.clock.run(HOUR_MS);
      replica.data.counts.get('x').add(1);
      await group.equal();
    }
    for (const replica of group.all) {
      expect(replica.data.counts.get('x').value).toBe(20);
      expect(replica.status().entries).toBe(2);
    }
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
