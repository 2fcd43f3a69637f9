import { expect, it } from 'vitest';
import { MemoryJournal, MemoryStore } from '../../../../src/entries/storage/memory.ts';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { SlowJournal } from '../../../../src/tools/testing/state/disk.ts';

it('a crash loses in-flight appends and keeps completed appends', async () => {
  const [store, clock] = [new MemoryStore(), new VirtualClock()];
  const journal = new SlowJournal(store, clock, () => 10);
  const append = (index: number) => journal.append([{ group: 'g', index, data: new Uint8Array(1) }]);
  await Promise.all([append(1), append(2), clock.run(10)]);
  const lost = append(3);
  journal.crash();
  await expect(lost).rejects.toMatchObject({ code: 'closed' });
  await clock.run(10);
  expect((await new MemoryJournal({ store }).read('g', 1, 9)).map(({ index }) => index)).toEqual([1, 2]);
});
