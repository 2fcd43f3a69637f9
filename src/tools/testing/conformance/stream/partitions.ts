import { same, type ConformanceCase } from '../case.js';
import { idsOf, type StreamTest } from './bench.js';

/** Cases that read partitions other than the first. */
export function partitionCases(test: StreamTest): ConformanceCase[] {
  return [
    test('a time leads to a record of its own partition', async (bench) => {
      const stream = await bench.open();
      await bench.append(stream, ['a', 'b', 'c']);
      await bench.append(stream, ['early'], { partition: 1 });
      await bench.pause(15);
      await bench.append(stream, ['late'], { partition: 1 });
      const { time } = (await bench.all(stream, 1))[1]!;
      const from = await bench.other.offsetAt(stream, 1, time);
      same('the records since', idsOf(await bench.all(stream, 1, from)), ['late']);
    }),
    test(
      'keys are counted, read and erased in each partition',
      async (bench) => {
        const stream = await bench.open({ versioned: true });
        await bench.append(stream, [{ id: 'first', key: 'j' }]);
        await bench.append(stream, ['a', 'b'], { partition: 1, expected: 0 });
        await bench.append(stream, [{ id: 'longer', key: 'kk' }], { partition: 1, expected: 0 });
        await bench.refuse('conflict', stream, ['c'], { partition: 1, expected: 0 });
        const { records, version } = await bench.other.readKey(stream, { partition: 1, key: 'k', afterVersion: 1 });
        same('the rest of the key, and its version', [idsOf(records), version], [['b'], 2]);
        await bench.engine.erase(stream, 1, 'k');
        await bench.refuse('erased', stream, ['c'], { partition: 1 });
        await bench.has(stream, ['longer'], 1);
        await bench.has(stream, ['first']);
      },
      'versions',
    ),
  ];
}

/** Cases that remove records from partitions other than the first. */
export function removalCases(given: StreamTest): ConformanceCase[] {
  const test: StreamTest = (name, run) => given(name, run, 'administers');
  const partitions = [0, 1, 2];
  return [
    test('a trim and a deletion leave other partitions and streams as they are', async (bench) => {
      const stream = await bench.open({ partitions: 3 });
      const other = await bench.open({ partitions: 3, name: `${bench.name}0` });
      for (const partition of partitions)
        for (const one of [stream, other]) await bench.append(one, ['a', 'b', 'c'], { partition });
      await bench.engine.trim(stream, 1, (await bench.all(stream, 1))[2]!.offset);
      for (const partition of partitions) await bench.has(stream, partition === 1 ? ['c'] : ['a', 'b', 'c'], partition);
      await bench.engine.delete(stream);
      for (const partition of partitions) await bench.has(other, ['a', 'b', 'c'], partition);
    }),
    test('maxAgeMs drops the old records of each partition', async (bench) => {
      const stream = await bench.open({ partitions: 3, maxAgeMs: 200 });
      const before = await bench.other.bounds(stream);
      for (const partition of partitions) await bench.append(stream, ['a'], { partition });
      await bench.until('retention to reach all partitions', async () => {
        await bench.engine.sweep(stream);
        return (await bench.other.bounds(stream)).every(({ start }, at) => start > before[at]!.start);
      });
    }),
  ];
}
