import { assertEqual, described, type ConformanceCase } from '../case.ts';
import { idsOf, type StreamTest } from './fixture.ts';

/**
 * Conformance cases that read a stream's partitions other than the first. `fixture.other` is a second engine on the
 * same storage.
 */
export function partitionCases(test: StreamTest): ConformanceCase[] {
  return [
    described(
      '`offsetAt` searches only the given partition.',
      test('a time leads to a record of its own partition', async (fixture) => {
        const stream = await fixture.open();
        await fixture.append(stream, ['a', 'b', 'c']);
        await fixture.append(stream, ['early'], { partition: 1 });
        await fixture.wait(15);
        await fixture.append(stream, ['late'], { partition: 1 });
        const { time } = (await fixture.readAll(stream, 1))[1]!;
        const from = await fixture.other.offsetAt(stream, 1, time);
        assertEqual('the records from offsetAt', idsOf(await fixture.readAll(stream, 1, from)), ['late']);
      }),
    ),
    test(
      'keys are counted, read and erased in each partition',
      async (fixture) => {
        const stream = await fixture.open({ versioned: true });
        await fixture.append(stream, [{ id: 'first', key: 'j' }]);
        await fixture.append(stream, ['a', 'b'], { partition: 1, expected: 0 });
        await fixture.append(stream, [{ id: 'longer', key: 'kk' }], { partition: 1, expected: 0 });
        await fixture.assertRefused('conflict', stream, ['c'], { partition: 1, expected: 0 });
        const { records, version } = await fixture.other.readKey(stream, { partition: 1, key: 'k', afterVersion: 1 });
        assertEqual('the records after version 1, and the version of the key', [idsOf(records), version], [['b'], 2]);
        await fixture.engine.erase(stream, 1, 'k');
        await fixture.assertRefused('erased', stream, ['c'], { partition: 1 });
        await fixture.assertIds(stream, ['longer'], 1);
        await fixture.assertIds(stream, ['first']);
      },
      'versions',
    ),
  ];
}

/**
 * Cases that remove records from partitions other than the first. They require the capability `administers`: that the
 * engine can trim and delete streams.
 */
export function removalCases(baseTest: StreamTest): ConformanceCase[] {
  const test: StreamTest = (name, run) => baseTest(name, run, 'administers');
  const partitions = [0, 1, 2];
  return [
    test('a trim and a deletion leave other partitions and streams as they are', async (fixture) => {
      const stream = await fixture.open({ partitions: 3 });
      const other = await fixture.open({ partitions: 3, name: `${fixture.name}0` });
      for (const partition of partitions)
        for (const target of [stream, other]) await fixture.append(target, ['a', 'b', 'c'], { partition });
      await fixture.engine.trim(stream, 1, (await fixture.readAll(stream, 1))[2]!.offset);
      for (const partition of partitions)
        await fixture.assertIds(stream, partition === 1 ? ['c'] : ['a', 'b', 'c'], partition);
      await fixture.engine.delete(stream);
      for (const partition of partitions) await fixture.assertIds(other, ['a', 'b', 'c'], partition);
    }),
    test('maxAgeMs drops the old records of each partition', async (fixture) => {
      const stream = await fixture.open({ partitions: 3, maxAgeMs: 200 });
      const before = await fixture.other.bounds(stream);
      for (const partition of partitions) await fixture.append(stream, ['a'], { partition });
      await fixture.until('retention to reach all partitions', async () => {
        await fixture.engine.sweep(stream);
        return (await fixture.other.bounds(stream)).every(({ start }, i) => start > before[i]!.start);
      });
    }),
  ];
}
