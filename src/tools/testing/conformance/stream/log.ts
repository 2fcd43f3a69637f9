/**
 * Conformance cases for appending, reading, trimming and deleting streams. `fixture.other` is a second engine on the
 * same storage. A string after a case's body names the capability that it requires: `administers` means that the engine
 * manages retention and deletion, and `wakes` that it notifies other engines of appends.
 */
import { MAX_PAGE_BYTES, recordBytes, type StreamInfo } from '../../../../services/stream/engine.ts';
import { assert, rejects, assertEqual, skipUnless, described, type ConformanceCase } from '../case.ts';
import { dataOfSize, idsOf, numberedIds, createRecords, type StreamFixture, type StreamTest } from './fixture.ts';

/** Strings that an engine might confuse or mangle through collation, escaping or truncation. */
const ODD_STRINGS = [
  'a',
  'A',
  'a ',
  'é',
  'e\u0301',
  '😀',
  '\'"\\%_$1',
  '*.>',
  '{x} :/',
  'a\r\nb',
  '__proto__',
  'ü'.repeat(127),
];

export function byteCases(test: StreamTest): ConformanceCase[] {
  const run = async (fixture: StreamFixture): Promise<void> => {
    const stream = await fixture.open();
    const strings = ['{ "id": 1234567890123456789 }', '\ufeff not JSON\r\n', 'null'];
    const all = [...strings, 'base64:', 'base64:AP8=', 'base64:bnVsbA=='];
    await fixture.append(
      stream,
      all.map((data, i) => ({ id: `r${i}`, data })),
    );
    const read = (await fixture.readAll(stream)).map(({ data }) => data);
    assertEqual('the data', read, all);
  };
  return [test('data that is not JSON comes back as it was', run, 'bytes')];
}

export function recordCases(test: StreamTest): ConformanceCase[] {
  return [
    test('a new stream is empty', async (fixture) => {
      const stream = await fixture.open();
      const layout = [stream.name, stream.partitions, stream.versioned];
      assertEqual('the layout', layout, [fixture.name, fixture.partitions, false]);
      assert(/^[\w-]{1,64}$/.test(stream.id), 'an id of up to 64 letters, digits and _-', stream.id);
      const { start, end } = await fixture.bounds(stream);
      assertEqual('the end offset', end, start);
      await fixture.assertIds(stream, []);
    }),
    test('records are read in the order of their appends, each in its partition', async (fixture) => {
      const stream = await fixture.open();
      const append = (partition: number, ...ids: string[]): Parameters<typeof fixture.engine.append>[1][number] => ({
        ...{ partition, expected: null },
        records: createRecords(ids),
      });
      const results = await fixture.engine.append(stream, [append(0, 'a', 'b'), append(1, 'c'), append(0, 'd')]);
      assertEqual(
        'the numbers of added records',
        results.map((answer) => 'added' in answer && answer.added),
        [2, 1, 1],
      );
      const { next, version } = await fixture.append(stream, ['e']);
      await fixture.assertIds(stream, ['a', 'b', 'd', 'e']);
      await fixture.assertIds(stream, ['c'], 1);
      const last = (await fixture.readAll(stream)).at(-1)!;
      assert(
        next !== null && next > last.offset && next <= (await fixture.bounds(stream)).end,
        'next to be above the offset of the last record',
        next,
      );
      assertEqual('the versions of a plain stream', [version, last.version], [null, null]);
    }),
  ];
}

export function readCases(test: StreamTest): ConformanceCase[] {
  return [
    described(
      'Unusual strings in ids, keys, data and headers are stored unchanged.',
      test('odd texts come back as they were', async (fixture) => {
        const stream = await fixture.open();
        const records = createRecords([
          ...ODD_STRINGS.map((id) => ({
            id,
            key: id,
            data: JSON.stringify({ [id]: 1e21 }),
            headers: { 'a.B-c_1': id, A: ' ', a: '' },
          })),
          { id: 'no key', key: null, data: 'null' },
        ]);
        await fixture.append(stream, records);
        const read = (await fixture.readAll(stream)).map(({ id, key, data, headers }) => ({
          key,
          data,
          headers: { ...headers },
          id,
        }));
        assertEqual('the records', read, records);
      }),
    ),
    described(
      'A read can start at any offset, and returns no records beyond the end.',
      test('a read begins at each record, and is empty beyond the end', async (fixture) => {
        const stream = await fixture.open();
        await fixture.append(stream, ['a', 'b', 'c']);
        const records = await fixture.readAll(stream);
        for (const [i, { offset }] of records.entries()) {
          assertEqual('a read from a record', idsOf(await fixture.readAll(stream, 0, offset)), idsOf(records.slice(i)));
          const rest = await fixture.readAll(stream, 0, offset + 1);
          assertEqual('a read after a record', idsOf(rest), idsOf(records.slice(i + 1)));
        }
        const { end } = await fixture.bounds(stream);
        const page = await fixture.other.read(stream, 0, end + 10_000);
        assertEqual('a page beyond the end', [page.records.length, page.next, page.end], [0, end + 10_000, end]);
      }),
    ),
  ];
}

export function sizeCases(test: StreamTest): ConformanceCase[] {
  return [
    test('a page has at most 1,000 records', async (fixture) => {
      const stream = await fixture.open();
      const ids = numberedIds(1100);
      await fixture.append(stream, ids.slice(0, 1000));
      await fixture.append(stream, ids.slice(1000));
      const pages = await fixture.pages(stream);
      assert(
        pages.every(({ length }) => length <= 1000),
        'pages of at most 1,000 records',
      );
      assertEqual('the records', idsOf(pages.flat()), ids);
    }),
    test('it holds records of 528 KiB, and a page ends soon after 1 MiB', async (fixture) => {
      const stream = await fixture.open();
      const large = { data: dataOfSize(512 * 1024), headers: { long: 'h'.repeat(15_000) } };
      const appends = numberedIds(5).map((id) => ({
        partition: 0,
        expected: null,
        records: createRecords([{ id, ...large }]),
      }));
      await fixture.engine.append(stream, appends);
      const pages = await fixture.pages(stream);
      assertEqual('the records', idsOf(pages.flat()), numberedIds(5));
      assert(
        pages.flat().every(({ data, headers }) => data === large.data && headers['long'] === large.headers.long),
        'the records to be intact',
      );
      const before = pages.map((page) => page.slice(0, -1).reduce((sum, record) => sum + recordBytes(record), 0));
      assert(Math.max(...before) <= MAX_PAGE_BYTES, 'a page to end with the record that passes 1 MiB', before);
    }),
  ];
}

export function offsetAndIdCases(test: StreamTest): ConformanceCase[] {
  return [
    described(
      '`offsetAt` finds the first record at or after a timestamp.',
      test('a time leads to the first record of that time', async (fixture) => {
        const stream = await fixture.open();
        for (const id of ['a', 'b', 'c']) await fixture.wait(15).then(() => fixture.append(stream, [id]));
        const [a, b, c] = (await fixture.readAll(stream)).map(({ time }) => time) as [number, number, number];
        assert(Number.isSafeInteger(a) && a > 1e12 && a < b && b < c, 'increasing timestamps in milliseconds', [
          a,
          b,
          c,
        ]);
        const idsSince = async (time: number): Promise<string> =>
          idsOf(await fixture.readAll(stream, 0, await fixture.other.offsetAt(stream, 0, time))).join('');
        assertEqual(
          'the records from offsetAt',
          [await idsSince(1), await idsSince(b), await idsSince(b + 1), await idsSince(c + 1)],
          ['abc', 'bc', 'c', ''],
        );
      }),
    ),
    test(
      'a known id is dropped, also within one call',
      async (fixture) => {
        const stream = await fixture.open();
        const first = await fixture.append(stream, ['a', 'b', 'a']);
        const repeated = await fixture.append(stream, ['b'], {}, fixture.other);
        const mixed = await fixture.append(stream, ['a', 'c']);
        assertEqual('the numbers of added records', [first.added, repeated.added, mixed.added], [2, 0, 1]);
        await fixture.assertIds(stream, ['a', 'b', 'c']);
        assert(
          repeated.next! > (await fixture.readAll(stream))[1]!.offset,
          'next to be above the offset of the existing record',
          repeated.next,
        );
        await fixture.append(stream, ['a'], { partition: 1 });
        await fixture.assertIds(stream, ['a'], 1);
      },
      'deduplicates',
    ),
  ];
}

export function optionalCases(test: StreamTest): ConformanceCase[] {
  return [
    test('find, if the engine has it, returns a stream and creates none', async (fixture) => {
      skipUnless(fixture.other.find !== undefined, 'find');
      const { name, id } = await fixture.open();
      assertEqual('the id', (await fixture.other.find(name))?.id, id);
      assert((await fixture.other.find(`${name}-none`)) === undefined, 'no stream with another name');
    }),
    test('trimmedTime, if the engine has it, is the time of the last trimmed record', async (fixture) => {
      skipUnless(fixture.other.trimmedTime !== undefined, 'trimmedTime');
      const stream = await fixture.open();
      for (const id of ['a', 'b', 'c']) await fixture.wait(15).then(() => fixture.append(stream, [id]));
      for (const { offset, time } of (await fixture.readAll(stream)).slice(1)) {
        await fixture.engine.trim(stream, 0, offset + 1);
        assertEqual('the time', await fixture.other.trimmedTime(stream, 0), time);
      }
    }),
  ];
}

export function raceCases(test: StreamTest): ConformanceCase[] {
  return [
    test('a reader that follows two writers skips and repeats nothing', async (fixture) => {
      const stream = await fixture.open();
      const write = async (key: string, i: number): Promise<void> => {
        for (const id of numberedIds(15, key))
          await fixture.append(stream, [{ id, key }], {}, i % 2 ? fixture.other : fixture.engine);
      };
      const writers = Promise.all(['a', 'b', 'c', 'd'].map(write));
      writers.catch(() => null); // awaited below
      const readIds: string[] = [];
      let from = (await fixture.bounds(stream)).start;
      await fixture.until('all records to be read', async () => {
        const page = await fixture.other.read(stream, 0, from);
        from = page.next;
        return readIds.push(...idsOf(page.records)) >= 60;
      });
      await writers;
      await fixture.assertIds(stream, readIds);
      for (const key of 'abcd')
        assertEqual(
          `the records of ${key}`,
          readIds.filter((id) => id.startsWith(key)),
          numberedIds(15, key),
        );
    }),
    test('two that create a stream at once get the same one', async (fixture) => {
      const [one, two] = await Promise.all([fixture.open(), fixture.open({}, fixture.other)]);
      assertEqual('the second stream', two, one);
    }),
    test(
      'an append wakes the readers of another engine',
      async (fixture) => {
        const stream = await fixture.open();
        const notifiedPartitions: (number | null)[] = [];
        const unwatch = fixture.other.watch(stream, (partition) => notifiedPartitions.push(partition));
        try {
          await fixture.until('the initial notification', () => notifiedPartitions.length > 0);
          await fixture.wait(100);
          notifiedPartitions.length = 0;
          await fixture.append(stream, ['a'], { partition: 1 });
          await fixture.until(
            'a notification after the append',
            () => notifiedPartitions.includes(1) || notifiedPartitions.includes(null),
          );
        } finally {
          unwatch();
        }
      },
      'wakes',
    ),
    test('a closed engine refuses calls', async (fixture) => {
      const stream = await fixture.open();
      await fixture.engine.close();
      await fixture.engine.close();
      await rejects('an append', 'closed', () => fixture.tryAppend(stream, ['a']));
    }),
  ];
}

/**
 * Runs retention sweeps until the start offset of partition 0 has moved past `start`, and then until the engine has
 * nothing left to sweep.
 */
async function untilSwept(fixture: StreamFixture, stream: StreamInfo, start: number): Promise<void> {
  await fixture.until('retention to remove records', async () => {
    await fixture.engine.sweep(stream);
    return (await fixture.bounds(stream)).start > start;
  });
  while (await fixture.engine.sweep(stream));
}

export function retentionCases(baseTest: StreamTest): ConformanceCase[] {
  const test: StreamTest = (name, run) => baseTest(name, run, 'administers');
  return [
    described(
      'Reading a trimmed offset fails with `trimmed`.',
      test('a read behind the trim is an error', async (fixture) => {
        const stream = await fixture.open();
        await fixture.append(stream, ['a', 'b', 'c']);
        await fixture.append(stream, ['d'], { partition: 1 });
        const [, b, c] = await fixture.readAll(stream);
        await fixture.engine.trim(stream, 0, c!.offset);
        await fixture.engine.trim(stream, 0, b!.offset);
        await rejects('a read of a trimmed record', 'trimmed', () => fixture.other.read(stream, 0, b!.offset));
        assertEqual('the records after the trim point', idsOf(await fixture.readAll(stream, 0, c!.offset)), ['c']);
        await fixture.assertIds(stream, ['c']);
        await fixture.assertIds(stream, ['d'], 1);
      }),
    ),
    described(
      'Offsets keep increasing after all records were trimmed.',
      test('offsets go on after all records were trimmed', async (fixture) => {
        const stream = await fixture.open();
        await fixture.append(stream, ['a', 'b']);
        const { start, end } = await fixture.bounds(stream);
        await fixture.engine.trim(stream, 0, end + 1e6);
        await fixture.assertIds(stream, []);
        await rejects('a read from the old start', 'trimmed', () => fixture.other.read(stream, 0, start));
        await fixture.append(stream, ['c']);
        assertEqual('the records from the old end', idsOf(await fixture.readAll(stream, 0, end)), ['c']);
      }),
    ),
    test('maxBytes drops the oldest records, and keeps as much as it says', async (fixture) => {
      const stream = await fixture.open({ maxBytes: fixture.partitions * 100_000 });
      const { start } = await fixture.bounds(stream);
      const ids = numberedIds(240);
      for (let i = 0; i < ids.length; i += 20)
        await fixture.append(
          stream,
          ids.slice(i, i + 20).map((id) => ({ id, data: dataOfSize(10_000) })),
        );
      await untilSwept(fixture, stream, start);
      const kept = idsOf(await fixture.readAll(stream));
      assert(kept.length >= 9, 'at least 100,000 bytes, less one record, to be kept', kept.length);
      assertEqual('the records that are kept', kept, ids.slice(-kept.length));
    }),
    test('maxAgeMs drops old records, also of a stream that gets no more', async (fixture) => {
      const stream = await fixture.open({ maxAgeMs: 200 });
      const { start } = await fixture.bounds(stream);
      await fixture.append(stream, ['a']);
      await untilSwept(fixture, stream, start);
      await rejects('a read of the old record', 'trimmed', () => fixture.other.read(stream, 0, start));
    }),
    test('a sweep keeps what is within the limits', async (fixture) => {
      const stream = await fixture.open({ maxAgeMs: 3_600_000, maxBytes: 1e9 });
      await fixture.append(stream, ['a', 'b']);
      while (await fixture.engine.sweep(stream));
      await fixture.assertIds(stream, ['a', 'b']);
    }),
  ];
}

export function streamCases(baseTest: StreamTest): ConformanceCase[] {
  const test: StreamTest = (name, run) => baseTest(name, run, 'administers');
  return [
    described(
      'Reopening a stream never changes its layout, and keeps any retention limit that is not given.',
      test('opening again keeps the layout and the limits that are left out', async (fixture) => {
        const stream = await fixture.open({ maxBytes: 5e9, maxAgeMs: 86_400_000 });
        assertEqual('the limits', [stream.maxBytes, stream.maxAgeMs], [5e9, 86_400_000]);
        assertEqual(
          'the stream reopened with another layout',
          await fixture.open({ partitions: 1, versioned: true }, fixture.other),
          stream,
        );
        assertEqual('the stream with new limits', await fixture.open({ maxBytes: null }), {
          ...stream,
          maxBytes: null,
        });
        const listed = (await fixture.other.list()).find(({ name }) => name === fixture.name);
        assertEqual('the stream in the list', listed, { ...stream, maxBytes: null });
      }),
    ),
    described(
      'Streams with similar names do not share records.',
      test('streams with like names are apart', async (fixture) => {
        const names = ['.a', '.A', '_a', '.a.0', '.'.padEnd(128 - fixture.name.length, 'n')].map(
          (end) => fixture.name + end,
        );
        const streams = [];
        for (const name of names) streams.push(await fixture.open({ name, partitions: 1 }));
        for (const [i, stream] of streams.entries()) await fixture.append(stream, ['same', `own${i}`]);
        for (const [i, stream] of streams.entries()) await fixture.assertIds(stream, ['same', `own${i}`]);
        const listed = (await fixture.other.list())
          .map(({ name }) => name)
          .filter((name) => name.startsWith(fixture.name));
        assertEqual('the list', listed, names.sort());
      }),
    ),
    described(
      'A recreated stream has a new id, and calls on the deleted stream fail.',
      test('a stream that is made again is another one', async (fixture) => {
        const old = await fixture.open();
        await fixture.append(old, ['a', 'b']);
        await fixture.other.delete(old);
        await rejects('an append to a deleted stream', 'stream-deleted', () => fixture.tryAppend(old, ['c']));
        const stream = await fixture.open();
        assert(stream.id !== old.id, 'the recreated stream to have a new id', stream.id);
        await fixture.other.delete(old);
        await fixture.append(stream, ['b']);
        await rejects('an append to the old stream', 'stream-deleted', () => fixture.tryAppend(old, ['c']));
        await rejects('a read of the old stream', 'stream-deleted', () => fixture.other.read(old, 0, 0));
        await rejects('the bounds of the old stream', 'stream-deleted', () => fixture.other.bounds(old));
        await fixture.assertIds(stream, ['b']);
      }),
    ),
  ];
}
