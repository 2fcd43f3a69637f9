import { describe, expect, it, vi } from 'vitest';
import { counter, MergeState, register } from '../../../src/entries/merge.js';
import { MemoryJournal } from '../../../src/entries/storage/memory.js';
import { Group } from './group.js';

describe('a replica with a journal', () => {
  it('stops when the journal fails, rejects what waits, and tells onError', async () => {
    const [group, journal, onError, full] = [new Group(), new MemoryJournal(), vi.fn(), new Error('full')];
    const replica = await group.open('a', ['a'], { journal, onError });
    vi.spyOn(journal, 'append').mockRejectedValue(full);
    replica.data.tags.add('lost');
    expect(await group.rejection(replica.flush())).toMatchObject({ code: 'node-failed' });
    expect(onError.mock.calls).toEqual([[full]]);
    await expect(replica.flush()).rejects.toMatchObject({ code: 'closed' });
  });
});

describe('the bytes of a state', () => {
  it('bring back a value whose name is not well-formed', () => {
    const shape = { '\ud800': register<number>() };
    const [a, b] = [new MergeState(shape, { id: 'a' }), new MergeState(shape, { id: 'b' })];
    a.data['\ud800'].set(1);
    b.merge(a.encode());
    expect(b.data['\ud800'].get()).toBe(1);
  });

  it('cannot get a name of a run that is too long to be read', () => {
    expect(() => new MergeState({ n: counter() }, { id: 'a'.repeat(119), random: () => 1 })).toThrow('random');
  });
});

it('each flush waits for its own change to be durable, and so do the peers', async () => {
  const group = new Group();
  const journal = new MemoryJournal();
  const a = await group.open('a', ['a', 'b'], { journal });
  const b = await group.open('b', ['a', 'b']);
  await group.clock.run(10);
  const writes: (() => void)[] = [];
  vi.spyOn(journal, 'append').mockImplementation(() => new Promise((resolve) => writes.push(resolve)));
  const flushed: number[] = [];
  for (const tag of [1, 2, 3]) {
    a.data.tags.add(tag);
    void a.flush().then(() => flushed.push(tag));
    await group.clock.run(10);
  }
  expect([flushed, [...b.data.tags]]).toEqual([[], []]);
  writes[0]!();
  await group.clock.run(10);
  expect([flushed, [...b.data.tags]]).toEqual([[1], [1]]);
});

it('a failed journal rejects every flush that waits', async () => {
  const group = new Group();
  const journal = new MemoryJournal();
  const replica = await group.open('a', ['a'], { journal, onError() {} });
  vi.spyOn(journal, 'append').mockRejectedValue(new Error('full'));
  replica.data.tags.add('lost');
  const ends = await group.settled(Promise.allSettled([1, 2, 3].map(() => replica.flush())));
  expect(ends).toMatchObject(Array(3).fill({ reason: { code: 'node-failed' } }));
});
