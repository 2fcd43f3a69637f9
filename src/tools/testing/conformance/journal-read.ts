import type { Journal, ReplayItem, ReplayOptions } from '../../../core/journal.ts';
import { rejects, assertEqual, described, type ConformanceCase } from './case.ts';
import {
  entries,
  entry,
  metadataRecord,
  replayAll,
  formatRecords,
  formatItem,
  chunksOf,
  type JournalFixture,
  type JournalTest,
} from './journal-fixture.ts';

/**
 * Conformance cases for a journal's `read` and `replay`.
 *
 * In expected values, `g2:new` is entry 2 of group `g`, and `g=state` is that group's checkpoint. Index 0 marks a
 * metadata record such as a vote, and `carry` lists the metadata that a checkpoint keeps.
 */
export function readCases(test: JournalTest): ConformanceCase[] {
  return [...rangeCases(test), ...edgeCases(test), ...replayCases(test)];
}

function rangeCases(test: JournalTest): ConformanceCase[] {
  return [
    test('reads what lies between two indexes', async (journal) => {
      await journal.append(entries('g', 1, 5));
      const read = async (from: number, to: number): Promise<string[]> =>
        formatRecords(await journal.read('g', from, to));
      assertEqual('2 to 4', await read(2, 4), ['g2:g2', 'g3:g3', 'g4:g4']);
      assertEqual('0 to 1', await read(0, 1), ['g1:g1']);
      assertEqual('4 to Infinity', await read(4, Infinity), ['g4:g4', 'g5:g5']);
      assertEqual('6 to 9', await read(6, 9), []);
      assertEqual('4 to 3', await read(4, 3), []);
      assertEqual('another group', await journal.read('other', 1, 9), []);
    }),
    test('reads as many as fit into maxBytes, but one at least', async (journal, fixture) => {
      await journal.append(entries('g', 1, 3, 'x'.repeat(100)));
      const reopened = await fixture.reopen();
      const count = async (maxBytes: number): Promise<number> => (await reopened.read('g', 1, 3, { maxBytes })).length;
      assertEqual(
        'the number of entries read for each maxBytes',
        await Promise.all([0, 99, 199, 200, 299, 300, Infinity].map(count)),
        [1, 1, 1, 2, 2, 3, 3],
      );
    }),
    described(
      '`maxBytes` defaults to 1 MiB.',
      test('reads a megabyte at a time when it is not told otherwise', async (journal) => {
        for (let index = 1; index <= 5; index++) await journal.append([entry('g', index, 'x'.repeat(300_000))]);
        assertEqual('the number of entries of 300,000 bytes', (await journal.read('g', 1, 5)).length, 3);
      }),
    ),
    test('reads no records with index 0', async (journal) => {
      await journal.append([metadataRecord('g', 'vote'), entry('g', 1), metadataRecord('g', 'other vote')]);
      assertEqual('the entries read', formatRecords(await journal.read('g', 0, 9)), ['g1:g1']);
    }),
    test('reads across other groups and large records', async (journal, fixture) => {
      for (let index = 1; index <= 20; index++) {
        const big = entry('big', index, `${index}`.repeat(10_000));
        await journal.append(index % 3 === 0 ? [big, entry('small', index / 3)] : [big]);
      }
      const reopened = await fixture.reopen();
      assertEqual(
        'the small entries',
        formatRecords(await reopened.read('small', 1, 99)),
        formatRecords(entries('small', 1, 6)),
      );
      const indexes = (await reopened.read('big', 3, 19)).map(({ index }) => index);
      assertEqual(
        'the large entries',
        indexes,
        Array.from({ length: 17 }, (_, i) => i + 3),
      );
      assertEqual('the number of records', (await replayAll(reopened)).length, 26);
    }),
  ];
}

function edgeCases(test: JournalTest): ConformanceCase[] {
  return [
    described(
      'Reads work while an append is in flight.',
      test('reads on while appends are under way', async (journal) => {
        await journal.append(entries('g', 1, 3));
        const appended = journal.append(entries('g', 4, 200));
        assertEqual(
          'the entries read during the append',
          formatRecords(await journal.read('g', 1, 3)),
          formatRecords(entries('g', 1, 3)),
        );
        await appended;
        assertEqual(
          'the entries read after the append',
          formatRecords(await journal.read('g', 199, 201)),
          formatRecords(entries('g', 199, 200)),
        );
      }),
    ),
    described(
      'Records that `read` has returned do not change when their entries are overwritten.',
      test('leaves what it read as it was when entries are replaced', async (journal) => {
        await journal.append(entries('g', 1, 3));
        const read = await journal.read('g', 1, 3);
        await journal.append([entry('g', 1, 'new')]);
        await journal.checkpoint('g', chunksOf('state'), { keepFrom: Infinity, carry: [] });
        assertEqual('the entries read before the replacement', formatRecords(read), formatRecords(entries('g', 1, 3)));
      }),
    ),
    described(
      'Invalid ranges, offsets and sizes are rejected.',
      test('refuses to read what is no range', async (journal) => {
        await journal.append([entry('g', 1)]);
        const invalidReads = [
          () => journal.read('g', -1, 1),
          () => journal.read('g', NaN, 1),
          () => journal.read('g', 1, NaN),
        ];
        for (const call of invalidReads) await rejects('an invalid range', 'invalid-option', call);
        await rejects('maxBytes below 0', 'invalid-option', () => journal.read('g', 1, 1, { maxBytes: -1 }));
        await rejects('an offset below 0', 'invalid-option', () => journal.readCheckpoint('g', -1, 1));
        await rejects('a chunk length of 0', 'invalid-option', () => journal.readCheckpoint('g', 0, 0));
      }),
    ),
    test('stops when its signal aborts', async (journal) => {
      await journal.append(entries('g', 1, 2));
      const reason = new Error('enough');
      const signal = AbortSignal.abort(reason);
      await rejects('read', reason, () => journal.read('g', 1, 2, { signal }));
      await journal.checkpoint('g', chunksOf('state'), { keepFrom: 1, carry: [] });
      const controller = new AbortController();
      await rejects('replay', reason, async () => {
        for await (const _ of journal.replay({ signal: controller.signal })) controller.abort(reason);
      });
    }),
  ];
}

function replayCases(test: JournalTest): ConformanceCase[] {
  return [
    described(
      'The journal stays usable after the caller breaks out of a replay.',
      test('is not hindered by a replay that is left early', async (journal, fixture) => {
        await journal.append(entries('g', 1, 2));
        for await (const _ of journal.replay()) break;
        await journal.append([entry('g', 3)]);
        assertEqual('the number of records', (await replayAll(await fixture.reopen())).length, 3);
      }),
    ),
    test('replays what was there when the replay began', (journal) => replaysSnapshot(journal, {})),
    test('replays one group as it was when the replay began', (journal) => replaysSnapshot(journal, { group: 'g' })),
    test('replays several times at once', async (journal) => {
      await journal.append([...entries('g', 1, 50), metadataRecord('h', 'vote')]);
      const all = await Promise.all([replayAll(journal), replayAll(journal), replayAll(journal)]);
      for (const items of all)
        assertEqual('the replayed records', items, [...formatRecords(entries('g', 1, 50)), 'h0:vote']);
    }),
    described(
      "A replay continues even if the caller does not consume a checkpoint's chunks.",
      test('replays on when the chunks of a checkpoint are not taken', async (journal, fixture) => {
        await journal.append([entry('g', 1), entry('h', 1)]);
        await journal.checkpoint('g', chunksOf('x'.repeat(300_000)), {
          keepFrom: 1,
          carry: [metadataRecord('g', 'carried')],
        });
        const items: string[] = [];
        for await (const item of (await fixture.reopen()).replay()) {
          items.push(item.type === 'checkpoint' ? `${item.group}=?` : (formatRecords([item.record])[0] ?? ''));
        }
        assertEqual('the replayed records', items, ['g=?', 'g0:carried', 'g1:g1', 'h1:h1']);
      }),
    ),
    described(
      'Replaying one group yields the same items for that group as a full replay.',
      test('replays one group as it does among all', replaysOneGroup),
    ),
    described(
      "A group is replayed in this order: its checkpoint, the checkpoint's `carry` records, its other records.",
      test(
        'replays the checkpoint of each group, then what it carried, before the records of the group',
        replaysGroups,
      ),
    ),
  ];
}

async function replaysGroups(journal: Journal, fixture: JournalFixture): Promise<void> {
  await journal.append([entry('a', 1), entry('b', 1), metadataRecord('a', 'vote'), metadataRecord('c', 'only')]);
  await journal.checkpoint('b', chunksOf('state of b'), {
    keepFrom: 1,
    carry: [metadataRecord('b', 'one'), metadataRecord('b', 'two')],
  });
  await journal.checkpoint('a', chunksOf('state of a'), { keepFrom: 2, carry: [] });
  await journal.append([entry('b', 2), entry('a', 2)]);
  const expected = {
    a: ['a=state of a', 'a2:a2'],
    b: ['b=state of b', 'b0:one', 'b0:two', 'b1:b1', 'b2:b2'],
    c: ['c0:only'],
  };
  for (const items of [await replayAll(journal), await replayAll(await fixture.reopen())]) {
    for (const [group, wanted] of Object.entries(expected)) {
      const groupItems = items.filter((item) => item.startsWith(group));
      assertEqual(`the replayed records of ${group}`, groupItems, wanted);
    }
  }
}

async function replaysSnapshot(journal: Journal, options: ReplayOptions): Promise<void> {
  await journal.append([...entries('g', 1, 3), metadataRecord('g', 'vote')]);
  await journal.checkpoint('g', chunksOf('old'), { keepFrom: 2, carry: [metadataRecord('g', 'carried')] });
  const replay = journal.replay(options)[Symbol.asyncIterator]();
  const first = await replay.next();
  await journal.append([entry('g', 2, 'new'), metadataRecord('g', 'later')]);
  await journal.checkpoint('g', chunksOf('new'), { keepFrom: Infinity, carry: [] });
  const items = [await formatItem(first.value as ReplayItem), ...(await drain(replay))];
  assertEqual('the replayed records', items, ['g=old', 'g0:carried', 'g2:g2', 'g3:g3']);
}

/**
 * Checks that `replay({ group })` yields all items of that group, in order. Items of other groups are tolerated,
 * because a journal may ignore the option.
 */
async function replaysOneGroup(journal: Journal, fixture: JournalFixture): Promise<void> {
  await journal.append([
    ...entries('a', 1, 4),
    metadataRecord('a', 'vote'),
    entry('b', 1),
    metadataRecord('c', 'only'),
  ]);
  await journal.append([
    metadataRecord('a', 'second vote'),
    entry('b', 2),
    metadataRecord('b', 'old vote'),
    entry('a', 3, 'new'),
  ]);
  await journal.checkpoint('b', chunksOf('state of b'), { keepFrom: 2, carry: [metadataRecord('b', 'carried')] });
  await journal.append([metadataRecord('b', 'vote'), entry('a', 4), entry('b', 3)]);
  const expected = {
    a: ['a1:a1', 'a2:a2', 'a0:vote', 'a0:second vote', 'a3:new', 'a4:a4'],
    b: ['b=state of b', 'b0:carried', 'b2:b2', 'b0:vote', 'b3:b3'],
    c: ['c0:only'],
    d: [],
  };
  const check = async (open: Journal): Promise<void> => {
    for (const [group, wanted] of Object.entries(expected)) {
      const items = await drain(open.replay({ group })[Symbol.asyncIterator]());
      const groupItems = items.filter((item) => item.startsWith(group));
      assertEqual(`the replayed records of ${group}`, groupItems, wanted);
    }
  };
  await check(journal);
  await check(await fixture.reopen());
}

async function drain(replay: AsyncIterator<ReplayItem>): Promise<string[]> {
  const items: string[] = [];
  for (let next = await replay.next(); next.done !== true; next = await replay.next()) {
    items.push(await formatItem(next.value));
  }
  return items;
}
