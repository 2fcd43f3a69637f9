import type { StoredRecord, StreamInfo } from '../../../../services/stream/engine.js';
import { holds, rejects, same, type ConformanceCase } from '../case.js';
import { dataOf, idsOf, numbered, recordsOf, type StreamBench, type StreamTest } from './bench.js';

type VersionTest = (name: string, run: (bench: StreamBench, stream: StreamInfo) => Promise<void>) => ConformanceCase;

const versioned =
  (test: StreamTest): VersionTest =>
  (name, run) =>
    test(name, async (bench) => run(bench, await bench.open({ versioned: true })), 'versions');

async function ofKey(bench: StreamBench, stream: StreamInfo, key: string, after = 0): Promise<StoredRecord[]> {
  const all: StoredRecord[] = [];
  for (let afterVersion = after; ; afterVersion = all.at(-1)!.version!) {
    const { records, version } = await bench.other.readKey(stream, { partition: 0, key, afterVersion });
    holds(
      records.length <= 1000 && records.length > 0 === afterVersion < version,
      `a page below version ${version}`,
      records.length,
    );
    if (after + all.push(...records) >= version) return all;
  }
}

export function versionCases(given: StreamTest): ConformanceCase[] {
  const test = versioned(given);
  return [
    test('the records of each key are counted from 1', async (bench, stream) => {
      const keys = ['k', 'K', 'k', 'k ', 'k', 'k.*'];
      const { version } = await bench.append(
        stream,
        keys.slice(0, 5).map((key, at) => ({ id: `r${at}`, key })),
      );
      await bench.append(stream, [{ id: 'r5', key: keys[5]! }]);
      const records = await bench.all(stream);
      same('the versions', [version, ...records.map((record) => record.version)], [3, 1, 1, 2, 1, 3, 1]);
      same(
        'the records of a key',
        await ofKey(bench, stream, 'k'),
        records.filter(({ key }) => key === 'k'),
      );
      same('those after a version', idsOf(await ofKey(bench, stream, 'k', 2)), ['r4']);
      const none = await bench.other.readKey(stream, { partition: 0, key: 'new', afterVersion: 0 });
      same('a new key', [none.records.length, none.version], [0, 0]);
    }),
    test('an append with another version than the key has writes nothing', async (bench, stream) => {
      await bench.refuse('conflict', stream, ['early'], { expected: 1 });
      same('the version', (await bench.append(stream, ['a', 'b'], { expected: 0 })).version, 2);
      for (const expected of [0, 1, 3]) await bench.refuse('conflict', stream, ['c', 'd'], { expected });
      same('the version', (await bench.append(stream, ['c', 'd'], { expected: 2 })).version, 4);
      await bench.has(stream, ['a', 'b', 'c', 'd']);
      same('the records after a version within an append', idsOf(await ofKey(bench, stream, 'k', 1)), ['b', 'c', 'd']);
    }),
    test('an append sees the earlier ones of its call, and a refusal stops no other', async (bench, stream) => {
      const appends = [0, 0, 1].map((expected, at) => ({ partition: 0, expected, records: recordsOf([`r${at}`]) }));
      const answers = await bench.engine.append(stream, appends);
      same(
        'the answers',
        answers.map((one) => ('refused' in one ? one.refused.code : one.version)),
        [1, 'conflict', 2],
      );
      await bench.has(stream, ['r0', 'r2']);
    }),
    test('a repeated append succeeds with its old version', async (bench, stream) => {
      await bench.append(stream, ['a', 'b'], { expected: 0 });
      await bench.append(stream, ['c'], { expected: 2 });
      const { added, version } = await bench.append(stream, ['a', 'b'], { expected: 0 }, bench.other);
      same('added and version', [added, version], [0, 2]);
      await bench.has(stream, ['a', 'b', 'c']);
    }),
    test('of appends that race for one version, one wins', async (bench, stream) => {
      const engineOf = (at: number): typeof bench.engine => (at % 2 ? bench.other : bench.engine);
      for (const expected of [0, 2, 4]) {
        const offers = numbered(6).map((id, at) =>
          bench.offer(stream, [`${id}a${expected}`, `${id}b${expected}`], { expected }, engineOf(at)),
        );
        const codes = (await Promise.all(offers)).map((one) => ('refused' in one ? one.refused.code : 'won'));
        same('the answers', codes.sort(), [...Array<string>(5).fill('conflict'), 'won']);
      }
      await Promise.all(numbered(6).map((id, at) => bench.append(stream, [id], {}, engineOf(at))));
      same(
        'the versions',
        (await bench.all(stream)).map(({ version }) => version),
        numbered(12).map((_, at) => at + 1),
      );
    }),
  ];
}

export function keyCases(given: StreamTest): ConformanceCase[] {
  const test = versioned(given);
  return [
    test('a long history of a key comes in pages', async (bench, stream) => {
      const ids = numbered(1100);
      await bench.append(stream, ids.slice(0, 1000), { expected: 0 });
      await bench.append(stream, ids.slice(1000), { expected: 1000 });
      same('the records of the key', idsOf(await ofKey(bench, stream, 'k')), ids);
      await bench.has(stream, ids);
    }),
    test('an erased key is gone and refused, and other records keep their offsets', async (bench, stream) => {
      await bench.append(stream, ['a', { id: 'b', key: 'other' }, 'c']);
      await bench.append(stream, ['d', 'e'], { expected: 2 });
      const [kept, { start }] = [(await bench.all(stream))[1], await bench.bounds(stream)];
      await bench.engine.erase(stream, 0, 'k');
      await bench.engine.erase(stream, 0, 'k');
      same('the records', await bench.all(stream, 0, start), [kept]);
      await rejects('a read of the key', 'erased', () => ofKey(bench, stream, 'k', 4));
      for (const expected of [null, 0, 4]) await bench.refuse('erased', stream, ['f'], { expected });
      same('the version of another key', (await bench.append(stream, [{ id: 'g', key: 'other' }])).version, 2);
    }),
    given(
      'a versioned stream refuses appends beyond maxBytes, and drops nothing',
      async (bench) => {
        const stream = await bench.open({ versioned: true, maxBytes: bench.partitions * 100_000 });
        const taken: string[] = [];
        for (const id of numbered(100)) {
          const answer = await bench.offer(stream, [{ id, data: dataOf(30_000) }]);
          if (!('refused' in answer)) taken.push(id);
          else if (answer.refused.code === 'stream-full') break;
        }
        holds(taken.length >= 3 && taken.length < 100, 'stream-full after 100,000 bytes or more', taken.length);
        while (await bench.engine.sweep(stream));
        await bench.has(stream, taken);
        await bench.append(await bench.open({ maxBytes: null }), [{ id: 'more', data: dataOf(30_000) }]);
      },
      'versions',
    ),
  ];
}
