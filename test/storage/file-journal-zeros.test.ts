import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../src/core/random.ts';
import { openFileJournal } from '../../src/entries/storage/file.ts';
import { ForgetfulFileLayer } from './forgetful-file-layer.ts';
import { entry, replayed } from './records.ts';
import { journalOptions, withJournal } from './temporary-journal.ts';

const FIRST = '/journal/segment-0000000000000000';
const HEADER_BYTES = 28;
const FRAME_BYTES = 29 + 1 + 20;
const content = (index: number): string => `entry ${index} `.padEnd(20, '.');

/** A journal in memory whose process died after `count` appends. */
async function killedAfter(count: number, segmentBytes: number): Promise<ForgetfulFileLayer> {
  const layer = new ForgetfulFileLayer(seededRandom(1));
  const journal = await openFileJournal(journalOptions('/journal', { fileLayer: layer, segmentBytes }));
  for (let index = 1; index <= count; index += 1) await journal.append([entry('g', index, content(index))]);
  layer.killProcess();
  return layer;
}

describe('segment preallocation', () => {
  it('preallocates zeros, so that the next append does not grow the file', async () => {
    const one = (await killedAfter(1, 1 << 20)).content(FIRST);
    const three = (await killedAfter(3, 1 << 20)).content(FIRST);
    expect(one.length).toBeGreaterThan(HEADER_BYTES + 3 * FRAME_BYTES);
    expect(three.length).toBe(one.length);
  });

  it.each([
    ['preallocates after a batch of up to 64 KiB', 65_536, 65_536],
    ['skips preallocation after a batch over 64 KiB, since a similar batch would not fit', 65_537, 0],
  ])('%s', async (_, batchBytes, zeros) => {
    const layer = new ForgetfulFileLayer(seededRandom(1));
    const journal = await openFileJournal(journalOptions('/journal', { fileLayer: layer, segmentBytes: 1 << 20 }));
    await journal.append([entry('g', 1, '.'.repeat(batchBytes - 30))]);
    layer.killProcess();
    expect(layer.content(FIRST).length).toBe(HEADER_BYTES + batchBytes + zeros);
  });

  it('trims the preallocated zeros on close()', async () => {
    const layer = new ForgetfulFileLayer(seededRandom(1));
    const options = journalOptions('/journal', { fileLayer: layer });
    await withJournal(options, (journal) => journal.append([entry('g', 1, content(1))]));
    expect(layer.content(FIRST).length).toBe(HEADER_BYTES + FRAME_BYTES);
  });

  it('does not preallocate past `segmentBytes`, so full segments have no trailing zeros', async () => {
    const layer = await killedAfter(100, 4096);
    // The frame that crosses 4096 bytes is the segment's last.
    expect(layer.content(FIRST).length).toBe(HEADER_BYTES + 82 * FRAME_BYTES);
    expect(await withJournal(journalOptions('/journal', { fileLayer: layer }), replayed)).toHaveLength(100);
  });

  it('recovers a preallocated segment when reopened with a smaller `segmentBytes`', async () => {
    const layer = await killedAfter(90, 1 << 20);
    const options = journalOptions('/journal', { fileLayer: layer, segmentBytes: 4096 });
    await withJournal(options, (journal) => journal.append([entry('g', 91, content(91))]));
    expect(await withJournal(options, replayed)).toHaveLength(91);
  });
});
