import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../src/core/random.ts';
import { openFileJournal } from '../../src/entries/storage/file.ts';
import { faultyLayer, trackingLayer } from './faulty-layer.ts';
import { ForgetfulFileLayer } from './forgetful-file-layer.ts';
import { entry, loose, source } from './records.ts';
import { journalOptions, openForTest, temporaryDirectory } from './temporary-journal.ts';

describe('the replay of one group from a file journal', () => {
  it.each([1, 100])(
    "reads little more than the group's own records when %i other groups share the journal",
    async (others) => {
      const reads: number[] = [];
      const disk = new ForgetfulFileLayer(seededRandom(1));
      const fileLayer = faultyLayer(disk, { read: (bytes) => reads.push(bytes) });
      await using journal = await openFileJournal(journalOptions('/journal', { fileLayer, segmentBytes: 100_000 }));
      for (let index = 1; index <= 20; index++) {
        const foreign = Array.from({ length: others }, (_, i) => entry(`other ${i}`, index, 'x'.repeat(500)));
        await journal.append([...foreign, entry('g', index), loose('g', `vote ${index}`)]);
      }
      reads.length = 0;
      let records = 0;
      for await (const _ of journal.replay({ group: 'g' })) records++;
      expect(records).toBe(40);
      expect(reads.length).toBeLessThanOrEqual(20);
      expect(reads.reduce((sum, bytes) => sum + bytes, 0)).toBeLessThan(20_000);
    },
  );
});

describe.each([{ options: {} }, { options: { group: 'g' } }])('a replay with options $options', ({ options }) => {
  it('continues when a checkpoint frees its unread segments, and closes them afterwards', async () => {
    const held: string[] = [];
    const directory = join(await temporaryDirectory(), 'journal');
    const journal = await openForTest(directory, { fileLayer: trackingLayer(held), segmentBytes: 4096 });
    for (let index = 1; index <= 30; index++) await journal.append([entry('g', index, 'x'.repeat(20_000))]);
    const replay = journal.replay(options);
    await replay.next();
    await journal.checkpoint('g', source('state'), { keepFrom: Infinity, carry: [] });
    let records = 1;
    for await (const _ of replay) records++;
    expect(records).toBe(30);
    expect(held.length).toBeLessThanOrEqual(4);
    await journal.close();
    expect(held).toEqual([]);
  });
});

describe("reading one group's entries from a shared journal", () => {
  it("returns records that do not retain buffers holding other groups' data", async () => {
    const fileLayer = new ForgetfulFileLayer(seededRandom(1));
    await using journal = await openFileJournal(journalOptions('/journal', { fileLayer }));
    for (let index = 1; index <= 50; index++)
      await journal.append([entry('g', index), entry('other', index, 'x'.repeat(5000))]);
    const buffers = new Set((await journal.read('g', 1, 50)).map(({ data }) => data.buffer));
    expect(Array.from(buffers).reduce((sum, { byteLength }) => sum + byteLength, 0)).toBeLessThan(5000);
  });
});
