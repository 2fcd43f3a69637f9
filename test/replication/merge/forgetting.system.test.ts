import { describe, expect, it } from 'vitest';
import { parseToken, Session, SessionReplica } from '../../../src/entries/session-token.js';
import { DurableGroup, HOUR_MS, runsOf } from './forgetting-setup.js';
import { textOf } from './group.js';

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
