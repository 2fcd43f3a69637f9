import { describe, expect, it } from 'vitest';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { encodeDelta } from '../../../src/replication/merge/delta-codec.ts';
import { Session, SessionReplica } from '../../../src/entries/session-token.ts';
import { textOf } from './group.ts';
import { HOUR_MS, DurableGroup } from './durable-group.ts';

describe('garbage collection of CRDT metadata', () => {
  it('lets a member converge after being offline for hours', async () => {
    const group = new DurableGroup();
    const ids = ['a', 'b', 'c'];
    for (const id of ids) await group.start(id, ids);
    group.replicas.get('b')!.data.tags.add('old');
    group.replicas.get('a')!.data.tags.add('kept');
    await group.clock.run(600_000); // lets all replicas exchange their version vectors
    await group.close('c');
    const b = await group.start('b', ids);
    b.data.tags.delete('old');
    await group.clock.run(2 * HOUR_MS);
    expect(b.data.tags.has('kept')).toBe(true);
    const c = await group.start('c', ids);
    c.data.tags.add('new');
    await group.converge();
    expect(textOf(b)).toBe('[["kept","new"],null,[]]');
  });
});

describe('a session that has seen a writer that was since garbage-collected', () => {
  it('is unblocked after a delay on a replica that does not know the writer', async () => {
    const group = new DurableGroup();
    for (const id of ['a', 'b']) await group.start(id, ['a', 'b']);
    const a = group.replicas.get('a')!;
    const position = (): number => a.positions(['merge/b~00000000'])['merge/b~00000000']!.index;
    expect(position()).toBe(0);
    await group.clock.run(60_000);
    expect(position()).toBe(0); // an unknown writer's changes may still be in flight
    await group.clock.run(600_000);
    expect(position()).toBeGreaterThan(0);
  });
});

describe('a writer that a replica has not seen yet', () => {
  it('is not reported to sessions as retired', async () => {
    const a = await new DurableGroup().start('a', ['a', 'b']);
    expect(['merge/b~00000000', 'other/b~00000000'].map(a.isRetired)).toEqual([false, false]);
  });
});

describe('a group in which version 0.3.0 has retired writers', () => {
  async function restored(vectors: Record<string, Record<string, number>>): Promise<DurableGroup> {
    const group = new DurableGroup();
    for (const [id, vector] of Object.entries(vectors)) {
      const data = encodeDelta({ context: { vector, beyond: {} }, entries: [] });
      await group.journals
        .set(id, new MemoryJournal())
        .get(id)!
        .append([{ group: 'merge', index: 0, data }]);
    }
    return group;
  }

  it('accepts a replica whose journal predates the retirement', async () => {
    const group = await restored({ a: { '~': 2 }, b: { 'b~00000000': 1 } });
    const a = await group.start('a', ['a', 'b']);
    (await group.start('b', ['a', 'b'])).data.tags.add('new');
    await group.converge();
    expect(a.data.tags.has('new')).toBe(true);
  });

  it('accepts new replicas that ran and restarted on their own for hours', async () => {
    const group = await restored({ a: { '~': 2 } });
    for (const id of 'xyxy') {
      (await group.start(id, [...'axy'])).data.counts.get('n').add(1);
      await group.clock.run(HOUR_MS);
    }
    const a = await group.start('a', [...'axy']);
    await group.converge();
    expect(a.data.counts.get('n').value).toBe(4);
  });
});

it('a deleted counter leaves no entries from running or closed writers', async () => {
  const group = new DurableGroup();
  for (const id of 'abb') (await group.start(id, [...'ab'])).data.counts.get('n').add(1);
  await group.converge();
  group.all[0]!.data.counts.delete('n');
  await group.clock.run(180_000);
  expect(group.all.map((replica) => replica.status().entries)).toEqual([0, 0]);
});

it('new replicas get the values and are ready before the existing replica lists them', async () => {
  const group = new DurableGroup();
  (await group.start('a', ['a'])).data.tags.add('old');
  const [x] = [await group.start('x', [...'axy']), await group.start('y', [...'axy'])];
  await group.settled(x.ready());
  expect(x.data.tags.has('old')).toBe(true);
});

describe('a session', () => {
  it('reads its writes with a short token after many restarts', async () => {
    const [group, session, ids] = [new DurableGroup(), new Session(), ['a', 'b'.repeat(100)]];
    const a = await group.start('a', ids);
    for (let i = 0; i < 30; i++) {
      const b = await group.start(ids[1]!, ids);
      for (const replica of [b, a]) {
        const call = () => (replica === b ? void b.data.tags.add(i) : expect(a.data.tags.size).toBe(i + 1));
        const sessions = new SessionReplica({ ...replica, clock: group.clock });
        session.receive((await group.settled(sessions.run(session.token, call))).token);
        expect(session.token.length).toBeLessThan(1600);
      }
    }
  });

  it('keeps a position in its token when a response asks to prune only an older position', () => {
    const session = new Session();
    for (const token of ['1:x=0.7;y=0.5', '1:a=0.1;x=00.5;y=00.5']) session.receive(token);
    expect(session.token).toBe('1:a=0.1;x=0.7');
  });

  it('fails with `session-lost` if no member has its write', async () => {
    const group = await DurableGroup.start();
    group.all[1]!.data.tags.add('x');
    await group.converge();
    const sessions = new SessionReplica({ ...group.all[0]!, clock: group.clock, timeoutMs: 30_000 });
    const answer = sessions.run(sessions.token.replace('=0.1', '=0.2'), () => {}).catch((error: unknown) => error);
    expect(await group.settled(answer)).toMatchObject({ code: 'session-lost' });
  });
});

it('replicas that close together wait until a remaining replica has their changes', async () => {
  const group = await DurableGroup.start();
  await group.settled(Promise.all(group.all.map((replica) => replica.ready())));
  const reachableAt = group.clock.now() + 1000;
  group.delays = (_, to) => (to === 'c' && group.clock.now() < reachableAt ? [] : [0]);
  group.replicas.get('a')!.data.tags.add('x');
  await group.clock.run(100); // b has the change too
  await group.settled(Promise.all(['a', 'b'].map((id) => group.replicas.get(id)!.close())));
  expect(group.replicas.get('c')!.data.tags.has('x')).toBe(true);
});

it('a session is not lost while an unreachable member has its write', async () => {
  const group = await DurableGroup.start();
  const open = (id: string) =>
    new SessionReplica({ ...group.replicas.get(id)!, clock: group.clock, timeoutMs: 30_000 });
  const { tags } = group.replicas.get('b')!.data;
  tags.add('x');
  await group.converge();
  group.delays = (from) => (from === 'b' ? [] : [0]);
  tags.add('y');
  const answer = open('a').run(open('b').token, () => {});
  expect(await group.rejection(answer)).toMatchObject({ code: 'replica-behind' });
});
