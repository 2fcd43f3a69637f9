import { describe, expect, it, vi } from 'vitest';
import { MemoryJournal } from '../../../src/entries/storage/memory.js';
import { Group, textOf } from './group.js';

describe('a replica with a journal', () => {
  it('has all values after a checkpoint of many blocks, and after the second one', async () => {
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
