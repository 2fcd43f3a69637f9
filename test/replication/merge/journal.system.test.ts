import { describe, expect, it, vi } from 'vitest';
import { map, register } from '../../../src/entries/merge.ts';
import { openMergeReplica } from '../../../src/entries/merge/replica.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { Group, textOf } from './group.ts';

it('a replica restores a multi-chunk checkpoint and later changes, only for its own group', async () => {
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

describe('a replica with a journal', () => {
  it('restores all values after each of two multi-block checkpoints', async () => {
    const [group, journal] = [new Group(), new MemoryJournal()];
    const checkpoint = vi.spyOn(journal, 'checkpoint');
    let replica = await group.open('a', ['a'], { journal });
    for (const round of [1, 2]) {
      for (let i = 0; i < 1000; i++) replica.data.tags.add(`${round} größer ${i}`.padEnd(100));
      replica.data.tags.add(-0.5).add('').add('__proto__').delete('1 größer 7'.padEnd(100));
      replica.data.counts.get('x').add(-round);
      for (let i = 0; checkpoint.mock.calls.length < round; i++) {
        replica.data.title.set(String(i).padEnd(500_000));
        await group.settled(replica.flush());
      }
      await checkpoint.mock.results.at(-1)!.value;
      replica.data.title.set('after the checkpoint');
      const before = textOf(replica);
      await group.settled(group.close('a'));
      replica = await group.open('a', ['a'], { journal });
      expect(replica.data.tags.size).toBe(1000 * round + 2);
      expect(textOf(replica)).toBe(before);
    }
  });
});
