import { describe, expect, it, vi } from 'vitest';
import { counter, MergeState, register } from '../../../src/entries/merge.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { uncaughtDuring } from '../../raft/node-cluster.ts';
import { Group } from './group.ts';

describe('a replica with a journal', () => {
  it('stops, rejects a pending flush, calls `onError` and throws when the journal fails', async () => {
    const [group, journal, onError, full] = [new Group(), new MemoryJournal(), vi.fn(), new Error('full')];
    const replica = await group.open('a', ['a'], { journal, onError });
    vi.spyOn(journal, 'append').mockRejectedValue(full);
    replica.data.tags.add('lost');
    const uncaught = await uncaughtDuring(async () => {
      expect(await group.rejection(replica.flush())).toMatchObject({ code: 'node-failed' });
    });
    expect([onError.mock.calls, uncaught]).toEqual([[[full]], [full]]);
    await expect(replica.flush()).rejects.toMatchObject({ code: 'closed' });
  });
});

describe('state encoding', () => {
  it('round-trips a value whose name is a lone surrogate', () => {
    const shape = { '\ud800': register<number>() };
    const [a, b] = [new MergeState(shape, { id: 'a' }), new MergeState(shape, { id: 'b' })];
    a.data['\ud800'].set(1);
    b.merge(a.encode());
    expect(b.data['\ud800'].get()).toBe(1);
  });

  it('throws rather than create a run id too long to decode', () => {
    expect(() => new MergeState({ n: counter() }, { id: 'a'.repeat(119), random: () => 1 })).toThrow('random');
  });
});

it('a change resolves its `flush()` and reaches peers only once it is durable', async () => {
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

it('a journal failure rejects every pending flush', async () => {
  const group = new Group();
  const journal = new MemoryJournal();
  const replica = await group.open('a', ['a'], { journal });
  replica.on('failed', () => {});
  vi.spyOn(journal, 'append').mockRejectedValue(new Error('full'));
  replica.data.tags.add('lost');
  const ends = await group.settled(Promise.allSettled([1, 2, 3].map(() => replica.flush())));
  expect(ends).toMatchObject(Array(3).fill({ reason: { code: 'node-failed' } }));
});
