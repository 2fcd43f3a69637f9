import { expect, it } from 'vitest';
import { seededRandom } from '../../../src/entries/core.js';
import { openFileJournal } from '../../../src/entries/storage/file.js';
import { ForgetfulFileLayer } from './forgetful-file-layer.js';
import { entry, loose, replayed, source } from './records.js';
import { journalOptions, withJournal } from './temporary-place.js';

it.each([
  ['a vote', 0, 'first'],
  ['a vote', 0, 'last'],
  ['an entry', 1, 'first'],
  ['an entry', 1, 'last'],
])('a quiet group keeps %s (index %i) that stands %s in a segment of a busy group', async (_, index, where) => {
  const fileLayer = new ForgetfulFileLayer(seededRandom(1));
  const options = journalOptions('/journal', { fileLayer, segmentBytes: 4096 });
  const filler = loose('busy', 'x'.repeat(4096));
  const kept = ['busy=state'];
  for (const group of ['a', 'b', 'c']) {
    await using journal = await openFileJournal(options);
    const quiet = entry(group, index, 'kept');
    await journal.append(where === 'first' ? [quiet, filler] : [filler, quiet]);
    for (let segment = 0; segment < 2; segment++) await journal.append([filler]);
    await journal.checkpoint('busy', source('state'), { keepFrom: 1, carry: [] });
    kept.push(`${group}${index}:kept`);
  }
  await using journal = await openFileJournal(options);
  expect(await replayed(journal)).toEqual(kept);
});

it('replaced entries whose predecessors were freed do not come back after a restart', async () => {
  const fileLayer = new ForgetfulFileLayer(seededRandom(1));
  const options = journalOptions('/journal', { fileLayer, segmentBytes: 4096 });
  const filler = loose('busy', 'x'.repeat(4096));
  await withJournal(options, async (journal) => {
    await journal.append([entry('g', 1), filler]);
    await journal.append([entry('g', 2), filler]);
    await journal.append([entry('g', 3), entry('g', 2, 'new')]);
    await journal.checkpoint('busy', source('state'), { keepFrom: 1, carry: [] });
  });
  expect(await withJournal(options, replayed)).toEqual(['busy=state', 'g1:g1', 'g2:new']);
});
