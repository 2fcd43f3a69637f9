import type { JournalRecord } from '../../../core/journal.ts';
import { encoder } from '../../../core/utf8.ts';
import { assert, rejects, assertEqual, described, type ConformanceCase } from './case.ts';
import {
  entries,
  entry,
  metadataRecord,
  replayAll,
  formatRecords,
  chunksOf,
  decodeText,
  type JournalTest,
} from './journal-fixture.ts';

/**
 * Conformance cases for appending, overwriting and rejecting journal records. Expected records are written as group,
 * index and data: `g2:new` is entry 2 of group `g`. Index 0 marks a metadata record such as a vote, and `carry` lists
 * the metadata that a checkpoint keeps.
 */
export function appendCases(test: JournalTest): ConformanceCase[] {
  return [...storageCases(test), ...contentCases(test), ...truncationCases(test), ...rejectionCases(test)];
}

function storageCases(test: JournalTest): ConformanceCase[] {
  return [
    test('is empty at first', async (journal) => {
      assertEqual('the replayed records', await replayAll(journal), []);
      assertEqual('the entries read', await journal.read('g', 1, 10), []);
      assertEqual('the checkpoint', await journal.readCheckpoint('g', 0, 10), null);
    }),
    test('replays records of several groups in the order of their appends', async (journal, fixture) => {
      await journal.append([entry('a', 1), metadataRecord('b', 'vote'), entry('b', 1)]);
      await journal.append([]);
      await journal.append([entry('a', 2)]);
      const expected = ['a1:a1', 'b0:vote', 'b1:b1', 'a2:a2'];
      assertEqual('the replayed records', await replayAll(journal), expected);
      assertEqual('the records replayed after reopening', await replayAll(await fixture.reopen()), expected);
    }),
    test('carries out concurrent appends in the order of the calls', async (journal, fixture) => {
      const settled: number[] = [];
      const indexes = Array.from({ length: 200 }, (_, i) => i + 1);
      const append = (index: number): Promise<unknown> =>
        journal.append([entry('g', index)]).then(() => settled.push(index));
      await Promise.all(indexes.map(append));
      assertEqual('the order in which appends resolved', settled, indexes);
      const read = await (await fixture.reopen()).read('g', 1, 200);
      assertEqual('the entries read', formatRecords(read), formatRecords(entries('g', 1, 200)));
    }),
    test('resolves an append later, never within the call', async (journal) => {
      let resolved = false;
      const appended = journal.append([entry('g', 1)]).then(() => (resolved = true));
      assert(!resolved, 'the promise of an append to be pending when the call returns');
      await appended;
    }),
    described(
      'Records can be read as soon as their append has resolved.',
      test('has what was appended once the append has resolved', async (journal) => {
        for (let index = 1; index <= 5; index++) {
          await journal.append([entry('g', index)]);
          assertEqual('the entry read right after the append', formatRecords(await journal.read('g', index, index)), [
            `g${index}:g${index}`,
          ]);
        }
      }),
    ),
  ];
}

function contentCases(test: JournalTest): ConformanceCase[] {
  return [
    test('keeps all bytes as they are', async (journal, fixture) => {
      const data = Uint8Array.from({ length: 1024 }, (_, i) => (i * 7) & 0xff);
      await journal.append([
        { group: 'g', index: 1, data },
        { group: 'g', index: 2, data: new Uint8Array(0) },
      ]);
      const read = await (await fixture.reopen()).read('g', 1, 2);
      assertEqual('the data', [read[0]?.data, read[1]?.data.length], [data, 0]);
    }),
    described(
      'For a `subarray`, only the viewed bytes are stored, not the whole underlying buffer.',
      test('takes views of larger memory for what they show', async (journal, fixture) => {
        const buffer = encoder.encode('before-inside-behind');
        await journal.append([{ group: 'g', index: 1, data: buffer.subarray(7, 13) }]);
        assertEqual('the entries read', formatRecords(await (await fixture.reopen()).read('g', 1, 1)), ['g1:inside']);
      }),
    ),
    test('takes records of a megabyte, and thousands in one call', async (journal, fixture) => {
      const large = 'x'.repeat(1024 * 1024);
      await journal.append([entry('large', 1, large), ...entries('many', 1, 3000), entry('large', 2)]);
      const reopened = await fixture.reopen();
      const [first, second] = await reopened.read('large', 1, 2, { maxBytes: Infinity });
      assertEqual('the sizes of the entries read', [first?.data.length, second?.data.length], [large.length, 6]);
      assertEqual('the number of records', (await replayAll(reopened)).length, 3002);
    }),
    test('takes any group name of 64 printable characters', async (journal, fixture) => {
      const group = `A/b .%_${'~'.repeat(57)}`;
      await journal.append([entry(group, 1, 'one')]);
      await journal.checkpoint(group, chunksOf('state'), { keepFrom: 1, carry: [] });
      await journal.checkpoint(group.toLowerCase(), chunksOf('other'), { keepFrom: 1, carry: [] });
      const reopened = await fixture.reopen();
      assertEqual(
        'the entries read',
        (await reopened.read(group, 1, 1)).map(({ data }) => decodeText(data)),
        ['one'],
      );
      assertEqual('the checkpoint', decodeText((await reopened.readCheckpoint(group, 0, 99))?.data), 'state');
    }),
    test('changes nothing about the records that it is given', async (journal) => {
      const record = Object.freeze(entry('g', 1));
      const frozen = Object.freeze([record, Object.freeze(metadataRecord('g', 'vote'))]);
      await journal.append(frozen);
      assertEqual('the data of a record', decodeText(record.data), 'g1');
      await journal.append(frozen);
      assertEqual('the replayed records', await replayAll(journal), ['g0:vote', 'g1:g1', 'g0:vote']);
    }),
  ];
}

function truncationCases(test: JournalTest): ConformanceCase[] {
  return [
    described(
      'Overwriting an entry discards all later entries.',
      test('replaces an entry and discards all behind it', async (journal, fixture) => {
        await journal.append(entries('g', 1, 4));
        await journal.append([entry('g', 2, 'new')]);
        assertEqual('the replayed records', await replayAll(journal), ['g1:g1', 'g2:new']);
        await journal.append([entry('g', 3, 'newer')]);
        const reopened = await fixture.reopen();
        const expected = ['g1:g1', 'g2:new', 'g3:newer'];
        assertEqual('the records replayed after reopening', await replayAll(reopened), expected);
        assertEqual('the entries read after reopening', formatRecords(await reopened.read('g', 1, 9)), expected);
      }),
    ),
    test('replaces entries within one call', async (journal, fixture) => {
      await journal.append([...entries('g', 1, 3), entry('g', 2, 'new'), entry('g', 3, 'new'), entry('g', 3, 'newer')]);
      assertEqual('the replayed records', await replayAll(await fixture.reopen()), ['g1:g1', 'g2:new', 'g3:newer']);
    }),
    test('replaces the first entry and so the whole log', async (journal, fixture) => {
      await journal.append(entries('g', 1, 3));
      await journal.append([entry('g', 1, 'new')]);
      const reopened = await fixture.reopen();
      assertEqual('the entries read', formatRecords(await reopened.read('g', 1, 9)), ['g1:new']);
      await rejects('an append after the discarded entries', 'invalid-option', () => reopened.append([entry('g', 3)]));
    }),
    test('replaces entries of one group only, and no records with index 0', async (journal, fixture) => {
      await journal.append([...entries('g', 1, 2), metadataRecord('g', 'vote'), ...entries('h', 1, 2)]);
      await journal.append([entry('g', 1, 'new')]);
      const expected = ['g0:vote', 'h1:h1', 'h2:h2', 'g1:new'];
      assertEqual('the replayed records', await replayAll(await fixture.reopen()), expected);
    }),
    test('truncates in the order of concurrent calls', async (journal, fixture) => {
      const calls = [entries('g', 1, 5), [entry('g', 3, 'new')], entries('g', 4, 6), [entry('g', 5, 'new')]];
      await Promise.all(calls.map((records) => journal.append(records)));
      const expected = ['g1:g1', 'g2:g2', 'g3:new', 'g4:g4', 'g5:new'];
      assertEqual('the entries read', formatRecords(await (await fixture.reopen()).read('g', 1, 9)), expected);
    }),
  ];
}

function rejectionCases(test: JournalTest): ConformanceCase[] {
  return [
    described(
      'An append that would leave a gap in the indexes is rejected as a whole.',
      test('refuses a gap, and then takes nothing of the call', async (journal, fixture) => {
        await rejects('a first entry with index 2', 'invalid-option', () => journal.append([entry('g', 2)]));
        await journal.append([entry('g', 1)]);
        const gap = [entry('h', 1), entry('g', 2), entry('g', 4)];
        await rejects('a gap within a call', 'invalid-option', () => journal.append(gap));
        await journal.append([entry('g', 2)]);
        assertEqual('the replayed records', await replayAll(await fixture.reopen()), ['g1:g1', 'g2:g2']);
      }),
    ),
    described(
      'A gap is detected even while the previous append is still in flight.',
      test('refuses a gap behind an append that is under way', async (journal, fixture) => {
        const first = journal.append([entry('g', 1)]);
        const gap = rejects('a gap', 'invalid-option', () => journal.append([entry('g', 3)]));
        const second = journal.append([entry('g', 2)]);
        await Promise.all([first, gap, second]);
        assertEqual('the replayed records', await replayAll(await fixture.reopen()), ['g1:g1', 'g2:g2']);
      }),
    ),
    described(
      'An invalid record is rejected, and the journal stays usable.',
      test('refuses what is no record, and goes on', async (journal) => {
        const data = new Uint8Array(1);
        const invalidRecords: JournalRecord[] = [
          { group: '', index: 0, data },
          { group: 'g'.repeat(65), index: 0, data },
          { group: 'ä', index: 0, data },
          { group: 'g', index: -1, data },
          { group: 'g', index: 1.5, data },
          { group: 'g', index: 0, data: 'text' as unknown as Uint8Array },
        ];
        for (const record of invalidRecords) {
          await rejects('an invalid record', 'invalid-option', () => journal.append([entry('h', 1), record]));
        }
        assertEqual('the replayed records', await replayAll(journal), []);
        await journal.append([entry('g', 1)]);
      }),
    ),
  ];
}
