import type { Journal } from '../../../core/journal.ts';
import { findDifference, show } from '../compare.ts';
import { ConformanceError, assert, rejects, assertEqual, described, type ConformanceCase } from './case.ts';
import {
  entries,
  entry,
  gatedChunks,
  metadataRecord,
  replayAll,
  formatRecords,
  chunksOf,
  type JournalFixture,
  type JournalSupports,
  type JournalTest,
} from './journal-fixture.ts';

/**
 * Conformance cases for closing a journal, reopening it, opening it twice, and power loss.
 *
 * In expected values, `g2:new` is entry 2 of group `g`, and `g=state` is that group's checkpoint. Index 0 marks a
 * metadata record such as a vote, and `carry` lists the metadata that a checkpoint keeps.
 */
export function lifetimeCases(test: JournalTest, supports: JournalSupports): ConformanceCase[] {
  return [
    ...closeCases(test, supports),
    ...(supports.persistent ? reopenCases(test) : []),
    ...(supports.exclusive ? [test('rejects a second opening while it is open', rejectsSecondOpen)] : []),
    ...(supports.crashes ? crashCases(test) : []),
  ];
}

function closeCases(test: JournalTest, supports: JournalSupports): ConformanceCase[] {
  return [
    test('waits for the appends under way when it closes', async (journal, fixture) => {
      const appended = [1, 2, 3].map((index) => journal.append([entry('g', index)]));
      await journal.close();
      await Promise.all(appended);
      if (supports.persistent)
        assertEqual(
          'the records after reopening',
          await replayAll(await fixture.open()),
          formatRecords(entries('g', 1, 3)),
        );
    }),
    test('closes more than once, and refuses everything afterwards', async (journal) => {
      await journal.append([entry('g', 1)]);
      const replay = journal.replay();
      await Promise.all([journal.close(), journal.close()]);
      await journal[Symbol.asyncDispose]();
      await rejects('append', 'closed', () => journal.append([entry('g', 2)]));
      await rejects('read', 'closed', () => journal.read('g', 1, 1));
      await rejects('readCheckpoint', 'closed', () => journal.readCheckpoint('g', 0, 1));
      await rejects('checkpoint', 'closed', () => journal.checkpoint('g', chunksOf('x'), { keepFrom: 1, carry: [] }));
      await rejects('replay', 'closed', () => replayAll(journal));
      await rejects('a replay created before close', 'closed', () => replay[Symbol.asyncIterator]().next());
    }),
    described(
      'A checkpoint that `close` interrupts has no effect.',
      test('changes nothing by a checkpoint that is cut off by closing', async (journal, fixture) => {
        await journal.append([entry('g', 1)]);
        const gate = gatedChunks('state');
        const checkpoint = journal.checkpoint('g', gate.chunks, { keepFrom: Infinity, carry: [] });
        const refused = rejects('the checkpoint', 'closed', () => checkpoint);
        await Promise.all([refused, journal.close().then(() => gate.open())]);
        if (supports.persistent)
          assertEqual('the records after reopening', await replayAll(await fixture.open()), ['g1:g1']);
      }),
    ),
  ];
}

function reopenCases(test: JournalTest): ConformanceCase[] {
  return [
    described(
      'All records survive when the journal is closed and reopened repeatedly.',
      test('finds everything again after each of many openings', async (_journal, fixture) => {
        const expected: string[] = [];
        for (let index = 1; index <= 10; index++) {
          const journal = await fixture.reopen();
          await journal.append([entry('g', index), metadataRecord('g', `vote ${index}`)]);
          expected.push(`g${index}:g${index}`, `g0:vote ${index}`);
          assertEqual('the replayed records', await replayAll(await fixture.reopen()), expected);
        }
      }),
    ),
    described(
      'Gaps in the indexes are still rejected after the journal is reopened.',
      test('knows after an opening which entry may come next', async (journal, fixture) => {
        await journal.append([...entries('g', 1, 3), ...entries('h', 1, 1)]);
        const reopened = await fixture.reopen();
        await rejects('a gap', 'invalid-option', () => reopened.append([entry('g', 5)]));
        await rejects('a gap in another group', 'invalid-option', () => reopened.append([entry('h', 3)]));
        await reopened.append([entry('g', 4), entry('h', 2)]);
        assertEqual('the entries read', formatRecords(await reopened.read('g', 3, 9)), ['g3:g3', 'g4:g4']);
      }),
    ),
    described(
      'A checkpoint also replaces the records written before the journal was reopened.',
      test('replaces by a checkpoint what was stored before an opening', async (journal, fixture) => {
        await journal.append([...entries('g', 1, 3), metadataRecord('g', 'vote')]);
        await journal.checkpoint('g', chunksOf('old'), { keepFrom: 2, carry: [metadataRecord('g', 'carried')] });
        const reopened = await fixture.reopen();
        await reopened.checkpoint('g', chunksOf('new'), { keepFrom: 3, carry: [] });
        assertEqual('the replayed records', await replayAll(await fixture.reopen()), ['g=new', 'g3:g3']);
      }),
    ),
    described(
      'No record of a rejected append appears after the journal is reopened.',
      test('finds nothing of what it refused', async (journal, fixture) => {
        await journal.append([entry('g', 1)]);
        await rejects('a gap', 'invalid-option', () => journal.append([metadataRecord('g', 'vote'), entry('g', 7)]));
        assertEqual('the replayed records', await replayAll(await fixture.reopen()), ['g1:g1']);
      }),
    ),
  ];
}

async function rejectsSecondOpen(journal: Journal, fixture: JournalFixture): Promise<void> {
  await journal.append([entry('g', 1)]);
  const second = await Promise.resolve()
    .then(() => fixture.storage.open())
    .catch(() => null);
  await second?.close();
  assert(second === null, 'a second open() to reject while the journal is open');
  await journal.append([entry('g', 2)]);
  const reopened = await fixture.reopen();
  assertEqual('the replayed records', await replayAll(reopened), ['g1:g1', 'g2:g2']);
}

function crashCases(test: JournalTest): ConformanceCase[] {
  return [
    described(
      'Every acknowledged append survives a power cut.',
      test('keeps all that it acknowledged when the power goes', async (journal, fixture) => {
        await journal.append([...entries('g', 1, 5), metadataRecord('g', 'vote')]);
        await journal.append([entry('g', 4, 'new')]);
        await journal.checkpoint('g', chunksOf('state'), { keepFrom: 3, carry: [metadataRecord('g', 'carried')] });
        await journal.append([entry('h', 1)]);
        const expected = ['g=state', 'g0:carried', 'g3:g3', 'g4:new', 'h1:h1'];
        assertEqual('what has survived', await replayAll(await fixture.crash()), expected);
      }),
    ),
    described(
      'After a power cut, the surviving entries are a prefix of the appended ones, and include all acknowledged ones.',
      test('keeps a prefix of what was under way when the power went', async (journal, fixture) => {
        let current = journal;
        for (let round = 0, next = 1; round < 8; round++, next += 20) {
          const calls = Array.from({ length: 10 }, (_, i) =>
            current.append(entries('g', next + 2 * i, next + 2 * i + 1)),
          );
          const settled = Promise.allSettled(calls);
          await calls[round % 3];
          current = await fixture.crash();
          await settled;
          const survived = await current.read('g', 1, Infinity);
          assertEqual('what has survived', formatRecords(survived), formatRecords(entries('g', 1, survived.length)));
          assert(
            survived.length >= next + 1 + 2 * (round % 3),
            'all that was acknowledged to survive',
            survived.length,
          );
          const rest = entries('g', survived.length + 1, next + 19);
          if (rest.length > 0) await current.append(rest);
        }
      }),
    ),
    described(
      'A checkpoint is atomic under a power cut.',
      test('has the old state or the new one, whole, when the power goes during a checkpoint', async (journal, fixture) => {
        let current = journal;
        await current.append(entries('g', 1, 30));
        let oldState = await replayAll(current);
        for (let round = 1; round <= 8; round++) {
          const state = `state ${round} `.repeat(3000);
          const options = { keepFrom: 3 * round, carry: [metadataRecord('g', `carried ${round}`)] };
          const done = Promise.allSettled([current.checkpoint('g', chunksOf(state, state), options)]);
          // Wait for more microtasks in each round, so that the crash hits a different stage of the checkpoint.
          for (let turn = 0; turn < round * 7; turn++) await Promise.resolve();
          current = await fixture.crash();
          await done;
          const survived = await replayAll(current);
          const newState = [`g=${state}${state}`, `g0:carried ${round}`, ...formatRecords(entries('g', 3 * round, 30))];
          const matches = [oldState, newState].some((wanted) => findDifference(wanted, survived) === null);
          if (!matches) throw new ConformanceError(`expected the old state or the new one, saw ${show(survived)}`);
          oldState = survived;
        }
      }),
    ),
  ];
}
