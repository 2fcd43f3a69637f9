import { MAX_PAGE_BYTES, recordBytes, type StreamInfo } from '../../../../services/stream/engine.js';
import { holds, rejects, same, skipUnless, type ConformanceCase } from '../case.js';
import { dataOf, idsOf, numbered, recordsOf, type StreamBench, type StreamTest } from './bench.js';

const ODD = [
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
  const run = async (bench: StreamBench): Promise<void> => {
    const stream = await bench.open();
    const texts = ['{ "id": 1234567890123456789 }', '\ufeff not JSON\r\n', 'null'];
    const all = [...texts, 'base64:', 'base64:AP8=', 'base64:bnVsbA=='];
    await bench.append(
      stream,
      all.map((data, at) => ({ id: `r${at}`, data })),
    );
    const read = (await bench.all(stream)).map(({ data }) => data);
    same('the data', read, all);
  };
  return [test('data that is not JSON comes back as it was', run, 'bytes')];
}

export function recordCases(test: StreamTest): ConformanceCase[] {
  return [
    test('a new stream is empty', async (bench) => {
      const stream = await bench.open();
      same('its layout', [stream.name, stream.partitions, stream.versioned], [bench.name, bench.partitions, false]);
      holds(/^[\w-]{1,64}$/.test(stream.id), 'an id of up to 64 letters, digits and _-', stream.id);
      const { start, end } = await bench.bounds(stream);
      same('its end', end, start);
      await bench.has(stream, []);
    }),
    test('records are read in the order of their appends, each in its partition', async (bench) => {
      const stream = await bench.open();
      const append = (partition: number, ...ids: string[]): Parameters<typeof bench.engine.append>[1][number] => ({
        ...{ partition, expected: null },
        records: recordsOf(ids),
      });
      const answers = await bench.engine.append(stream, [append(0, 'a', 'b'), append(1, 'c'), append(0, 'd')]);
      same(
        'how many were added',
        answers.map((answer) => 'added' in answer && answer.added),
        [2, 1, 1],
      );
      const { next, version } = await bench.append(stream, ['e']);
      await bench.has(stream, ['a', 'b', 'd', 'e']);
      await bench.has(stream, ['c'], 1);
      const last = (await bench.all(stream)).at(-1)!;
      holds(
        next !== null && next > last.offset && next <= (await bench.bounds(stream)).end,
        'next above the record',
        next,
      );
      same('the versions of a plain stream', [version, last.version], [null, null]);
    }),
    test('odd texts come back as they were', async (bench) => {
      const stream = await bench.open();
      const records = recordsOf([
        ...ODD.map((id) => ({
          id,
          key: id,
          data: JSON.stringify({ [id]: 1e21 }),
          headers: { 'a.B-c_1': id, A: ' ', a: '' },
        })),
        { id: 'no key', key: null, data: 'null' },
      ]);
      await bench.append(stream, records);
      const read = (await bench.all(stream)).map(({ id, key, data, headers }) => ({
        key,
        data,
        headers: { ...headers },
        id,
      }));
      same('the records', read, records);
    }),
    test('a read begins at each record, and is empty beyond the end', async (bench) => {
      const stream = await bench.open();
      await bench.append(stream, ['a', 'b', 'c']);
      const records = await bench.all(stream);
      for (const [at, { offset }] of records.entries()) {
        same('a read from a record', idsOf(await bench.all(stream, 0, offset)), idsOf(records.slice(at)));
        same('a read after a record', idsOf(await bench.all(stream, 0, offset + 1)), idsOf(records.slice(at + 1)));
      }
      const { end } = await bench.bounds(stream);
      const page = await bench.other.read(stream, 0, end + 10_000);
      same('a page beyond the end', [page.records.length, page.next, page.end], [0, end + 10_000, end]);
    }),
  ];
}

export function sizeCases(test: StreamTest): ConformanceCase[] {
  return [
    test('a page has at most 1,000 records', async (bench) => {
      const stream = await bench.open();
      const ids = numbered(1100);
      await bench.append(stream, ids.slice(0, 1000));
      await bench.append(stream, ids.slice(1000));
      const pages = await bench.pages(stream);
      holds(
        pages.every(({ length }) => length <= 1000),
        'pages of at most 1,000 records',
      );
      same('the records', idsOf(pages.flat()), ids);
    }),
    test('it holds records of 528 KiB, and a page ends soon after 1 MiB', async (bench) => {
      const stream = await bench.open();
      const large = { data: dataOf(512 * 1024), headers: { long: 'h'.repeat(15_000) } };
      const appends = numbered(5).map((id) => ({
        partition: 0,
        expected: null,
        records: recordsOf([{ id, ...large }]),
      }));
      await bench.engine.append(stream, appends);
      const pages = await bench.pages(stream);
      same('the records', idsOf(pages.flat()), numbered(5));
      holds(
        pages.flat().every(({ data, headers }) => data === large.data && headers['long'] === large.headers.long),
        'whole records',
      );
      const before = pages.map((page) => page.slice(0, -1).reduce((sum, record) => sum + recordBytes(record), 0));
      holds(Math.max(...before) <= MAX_PAGE_BYTES, 'a page to end with the record that passes 1 MiB', before);
    }),
    test('a time leads to the first record of that time', async (bench) => {
      const stream = await bench.open();
      for (const id of ['a', 'b', 'c']) await bench.pause(15).then(() => bench.append(stream, [id]));
      const [a, b, c] = (await bench.all(stream)).map(({ time }) => time) as [number, number, number];
      holds(Number.isSafeInteger(a) && a > 1e12 && a < b && b < c, 'times in milliseconds that grow', [a, b, c]);
      const since = async (time: number): Promise<string> =>
        idsOf(await bench.all(stream, 0, await bench.other.offsetAt(stream, 0, time))).join('');
      same(
        'the records since',
        [await since(1), await since(b), await since(b + 1), await since(c + 1)],
        ['abc', 'bc', 'c', ''],
      );
    }),
    test(
      'a known id is dropped, also within one call',
      async (bench) => {
        const stream = await bench.open();
        const first = await bench.append(stream, ['a', 'b', 'a']);
        const again = await bench.append(stream, ['b'], {}, bench.other);
        const mixed = await bench.append(stream, ['a', 'c']);
        same('how many were added', [first.added, again.added, mixed.added], [2, 0, 1]);
        await bench.has(stream, ['a', 'b', 'c']);
        holds(again.next! > (await bench.all(stream))[1]!.offset, 'next above a record that was there', again.next);
        await bench.append(stream, ['a'], { partition: 1 });
        await bench.has(stream, ['a'], 1);
      },
      'deduplicates',
    ),
  ];
}

export function optionalCases(test: StreamTest): ConformanceCase[] {
  return [
    test('find, if the engine has it, returns a stream and creates none', async (bench) => {
      skipUnless(bench.other.find !== undefined, 'find');
      const { name, id } = await bench.open();
      same('the id', (await bench.other.find(name))?.id, id);
      holds((await bench.other.find(`${name}-none`)) === undefined, 'no stream with another name');
    }),
    test('trimmedTime, if the engine has it, is the time of the last trimmed record', async (bench) => {
      skipUnless(bench.other.trimmedTime !== undefined, 'trimmedTime');
      const stream = await bench.open();
      for (const id of ['a', 'b', 'c']) await bench.pause(15).then(() => bench.append(stream, [id]));
      for (const { offset, time } of (await bench.all(stream)).slice(1)) {
        await bench.engine.trim(stream, 0, offset + 1);
        same('the time', await bench.other.trimmedTime(stream, 0), time);
      }
    }),
  ];
}

export function raceCases(test: StreamTest): ConformanceCase[] {
  return [
    test('a reader that follows two writers skips and repeats nothing', async (bench) => {
      const stream = await bench.open();
      const write = async (key: string, at: number): Promise<void> => {
        for (const id of numbered(15, key))
          await bench.append(stream, [{ id, key }], {}, at % 2 ? bench.other : bench.engine);
      };
      const writers = Promise.all(['a', 'b', 'c', 'd'].map(write));
      writers.catch(() => null); // awaited below
      const seen: string[] = [];
      let from = (await bench.bounds(stream)).start;
      await bench.until('all records to be read', async () => {
        const page = await bench.other.read(stream, 0, from);
        from = page.next;
        return seen.push(...idsOf(page.records)) >= 60;
      });
      await writers;
      await bench.has(stream, seen);
      for (const key of 'abcd')
        same(
          `the records of ${key}`,
          seen.filter((id) => id.startsWith(key)),
          numbered(15, key),
        );
    }),
    test('two that create a stream at once get the same one', async (bench) => {
      const [one, two] = await Promise.all([bench.open(), bench.open({}, bench.other)]);
      same('the second stream', two, one);
    }),
    test(
      'an append wakes the readers of another engine',
      async (bench) => {
        const stream = await bench.open();
        const wakes: (number | null)[] = [];
        const unwatch = bench.other.watch(stream, (partition) => wakes.push(partition));
        try {
          await bench.until('a first wake', () => wakes.length > 0);
          await bench.pause(100);
          wakes.length = 0;
          await bench.append(stream, ['a'], { partition: 1 });
          await bench.until('a wake', () => wakes.includes(1) || wakes.includes(null));
        } finally {
          unwatch();
        }
      },
      'wakes',
    ),
    test('a closed engine refuses calls', async (bench) => {
      const stream = await bench.open();
      await bench.engine.close();
      await bench.engine.close();
      await rejects('an append', 'closed', () => bench.offer(stream, ['a']));
    }),
  ];
}

/** Sweeps until retention has removed the first record. */
async function untilSwept(bench: StreamBench, stream: StreamInfo, start: number): Promise<void> {
  await bench.until('retention to remove records', async () => {
    await bench.engine.sweep(stream);
    return (await bench.bounds(stream)).start > start;
  });
  while (await bench.engine.sweep(stream));
}

export function retentionCases(given: StreamTest): ConformanceCase[] {
  const test: StreamTest = (name, run) => given(name, run, 'administers');
  return [
    test('a read behind the trim is an error', async (bench) => {
      const stream = await bench.open();
      await bench.append(stream, ['a', 'b', 'c']);
      await bench.append(stream, ['d'], { partition: 1 });
      const [, b, c] = await bench.all(stream);
      await bench.engine.trim(stream, 0, c!.offset);
      await bench.engine.trim(stream, 0, b!.offset);
      await rejects('a read of a trimmed record', 'trimmed', () => bench.other.read(stream, 0, b!.offset));
      same('the records from the trim', idsOf(await bench.all(stream, 0, c!.offset)), ['c']);
      await bench.has(stream, ['c']);
      await bench.has(stream, ['d'], 1);
    }),
    test('offsets go on after all records were trimmed', async (bench) => {
      const stream = await bench.open();
      await bench.append(stream, ['a', 'b']);
      const { start, end } = await bench.bounds(stream);
      await bench.engine.trim(stream, 0, end + 1e6);
      await bench.has(stream, []);
      await rejects('a read from the old start', 'trimmed', () => bench.other.read(stream, 0, start));
      await bench.append(stream, ['c']);
      same('the records from the old end', idsOf(await bench.all(stream, 0, end)), ['c']);
    }),
    test('maxBytes drops the oldest records, and keeps as much as it says', async (bench) => {
      const stream = await bench.open({ maxBytes: bench.partitions * 100_000 });
      const { start } = await bench.bounds(stream);
      const ids = numbered(240);
      for (let at = 0; at < ids.length; at += 20)
        await bench.append(
          stream,
          ids.slice(at, at + 20).map((id) => ({ id, data: dataOf(10_000) })),
        );
      await untilSwept(bench, stream, start);
      const kept = idsOf(await bench.all(stream));
      holds(kept.length >= 9, 'at least 100,000 bytes, less one record, to be kept', kept.length);
      same('the records that are kept', kept, ids.slice(-kept.length));
    }),
    test('maxAgeMs drops old records, also of a stream that gets no more', async (bench) => {
      const stream = await bench.open({ maxAgeMs: 200 });
      const { start } = await bench.bounds(stream);
      await bench.append(stream, ['a']);
      await untilSwept(bench, stream, start);
      await rejects('a read of the old record', 'trimmed', () => bench.other.read(stream, 0, start));
    }),
    test('a sweep keeps what is within the limits', async (bench) => {
      const stream = await bench.open({ maxAgeMs: 3_600_000, maxBytes: 1e9 });
      await bench.append(stream, ['a', 'b']);
      while (await bench.engine.sweep(stream));
      await bench.has(stream, ['a', 'b']);
    }),
  ];
}

export function streamCases(given: StreamTest): ConformanceCase[] {
  const test: StreamTest = (name, run) => given(name, run, 'administers');
  return [
    test('opening again keeps the layout and the limits that are left out', async (bench) => {
      const stream = await bench.open({ maxBytes: 5e9, maxAgeMs: 86_400_000 });
      same('the limits', [stream.maxBytes, stream.maxAgeMs], [5e9, 86_400_000]);
      same('the stream for another layout', await bench.open({ partitions: 1, versioned: true }, bench.other), stream);
      same('the stream with new limits', await bench.open({ maxBytes: null }), { ...stream, maxBytes: null });
      const listed = (await bench.other.list()).find(({ name }) => name === bench.name);
      same('the stream in the list', listed, { ...stream, maxBytes: null });
    }),
    test('streams with like names are apart', async (bench) => {
      const names = ['.a', '.A', '_a', '.a.0', '.'.padEnd(128 - bench.name.length, 'n')].map((end) => bench.name + end);
      const streams = [];
      for (const name of names) streams.push(await bench.open({ name, partitions: 1 }));
      for (const [at, stream] of streams.entries()) await bench.append(stream, ['same', `own${at}`]);
      for (const [at, stream] of streams.entries()) await bench.has(stream, ['same', `own${at}`]);
      const listed = (await bench.other.list()).map(({ name }) => name).filter((name) => name.startsWith(bench.name));
      same('the list', listed, names.sort());
    }),
    test('a stream that is made again is another one', async (bench) => {
      const old = await bench.open();
      await bench.append(old, ['a', 'b']);
      await bench.other.delete(old);
      await rejects('an append to a deleted stream', 'stream-deleted', () => bench.offer(old, ['c']));
      const stream = await bench.open();
      holds(stream.id !== old.id, 'another id', stream.id);
      await bench.other.delete(old);
      await bench.append(stream, ['b']);
      await rejects('an append to the old stream', 'stream-deleted', () => bench.offer(old, ['c']));
      await rejects('a read of the old stream', 'stream-deleted', () => bench.other.read(old, 0, 0));
      await rejects('the bounds of the old stream', 'stream-deleted', () => bench.other.bounds(old));
      await bench.has(stream, ['b']);
    }),
  ];
}
