import { describe, expect, it, vi } from 'vitest';
import { Session, SessionReplica } from '../../../src/entries/session-token.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { budget, seedsFor } from '../../support/budget.ts';
import { Group, textOf, type Replica } from './group.ts';

describe('CRDT replicas', () => {
  it('push each change to their peers immediately', async () => {
    const { clock, all } = await Group.start();
    const changed: string[] = [];
    for (const replica of all) replica.on('change', () => changed.push(replica.status().id));
    await clock.run(10);
    all[0]!.data.tags.add('red');
    all[0]!.data.counts.get('x').add(2);
    await clock.run(2);
    expect(all.map(textOf)).toEqual(all.map(() => '[["red"],null,[["x",2]]]'));
    expect(changed).toEqual(['b', 'c']);
  });

  it('accept writes during a partition, and converge soon after it heals', async () => {
    const group = await Group.start(['a', 'b', 'c', 'd']);
    const [a, b, c, d] = group.all;
    a!.data.tags.add('old').add('removed');
    await group.converge();
    for (const left of ['a', 'b']) for (const right of ['c', 'd']) group.network.disconnect(left, right);
    a!.data.tags.add('left').delete('removed');
    b!.data.counts.get('x').add(1);
    c!.data.tags.add('right');
    d!.data.counts.get('x').add(2);
    await group.clock.run(60_000);
    expect(textOf(a!)).not.toBe(textOf(c!));
    for (const left of ['a', 'b']) for (const right of ['c', 'd']) group.network.connect(left, right);
    await group.clock.run(100);
    expect(group.all.map(textOf)).toEqual(group.all.map(() => '[["left","old","right"],null,[["x",3]]]'));
  });

  it.each(seedsFor(1, 50))('converge on additions and removals despite message loss (seed %i)', async (seed) => {
    const group = await Group.start(['a', 'b', 'c'], {}, seed);
    group.lossRate = 0.3;
    for (let i = 0; i < 50; i++) {
      const { data } = group.all[Math.floor(group.random() * 3)]!;
      const element = Math.floor(group.random() * 10);
      const key = String(element % 3);
      if (group.random() < 0.5) data.tags.add(element);
      else data.tags.delete(element);
      if (group.random() < 0.3) data.counts.get(key).add(1);
      if (group.random() < 0.1) data.counts.delete(key);
      await group.clock.run(group.random() * 100);
    }
    await group.converge();
    for (const replica of group.all) await replica.close();
  });

  it('transfer their whole state to a new replica in chunks', async () => {
    const group = await Group.start(['a', 'b']);
    const [a] = group.all;
    const long = 'long'.repeat(1000);
    for (let i = 0; i < budget(300, 1000); i++) a!.data.tags.add(long + i);
    const ids = ['a', 'b', 'c'];
    for (const replica of group.all) replica.setMembers(Object.fromEntries(ids.map((id) => [id, null])));
    const c = await group.open('c', ids);
    const openedAt = group.clock.now();
    await group.until(() => c.data.tags.size === a!.data.tags.size);
    expect(group.clock.now() - openedAt).toBeLessThan(1000); // before the next comparison
    await group.converge();
  });

  it('restore their values from a journal, and then write under a new run id', async () => {
    const journal = new MemoryJournal();
    const group = await Group.start(['a'], { journal });
    group.all[0]!.data.tags.add('red').add('blue').delete('blue');
    await group.clock.run(10);
    await group.close('a');
    const again = await group.open('a', ['a'], { journal });
    expect(Array.from(again.data.tags)).toEqual(['red']);
    again.data.counts.get('x').add(1);
    await group.clock.run(10);
    await group.close('a');
    const last = await group.open('a', ['a'], { journal });
    expect(textOf(last)).toBe('[["red"],null,[["x",1]]]');
    expect(Object.keys(last.positions())).toHaveLength(2);
  });

  it('persist and send a change made just before `close()`', async () => {
    const journal = new MemoryJournal();
    const group = await Group.start(['a', 'b']);
    const c = await group.open('c', ['a', 'b', 'c'], { journal });
    const [a, b] = group.all;
    for (const replica of [a!, b!]) replica.setMembers({ a: null, b: null, c: null });
    await group.clock.run(10);
    c.data.tags.add('red');
    await Promise.all([c.close(), c.close()]);
    await group.clock.run(10);
    expect([a, b].map((replica) => replica!.data.tags.has('red'))).toEqual([true, true]);
    await group.close('c');
    const again = await group.open('c', ['c'], { journal });
    expect(again.data.tags.has('red')).toBe(true);
  });

  it('resolve `flush()` once a change is durable, and reject it if the journal fails', async () => {
    const journal = new MemoryJournal();
    const { all } = await Group.start(['a'], { journal });
    const [a] = all;
    const failed = new Promise((resolve) => a!.on('failed', resolve));
    a!.data.tags.add('red');
    await a!.flush();
    const records: unknown[] = [];
    for await (const record of journal.replay()) records.push(record);
    expect(records).toHaveLength(1);
    const full = new Error('the disk is full');
    journal.append = () => Promise.reject(full);
    a!.data.tags.add('blue');
    await expect(a!.flush()).rejects.toMatchObject({ code: 'node-failed' });
    expect(await failed).toBe(full);
    await a!.close();
  });

  it('accept changes from a removed replica that is still draining', async () => {
    const group = await Group.start();
    const [a, b, c] = group.all;
    c!.data.counts.get('x').add(5);
    await group.converge();
    for (const replica of [a!, b!]) replica.setMembers({ a: null, b: null });
    c!.data.counts.get('x').add(1);
    await group.clock.run(5000);
    expect([a, b].map((replica) => replica!.data.counts.get('x').value)).toEqual([6, 6]);
  });

  it('count malformed messages and keep working', async () => {
    const group = await Group.start(['a', 'b']);
    const stranger = group.network.transport('c').channel('merge');
    const [a] = group.all;
    a!.setMembers({ a: null, b: null, c: null });
    const bytes = Uint8Array.of(9, 9, 9);
    const wrong = [null, { type: 'x' }, { type: 'delta', delta: bytes, rest: null }, { type: 'ask', events: bytes }];
    const ranges = { type: 'ranges', ranges: bytes };
    const part = { type: 'part', transfer: 't', number: 0, isLast: true, delta: bytes, after: bytes };
    const transfers = [part, { ...part, number: -1 }, { type: 'fetch', context: bytes }, { type: 'fetch' }];
    for (const message of [...wrong, ...transfers, ranges, { type: 'compare', context: bytes, ranges: bytes }])
      stranger.send('a', message);
    await group.clock.run(10);
    expect(a!.status().malformed).toBe(10);
    a!.data.tags.add('red');
    await group.converge();
  });

  it('let a session read its own write on another replica', async () => {
    const group = await Group.start();
    const { clock } = group;
    const [a, b] = group.all;
    const [onA, onB] = [a!, b!].map((replica) => new SessionReplica({ ...pick(replica), clock }));
    const session = new Session();
    session.receive((await onA!.run(session.token, () => a!.data.tags.add('red'))).token);
    const read = onB!.run(session.token, () => b!.data.tags.has('red'));
    expect(onB!.waiting).toBe(1);
    expect((await group.settled(read)).value).toBe(true);
  });

  it('let a session see its own removal on another replica', async () => {
    const group = await Group.start();
    const { clock } = group;
    const [a, b] = group.all;
    b!.data.tags.add('red');
    await group.converge();
    const [onA, onB] = [a!, b!].map((replica) => new SessionReplica({ ...pick(replica), clock }));
    const { token } = await onA!.run('', () => a!.data.tags.delete('red'));
    const read = onB!.run(token, () => b!.data.tags.has('red'));
    expect((await group.settled(read)).value).toBe(false);
  });
});

const pick = ({ positions, onChange }: Replica): Pick<Replica, 'positions' | 'onChange'> => ({ positions, onChange });

it('a replica calls every `onChange` listener that is still subscribed', async () => {
  await using replica = await new Group().open('a', ['a']);
  const called: number[] = [];
  const removers = [0, 1, 2].map((number) => replica.onChange(() => called.push(number)));
  removers[1]!();
  replica.data.tags.add('x');
  expect(called).toEqual([0, 2]);
});

it.each(['before', 'while'])(
  'a closing replica acknowledges a change that arrives %s it waits, so that its peer can close at once',
  async (when) => {
    const onError = vi.fn();
    const group = await Group.start(['a', 'b'], { onError });
    const [a, b] = group.all;
    await group.clock.run(1000);
    group.delays = (from) => [from === 'a' ? 20 : 0]; // so that `a` waits for the acknowledgement of its own change
    if (when === 'before') b!.data.tags.add('b');
    await group.clock.run(5);
    a!.data.tags.add('a');
    const closing = a!.close();
    await group.clock.run(5);
    if (when === 'while') b!.data.tags.add('b');
    await group.settled(closing);
    await group.clock.run(100);
    const closed = vi.fn();
    void b!.close().then(closed);
    await group.clock.run(10);
    expect([textOf(a!), closed.mock.calls.length, onError.mock.calls]).toEqual(['[["a","b"],null,[]]', 1, []]);
  },
);
