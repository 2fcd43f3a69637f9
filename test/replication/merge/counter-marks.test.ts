import { expect, it } from 'vitest';
import { messagePackCodec } from '../../../src/core/codec/messagepack.ts';
import { CounterTombstones } from '../../../src/replication/merge/replica/counter-marks.ts';
import { MergeStore, type Path } from '../../../src/replication/merge/store.ts';

/** The store of the run `own`, with a map of counters `likes`, and a field `title` of another type. */
function setUp() {
  const store = new MergeStore();
  const marks = new CounterTombstones(store, { likes: { counterDepth: 1 }, title: {} } as never, 'own');
  store.listen({ added: (entry) => marks.added(entry), removed: (entry) => marks.removed(entry), written() {} });
  const write = (run: string, path: Path, value: unknown[]) =>
    store.entryOf(run, store.write(run, path, messagePackCodec().encode(value), []))!;
  const mark = (run: string, path: Path = ['likes', 'a']) => write('deleter', path, [5, run, 1]);
  const keptBySweep = (entries: ReturnType<typeof write>[]): boolean[] => {
    marks.sweep();
    return entries.map(({ actor, count }) => store.entryOf(actor, count) !== undefined);
  };
  return { store, marks, write, mark, keptBySweep };
}

it('a sweep keeps counter tombstones only for a remote run that has not ended', () => {
  const { store, mark, keptBySweep } = setUp();
  for (const run of ['live', 'own']) store.addEvent(run);
  store.end('ended');
  const entries = ['live', 'own', 'ended', 'forgotten'].map((run) => mark(run));
  expect(keptBySweep(entries)).toEqual([true, false, false, false]);
  store.end('live');
  expect(keptBySweep(entries)).not.toContain(true);
});

it("a sweep keeps an ended run's tombstones in counters that still include that run's increments", () => {
  const { store, write, mark, keptBySweep } = setUp();
  write('ended', ['likes', 'b'], [7, 1]);
  write('other', ['likes', 'c'], [7, 1, [['ended', 1, 5, 1]]]);
  write('other', ['likes', 'd'], [7, 2]);
  store.end('ended');
  const entries = ['a', 'b', 'c', 'd'].map((key) => mark('ended', ['likes', key]));
  expect(keptBySweep(entries)).toEqual([false, true, true, false]);
});

it('a sweep keeps values outside counters that look like tombstones', () => {
  const { mark, keptBySweep } = setUp();
  const paths = [['title'], ['likes'], ['likes', 'a', 'b'], ['unknown', 'a']];
  expect(keptBySweep(paths.map((path) => mark('own', path)))).not.toContain(false);
});

it('a sweep produces no delta for a tombstone that was already removed', () => {
  const { store, marks, write, mark } = setUp();
  write('deleter', ['likes', 'a'], [7, 1]);
  store.remove(mark('own'));
  store.takeDelta();
  marks.sweep();
  expect(store.takeDelta()).toBeNull();
});

it("`hasWrittenCounter` is set by the run's own first write to a counter, and stays set", () => {
  const { marks, write } = setUp();
  const after = (run: string, ...path: string[]) => (write(run, path, [1, 1]), marks.hasWrittenCounter);
  expect([after('other', 'likes', 'a'), after('own', 'title')]).toEqual([false, false]);
  expect([after('own', 'likes', 'a'), after('own', 'title')]).toEqual([true, true]);
});
