import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../src/entries/core.ts';
import { EncryptedJournal } from '../../src/entries/storage/encrypted.ts';
import { openFileJournal } from '../../src/entries/storage/file.ts';
import { ForgetfulFileLayer } from './forgetful-file-layer.ts';
import { entry, gatedSource, loose, replayed, source } from './records.ts';
import { journalOptions, openForTest, withJournal } from './temporary-journal.ts';

it.each([
  ['a vote', 0, 'first'],
  ['a vote', 0, 'last'],
  ['an entry', 1, 'first'],
  ['an entry', 1, 'last'],
])(
  "reclaiming space keeps an idle group's record (%s, index %i) that is %s in a shared segment",
  async (_, index, where) => {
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
  },
);

it('overwritten entries do not reappear on restart after earlier segments are reclaimed', async () => {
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

describe('a quiet group that shares segments with a busy group', () => {
  const keepAll = { keepFrom: 1, carry: [] };

  /** The quiet group has one record in each segment. Each segment has 4,400 bytes of records. */
  async function sharedJournal({ segments = 5, quietBytes = 40, stateBytes = 0, isLog = true }) {
    const fileLayer = new ForgetfulFileLayer(seededRandom(1));
    const journal = await openForTest('/journal', { fileLayer, segmentBytes: 4096 });
    await journal.checkpoint('q', source('x'.repeat(stateBytes)), keepAll);
    for (let index = 1; index <= segments; index++) {
      const quiet = entry('q', isLog ? index : 0, 'x'.repeat(quietBytes - 30));
      await journal.append([quiet, loose('b', 'x'.repeat(4400 - quietBytes - 30))]);
    }
    await journal.checkpoint('b', source('state'), keepAll);
    return journal;
  }

  it.each([
    [{ segments: 4 }, null],
    [{ segments: 5 }, { keepFrom: 5 }],
    [{ segments: 7 }, { keepFrom: 7 }],
    [{ quietBytes: 1099 }, { keepFrom: 5 }],
    [{ quietBytes: 1100 }, null],
    [{ isLog: false }, { keepFrom: 1 }],
    [{ isLog: false, quietBytes: 1100 }, null],
    [{ stateBytes: 4 * 4428 }, { keepFrom: 5 }],
    [{ stateBytes: 4 * 4428 + 1 }, null],
  ])('with %j, wantedCheckpoint returns %j', async (given, wanted) => {
    const journal = new EncryptedJournal(await sharedJournal(given), { keys: [new Uint8Array(32)] });
    expect(['q', 'b', 'new'].map((group) => journal.wantedCheckpoint(group))).toEqual([wanted, null, null]);
  });

  it('frees the segments by writing the requested checkpoint', async () => {
    const journal = await sharedJournal({});
    await journal.checkpoint('q', source('state'), { ...journal.wantedCheckpoint('q')!, carry: [] });
    expect(journal.status().segmentBytes).toBe(28 + 4428);
  });

  it('gets no new checkpoint request during or after its own checkpoint', async () => {
    const journal = await sharedJournal({});
    const gate = gatedSource('state');
    const stored = journal.checkpoint('q', gate.chunks, keepAll);
    expect(journal.wantedCheckpoint('q')).toBeNull();
    await journal.checkpoint('b', source('state'), keepAll);
    gate.open();
    await stored;
    expect(journal.wantedCheckpoint('q')).toBeNull();
  });
});
