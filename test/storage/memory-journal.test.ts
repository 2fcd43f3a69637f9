import { describe, expect, it } from 'vitest';
import { MemoryJournal } from '../../src/entries/storage/memory.ts';
import { entry, replayed, source } from './records.ts';

describe('a memory journal without a store', () => {
  it('starts empty each time', async () => {
    await using journal = new MemoryJournal();
    await journal.append([entry('g', 1)]);
    expect(await replayed(new MemoryJournal())).toEqual([]);
  });

  it('accepts the same record object more than once', async () => {
    await using journal = new MemoryJournal();
    const record = entry('g', 1);
    await journal.append([record, record]);
    expect(await replayed(journal)).toEqual(['g1:g1']);
  });
});

it('a memory journal returns no entries for a range that ends before its first entry', async () => {
  await using journal = new MemoryJournal();
  await journal.append([1, 2, 3, 4, 5, 6].map((index) => entry('g', index)));
  await journal.checkpoint('g', source('state'), { keepFrom: 4, carry: [] });
  expect(await journal.read('g', 1, 2)).toEqual([]);
});
