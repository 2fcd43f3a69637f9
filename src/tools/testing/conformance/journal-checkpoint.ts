import type { CheckpointOptions, Journal } from '../../../core/journal.ts';
import { assert, rejects, assertEqual, described, type ConformanceCase } from './case.ts';
import {
  entries,
  entry,
  failingChunks,
  gatedChunks,
  metadataRecord,
  replayAll,
  formatRecords,
  chunksOf,
  decodeText,
  type JournalFixture,
  type JournalTest,
} from './journal-fixture.ts';

/**
 * Cases for writing and reading checkpoints (snapshots of a group's state). A checkpoint replaces the group's log
 * entries below index `keepFrom`. It also replaces all records with index 0, such as votes, by those in its option
 * `carry`.
 *
 * In expected values, `g2:new` is entry 2 of group `g` with the data `new`, and `g=state` is that group's checkpoint.
 */
export function checkpointCases(test: JournalTest): ConformanceCase[] {
  return [
    ...compactionCases(test),
    ...appendAfterCheckpointCases(test),
    ...inProgressCases(test),
    ...chunkCases(test),
    ...failureCases(test),
  ];
}

const KEEP_ALL: CheckpointOptions = { keepFrom: 1, carry: [] };

function compactionCases(test: JournalTest): ConformanceCase[] {
  return [
    described(
      'A checkpoint and its `carry` records replace the entries below `keepFrom`.',
      test(
        'puts a checkpoint and what it carries in the place of what is below keepFrom',
        replacesEntriesBelowKeepFrom,
      ),
    ),
    test('keeps all entries with keepFrom 1, but no records with index 0', async (journal, fixture) => {
      await journal.append([metadataRecord('g', 'vote'), ...entries('g', 1, 3), metadataRecord('g', 'later vote')]);
      await journal.checkpoint('g', chunksOf('state'), KEEP_ALL);
      const expected = ['g=state', 'g1:g1', 'g2:g2', 'g3:g3'];
      assertEqual('the replayed records', await replayAll(await fixture.reopen()), expected);
    }),
    described(
      'A new checkpoint replaces the previous one and its `carry` records.',
      test('puts a newer checkpoint in the place of the older one and of what that carried', async (journal, fixture) => {
        await journal.append(entries('g', 1, 4));
        await journal.checkpoint('g', chunksOf('first'), {
          keepFrom: 2,
          carry: [metadataRecord('g', 'one'), metadataRecord('g', 'two')],
        });
        await journal.checkpoint('g', chunksOf('second'), { keepFrom: 4, carry: [metadataRecord('g', 'three')] });
        const reopened = await fixture.reopen();
        assertEqual('the replayed records', await replayAll(reopened), ['g=second', 'g0:three', 'g4:g4']);
        assertEqual('the entries read', formatRecords(await reopened.read('g', 1, 9)), ['g4:g4']);
      }),
    ),
    test('leaves other groups alone', async (journal, fixture) => {
      await journal.append([entry('g', 1), entry('h', 1), metadataRecord('h', 'vote')]);
      await journal.checkpoint('h', chunksOf('state of h'), { keepFrom: 1, carry: [metadataRecord('h', 'carried')] });
      await journal.checkpoint('g', chunksOf('state of g'), { keepFrom: Infinity, carry: [] });
      const items = await replayAll(await fixture.reopen());
      assertEqual('the replayed records', items.sort(), ['g=state of g', 'h0:carried', 'h1:h1', 'h=state of h']);
    }),
  ];
}

function appendAfterCheckpointCases(test: JournalTest): ConformanceCase[] {
  return [
    test('takes a checkpoint of a group that has no records', async (journal, fixture) => {
      await journal.checkpoint('g', chunksOf('state'), { keepFrom: 8, carry: [] });
      const reopened = await fixture.reopen();
      assertEqual('the replayed records', await replayAll(reopened), ['g=state']);
      await rejects('an entry beyond keepFrom', 'invalid-option', () => reopened.append([entry('g', 9)]));
      await reopened.append([entry('g', 8)]);
      assertEqual('the entries read', formatRecords(await reopened.read('g', 1, 9)), ['g8:g8']);
    }),
    described(
      'After a checkpoint with `keepFrom: Infinity`, the next entry may have any index.',
      test('takes any next entry after keepFrom Infinity', async (journal, fixture) => {
        await journal.append(entries('g', 1, 2));
        await journal.checkpoint('g', chunksOf('state'), { keepFrom: Infinity, carry: [] });
        assertEqual('the entries read', await journal.read('g', 1, 9), []);
        const reopened = await fixture.reopen();
        await reopened.append([entry('g', 500)]);
        await rejects('a gap', 'invalid-option', () => reopened.append([entry('g', 502)]));
        assertEqual('the replayed records', await replayAll(await fixture.reopen()), ['g=state', 'g500:g500']);
      }),
    ),
    test('takes an entry with the index keepFrom when that is above the last one', async (journal, fixture) => {
      await journal.append(entries('g', 1, 2));
      await journal.checkpoint('g', chunksOf('state'), { keepFrom: 10, carry: [] });
      const reopened = await fixture.reopen();
      await rejects('a gap', 'invalid-option', () => reopened.append([entry('g', 11)]));
      await reopened.append([entry('g', 10)]);
      assertEqual('the replayed records', await replayAll(await fixture.reopen()), ['g=state', 'g10:g10']);
    }),
    described(
      'The next valid index is remembered even after a checkpoint has compacted all entries.',
      test('still knows the last entry when a checkpoint has dropped it', async (journal, fixture) => {
        await journal.append(entries('g', 1, 2));
        await journal.checkpoint('g', chunksOf('state'), { keepFrom: 3, carry: [] });
        const reopened = await fixture.reopen();
        await rejects('a gap', 'invalid-option', () => reopened.append([entry('g', 4)]));
        await reopened.append([entry('g', 3)]);
        await reopened.append([entry('g', 2, 'below')]);
        assertEqual('the replayed records', await replayAll(await fixture.reopen()), ['g=state', 'g2:below']);
      }),
    ),
    test('truncates among the entries that a checkpoint kept', async (journal, fixture) => {
      await journal.append(entries('g', 1, 6));
      await journal.checkpoint('g', chunksOf('state'), { keepFrom: 3, carry: [] });
      await journal.append([entry('g', 4, 'new')]);
      const reopened = await fixture.reopen();
      assertEqual('the entries read', formatRecords(await reopened.read('g', 1, 9)), ['g3:g3', 'g4:new']);
      assertEqual('the replayed records', await replayAll(reopened), ['g=state', 'g3:g3', 'g4:new']);
    }),
  ];
}

async function replacesEntriesBelowKeepFrom(journal: Journal, fixture: JournalFixture): Promise<void> {
  await journal.append([...entries('g', 1, 3), metadataRecord('g', 'vote'), entry('other', 1)]);
  await journal.checkpoint('g', chunksOf('one ', 'state'), { keepFrom: 3, carry: [metadataRecord('g', 'carried')] });
  await journal.append([metadataRecord('g', 'new vote'), entry('g', 4)]);
  const expected = ['g=one state', 'g0:carried', 'g3:g3', 'other1:other1', 'g0:new vote', 'g4:g4'];
  assertEqual('the replayed records', await replayAll(journal), expected);
  assertEqual('the entries read', formatRecords(await journal.read('g', 1, 9)), ['g3:g3', 'g4:g4']);
  const reopened = await fixture.reopen();
  assertEqual('the records replayed after reopening', await replayAll(reopened), expected);
  assertEqual('the entries read after reopening', formatRecords(await reopened.read('g', 1, 9)), ['g3:g3', 'g4:g4']);
}

function inProgressCases(test: JournalTest): ConformanceCase[] {
  return [
    test('shows the old state until a checkpoint has ended', async (journal) => {
      await journal.append([entry('g', 1), metadataRecord('g', 'vote')]);
      await journal.checkpoint('g', chunksOf('old'), { keepFrom: 1, carry: [metadataRecord('g', 'carried')] });
      const gate = gatedChunks('new');
      const done = journal.checkpoint('g', gate.chunks, { keepFrom: Infinity, carry: [] });
      assertEqual('the records replayed during the checkpoint', await replayAll(journal), [
        'g=old',
        'g0:carried',
        'g1:g1',
      ]);
      assertEqual(
        'the checkpoint read while a new one is written',
        decodeText((await journal.readCheckpoint('g', 0, 9))?.data),
        'old',
      );
      gate.open();
      await done;
      assertEqual('the replayed records', await replayAll(journal), ['g=new']);
    }),
    test('keeps what is appended while a checkpoint is written', async (journal, fixture) => {
      await journal.append([...entries('g', 1, 2), metadataRecord('g', 'vote')]);
      const gate = gatedChunks('state');
      const done = journal.checkpoint('g', gate.chunks, { keepFrom: Infinity, carry: [] });
      await journal.append([entry('g', 3), metadataRecord('g', 'vote meanwhile')]);
      assertEqual('the number of records during the checkpoint', (await replayAll(journal)).length, 5);
      gate.open();
      await done;
      const expected = ['g=state', 'g3:g3', 'g0:vote meanwhile'];
      assertEqual('the replayed records', await replayAll(journal), expected);
      await rejects('a gap', 'invalid-option', () => journal.append([entry('g', 5)]));
      assertEqual('the records replayed after reopening', await replayAll(await fixture.reopen()), expected);
    }),
    described(
      'Entries that are overwritten during a checkpoint survive it, even if they are below `keepFrom`.',
      test('keeps a truncation below keepFrom that comes while a checkpoint is written', async (journal, fixture) => {
        await journal.append(entries('g', 1, 5));
        const gate = gatedChunks('state');
        const done = journal.checkpoint('g', gate.chunks, { keepFrom: 4, carry: [] });
        await journal.append([entry('g', 6)]);
        await journal.append([entry('g', 2, 'new')]);
        gate.open();
        await done;
        await journal.append([entry('g', 3, 'new')]);
        assertEqual('the replayed records', await replayAll(await fixture.reopen()), ['g=state', 'g2:new', 'g3:new']);
      }),
    ),
    described(
      'A second concurrent checkpoint of the same group is rejected. Other groups are not blocked.',
      test('has one checkpoint of a group at a time, whatever other groups do', async (journal) => {
        const gate = gatedChunks('state');
        const done = journal.checkpoint('g', gate.chunks, KEEP_ALL);
        const second = (): Promise<void> => journal.checkpoint('g', chunksOf('x'), KEEP_ALL);
        await rejects('a second concurrent checkpoint', 'checkpoint-under-way', second);
        await journal.checkpoint('other', chunksOf('x'), KEEP_ALL);
        gate.open();
        await done;
        await journal.checkpoint('g', chunksOf('y'), KEEP_ALL);
        assertEqual('the checkpoint', decodeText((await journal.readCheckpoint('g', 0, 9))?.data), 'y');
      }),
    ),
  ];
}

function chunkCases(test: JournalTest): ConformanceCase[] {
  return [
    described(
      'A checkpoint can be read in chunks, and a newer checkpoint has a higher `sequence`.',
      test('reads a checkpoint in pieces with a growing sequence', async (journal, fixture) => {
        const state = Array.from({ length: 50_000 }, (_, i) => `${i},`).join('');
        await journal.checkpoint('g', chunksOf('old'), KEEP_ALL);
        const old = await journal.readCheckpoint('g', 0, 100);
        const chunks = chunksOf(state.slice(0, 7), state.slice(7, 200_000), state.slice(200_000));
        await journal.checkpoint('g', chunks, KEEP_ALL);
        const reopened = await fixture.reopen();
        let read = '';
        for (let offset = 0; offset < state.length; offset = read.length) {
          const chunk = await reopened.readCheckpoint('g', offset, 77_777);
          assert(chunk !== null && chunk.data.length > 0, `a chunk at offset ${offset}`, chunk);
          assertEqual('the chunk offset and checkpoint size', [chunk.offset, chunk.size], [offset, state.length]);
          assert(chunk.sequence > old!.sequence, `a sequence above ${old!.sequence}`, chunk.sequence);
          read += decodeText(chunk.data);
        }
        assert(read === state, 'the chunks read to add up to the state', read);
        assert((await replayAll(reopened))[0] === `g=${state}`, 'the replayed chunks to add up to the state');
      }),
    ),
    described(
      'Reading past the end of a checkpoint returns an empty chunk.',
      test('gives an empty piece behind the end of a checkpoint', async (journal) => {
        await journal.checkpoint('g', chunksOf('state'), KEEP_ALL);
        for (const offset of [5, 99]) {
          const chunk = await journal.readCheckpoint('g', offset, 9);
          assertEqual('the checkpoint size and chunk length', [chunk?.size, chunk?.data.length], [5, 0]);
        }
        const last = await journal.readCheckpoint('g', 3, 9);
        assertEqual('the last chunk', [last?.offset, decodeText(last?.data)], [3, 'te']);
      }),
    ),
    described(
      "A checkpoint's `sequence` keeps increasing after the journal is reopened.",
      test('gives sequences that grow across openings', async (journal, fixture) => {
        let last = -1;
        for (let current = journal, round = 0; round < 3; round++, current = await fixture.reopen()) {
          await current.checkpoint('g', chunksOf(`state ${round}`), KEEP_ALL);
          const chunk = await current.readCheckpoint('g', 0, 99);
          assert(chunk !== null && chunk.sequence > last, `a sequence above ${last}`, chunk);
          last = chunk.sequence;
        }
      }),
    ),
    test('takes an empty checkpoint', async (journal, fixture) => {
      await journal.checkpoint('g', chunksOf(), KEEP_ALL);
      const reopened = await fixture.reopen();
      const chunk = await reopened.readCheckpoint('g', 5, 5);
      assertEqual('the chunk', [chunk?.size, chunk?.offset, chunk?.data.length], [0, 0, 0]);
      assertEqual('the replayed records', await replayAll(reopened), ['g=']);
    }),
    test('takes a checkpoint in many small chunks, empty ones among them', async (journal, fixture) => {
      const chunks = Array.from({ length: 500 }, (_, i) => (i % 3 === 0 ? '' : `${i};`));
      await journal.checkpoint('g', chunksOf(...chunks), KEEP_ALL);
      assertEqual('the replayed records', await replayAll(await fixture.reopen()), [`g=${chunks.join('')}`]);
    }),
  ];
}

function failureCases(test: JournalTest): ConformanceCase[] {
  return [
    test('changes nothing when the chunks of a checkpoint throw', async (journal, fixture) => {
      const error = new Error('no state');
      await journal.append([entry('g', 1), metadataRecord('g', 'vote')]);
      await journal.checkpoint('g', chunksOf('first'), { keepFrom: 1, carry: [metadataRecord('g', 'vote')] });
      for (const chunks of [failingChunks(error), failingChunks(error, 'x'.repeat(100_000))]) {
        const checkpoint = (): Promise<void> => journal.checkpoint('g', chunks, { keepFrom: Infinity, carry: [] });
        await rejects('the checkpoint', error, checkpoint);
      }
      await journal.append([entry('g', 2)]);
      const expected = ['g=first', 'g0:vote', 'g1:g1', 'g2:g2'];
      assertEqual('the replayed records', await replayAll(journal), expected);
      const reopened = await fixture.reopen();
      assertEqual('the records replayed after reopening', await replayAll(reopened), expected);
      await reopened.checkpoint('g', chunksOf('second'), { keepFrom: 2, carry: [] });
      assertEqual('the records replayed after the next checkpoint', await replayAll(reopened), ['g=second', 'g2:g2']);
    }),
    test('has no checkpoint when the first one fails', async (journal, fixture) => {
      const error = new Error('no state');
      const checkpoint = (): Promise<void> => journal.checkpoint('g', failingChunks(error, 'x'), KEEP_ALL);
      await rejects('the checkpoint', error, checkpoint);
      assertEqual('the checkpoint', await (await fixture.reopen()).readCheckpoint('g', 0, 1), null);
    }),
    test('refuses wrong options of a checkpoint', async (journal) => {
      const invalidOptions: CheckpointOptions[] = [
        { keepFrom: 0, carry: [] },
        { keepFrom: 1.5, carry: [] },
        { keepFrom: NaN, carry: [] },
        { keepFrom: 1, carry: [entry('g', 1)] },
        { keepFrom: 1, carry: [metadataRecord('other', 'vote')] },
      ];
      for (const options of invalidOptions) {
        await rejects('invalid options', 'invalid-option', () => journal.checkpoint('g', chunksOf('x'), options));
      }
      await rejects('an empty group name', 'invalid-option', () => journal.checkpoint('', chunksOf('x'), KEEP_ALL));
      assertEqual('the checkpoint', await journal.readCheckpoint('g', 0, 1), null);
    }),
  ];
}
