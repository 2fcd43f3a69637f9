/**
 * Conformance cases for versioned streams, which number the records of each key. An append can state the key's
 * `expected` version, for optimistic concurrency control. `fixture.other` is a second engine on the same storage.
 */
import type { StoredRecord, StreamInfo } from '../../../../services/stream/engine.ts';
import { assert, rejects, assertEqual, described, type ConformanceCase } from '../case.ts';
import { dataOfSize, idsOf, numberedIds, createRecords, type StreamFixture, type StreamTest } from './fixture.ts';

type VersionTest = (
  name: string,
  run: (fixture: StreamFixture, stream: StreamInfo) => Promise<void>,
) => ConformanceCase;

const withVersionedStream =
  (test: StreamTest): VersionTest =>
  (name, run) =>
    test(name, async (fixture) => run(fixture, await fixture.open({ versioned: true })), 'versions');

/** Reads all pages of a key's records above version `after`. Asserts that a page is empty only if no records remain. */
async function readKey(fixture: StreamFixture, stream: StreamInfo, key: string, after = 0): Promise<StoredRecord[]> {
  const all: StoredRecord[] = [];
  for (let afterVersion = after; ; afterVersion = all.at(-1)!.version!) {
    const { records, version } = await fixture.other.readKey(stream, { partition: 0, key, afterVersion });
    assert(
      records.length <= 1000 && records.length > 0 === afterVersion < version,
      `a page below version ${version}`,
      records.length,
    );
    if (after + all.push(...records) >= version) return all;
  }
}

export function versionCases(baseTest: StreamTest): ConformanceCase[] {
  const test = withVersionedStream(baseTest);
  return [
    test('the records of each key are counted from 1', async (fixture, stream) => {
      const keys = ['k', 'K', 'k', 'k ', 'k', 'k.*'];
      const { version } = await fixture.append(
        stream,
        keys.slice(0, 5).map((key, i) => ({ id: `r${i}`, key })),
      );
      await fixture.append(stream, [{ id: 'r5', key: keys[5]! }]);
      const records = await fixture.readAll(stream);
      assertEqual('the versions', [version, ...records.map((record) => record.version)], [3, 1, 1, 2, 1, 3, 1]);
      assertEqual(
        'the records of a key',
        await readKey(fixture, stream, 'k'),
        records.filter(({ key }) => key === 'k'),
      );
      assertEqual('the records after version 2', idsOf(await readKey(fixture, stream, 'k', 2)), ['r4']);
      const emptyPage = await fixture.other.readKey(stream, { partition: 0, key: 'new', afterVersion: 0 });
      assertEqual('a new key', [emptyPage.records.length, emptyPage.version], [0, 0]);
    }),
    described(
      'An append whose expected version differs from that of its key writes nothing.',
      test('an append with another version than the key has writes nothing', async (fixture, stream) => {
        await fixture.assertRefused('conflict', stream, ['early'], { expected: 1 });
        assertEqual('the version', (await fixture.append(stream, ['a', 'b'], { expected: 0 })).version, 2);
        for (const expected of [0, 1, 3]) await fixture.assertRefused('conflict', stream, ['c', 'd'], { expected });
        assertEqual('the version', (await fixture.append(stream, ['c', 'd'], { expected: 2 })).version, 4);
        await fixture.assertIds(stream, ['a', 'b', 'c', 'd']);
        assertEqual('the records after a version within an append', idsOf(await readKey(fixture, stream, 'k', 1)), [
          'b',
          'c',
          'd',
        ]);
      }),
    ),
    described(
      'The appends of one call are checked in order, and a conflict affects only its own append.',
      test('an append sees the earlier ones of its call, and a refusal stops no other', async (fixture, stream) => {
        const appends = [0, 0, 1].map((expected, i) => ({ partition: 0, expected, records: createRecords([`r${i}`]) }));
        const results = await fixture.engine.append(stream, appends);
        assertEqual(
          'the results of the appends',
          results.map((result) => ('refused' in result ? result.refused.code : result.version)),
          [1, 'conflict', 2],
        );
        await fixture.assertIds(stream, ['r0', 'r2']);
      }),
    ),
  ];
}

export function repeatedAppendCases(baseTest: StreamTest): ConformanceCase[] {
  const test = withVersionedStream(baseTest);
  return [
    test('a repeated append succeeds with its old version', async (fixture, stream) => {
      await fixture.append(stream, ['a', 'b'], { expected: 0 });
      await fixture.append(stream, ['c'], { expected: 2 });
      const { added, version } = await fixture.append(stream, ['a', 'b'], { expected: 0 }, fixture.other);
      assertEqual('added and version', [added, version], [0, 2]);
      await fixture.assertIds(stream, ['a', 'b', 'c']);
    }),
    test('of appends that race for one version, one wins', async (fixture, stream) => {
      const engineOf = (i: number): typeof fixture.engine => (i % 2 ? fixture.other : fixture.engine);
      for (const expected of [0, 2, 4]) {
        const attempts = numberedIds(6).map((id, i) =>
          fixture.tryAppend(stream, [`${id}a${expected}`, `${id}b${expected}`], { expected }, engineOf(i)),
        );
        const codes = (await Promise.all(attempts)).map((result) =>
          'refused' in result ? result.refused.code : 'won',
        );
        assertEqual('the results of the appends', codes.sort(), [...Array<string>(5).fill('conflict'), 'won']);
      }
      await Promise.all(numberedIds(6).map((id, i) => fixture.append(stream, [id], {}, engineOf(i))));
      assertEqual(
        'the versions',
        (await fixture.readAll(stream)).map(({ version }) => version),
        numberedIds(12).map((_, i) => i + 1),
      );
    }),
  ];
}

export function keyCases(baseTest: StreamTest): ConformanceCase[] {
  const test = withVersionedStream(baseTest);
  return [
    test('a long history of a key comes in pages', async (fixture, stream) => {
      const ids = numberedIds(1100);
      await fixture.append(stream, ids.slice(0, 1000), { expected: 0 });
      await fixture.append(stream, ids.slice(1000), { expected: 1000 });
      assertEqual('the records of the key', idsOf(await readKey(fixture, stream, 'k')), ids);
      await fixture.assertIds(stream, ids);
    }),
    test('an erased key is gone and refused, and other records keep their offsets', async (fixture, stream) => {
      await fixture.append(stream, ['a', { id: 'b', key: 'other' }, 'c']);
      await fixture.append(stream, ['d', 'e'], { expected: 2 });
      const [kept, { start }] = [(await fixture.readAll(stream))[1], await fixture.bounds(stream)];
      await fixture.engine.erase(stream, 0, 'k');
      await fixture.engine.erase(stream, 0, 'k');
      assertEqual('the records', await fixture.readAll(stream, 0, start), [kept]);
      await rejects('a read of the key', 'erased', () => readKey(fixture, stream, 'k', 4));
      for (const expected of [null, 0, 4]) await fixture.assertRefused('erased', stream, ['f'], { expected });
      assertEqual('the version of another key', (await fixture.append(stream, [{ id: 'g', key: 'other' }])).version, 2);
    }),
    baseTest(
      'a versioned stream refuses appends beyond maxBytes, and drops nothing',
      async (fixture) => {
        const stream = await fixture.open({ versioned: true, maxBytes: fixture.partitions * 100_000 });
        const accepted: string[] = [];
        for (const id of numberedIds(100)) {
          const answer = await fixture.tryAppend(stream, [{ id, data: dataOfSize(30_000) }]);
          if (!('refused' in answer)) accepted.push(id);
          else if (answer.refused.code === 'stream-full') break;
        }
        assert(
          accepted.length >= 3 && accepted.length < 100,
          'stream-full after 100,000 bytes or more',
          accepted.length,
        );
        while (await fixture.engine.sweep(stream));
        await fixture.assertIds(stream, accepted);
        await fixture.append(await fixture.open({ maxBytes: null }), [{ id: 'more', data: dataOfSize(30_000) }]);
      },
      'versions',
    ),
  ];
}
