import { describe, expect, it, vi } from 'vitest';
import { counter, map, MergeState, register } from '../../../src/entries/merge.js';
import { openMergeReplica } from '../../../src/entries/merge/replica.js';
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

it('a replica restores all pieces of a checkpoint, and the changes after it, in its own group only', async () => {
  const group = new Group();
  const journal = new MemoryJournal();
  const checkpoint = vi.spyOn(journal, 'checkpoint');
  const shape = { values: map(register<Uint8Array>()) };
  const transport = group.network.transport('a');
  const open = (name: string) =>
    openMergeReplica({ transport, journal, shape, members: {}, clock: group.clock, group: name });
  const replica = await open('one');
  for (let i = 0; i < 34; i++) {
    replica.data.values.get(String(i % 3)).set(new Uint8Array(500_000).fill(i));
    await group.settled(replica.flush());
  }
  expect(checkpoint).toHaveBeenCalledOnce();
  await checkpoint.mock.results[0]?.value;
  replica.data.values.get('3').set(Uint8Array.of(7));
  await replica.close();
  await using restored = await open('one');
  await using other = await open('two');
  expect([...'0123'].map((key) => restored.data.values.get(key).get()?.[0])).toEqual([33, 31, 32, 7]);
  expect(other.status().entries).toBe(0);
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
