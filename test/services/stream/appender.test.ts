import { expect, it, vi } from 'vitest';
import { QuorateError } from '../../../src/entries/core.ts';
import type { StreamEngine } from '../../../src/entries/stream.ts';
import { unavailable, never, range } from '../jobs/world.ts';
import { recordOf } from './samples.ts';
import { World } from './world.ts';

it('a batched append request is aborted only after all its callers have aborted', async () => {
  const world = new World();
  const append = vi.fn<StreamEngine['append']>(never);
  const stream = world.open({ append }).stream('s');
  const callers = range(3).map(() => new AbortController());
  void Promise.allSettled(callers.map(({ signal }) => stream.append({ data: 1 }, { signal })));
  await world.run(5);
  const aborted = [];
  for (const caller of callers) {
    caller.abort();
    await world.run(0);
    aborted.push(append.mock.lastCall![2]!.signal!.aborted);
  }
  expect(aborted).toEqual([false, false, true]);
});

it('a failed batch of appends rejects every caller with the same error', async () => {
  const world = new World();
  const reason = new Error('broken');
  const stream = world.open({ append: () => Promise.reject(reason) }).stream('s');
  const calls = Promise.allSettled(range(3).map((data) => stream.append({ data })));
  expect(await world.end(calls)).toEqual(Array(3).fill({ status: 'rejected', reason }));
});

it('`append` reports outcome `unknown` when the retry of a multi-partition append is refused', async () => {
  const world = new World();
  const refused = new QuorateError('stream-full', 'full');
  const append = vi
    .fn<StreamEngine['append']>(async (_, all) => all.map(() => ({ refused })))
    .mockRejectedValueOnce(unavailable('unknown'));
  const stream = world.open({ append }).stream('s', { partitions: 3 });
  const records = range(9).map((data) => ({ key: `${data}`, data }));
  for (const outcome of ['unknown', 'failed'])
    await expect(world.end(stream.append(records))).rejects.toMatchObject({ code: 'stream-full', outcome });
});

it('`append` queues at most 100,000 unsent records, and accepts more once they settle', async () => {
  const world = new World();
  const { appender } = world.open().stream('s').parts;
  const records = range(1000).map(() => recordOf('1'));
  const request = { records, expected: null, checked: Promise.reject(new Error('not sent')) };
  void Promise.allSettled(range(100).map(() => appender.append(request)));
  expect(() => appender.append(request)).toThrow('unsent records');
  await world.run(5);
  await expect(appender.append(request)).rejects.toThrow('not sent');
});

/**
 * A stream whose keys start with their partition number. The engine treats keys in `held` as locked, and fails for
 * partitions in `down`.
 */
function faultyStream() {
  const world = new World();
  const held = new Map<string | null, PromiseWithResolvers<void>>();
  const down = new Set<number>();
  const written: string[] = [];
  const append = vi.fn<StreamEngine['append']>(async (_, all) => {
    if (all.some(({ partition }) => down.has(partition))) throw unavailable('failed');
    return all.map(({ records }) => {
      const hold = records.map(({ key }) => held.get(key)).find(Boolean);
      if (hold) return { refused: new QuorateError('conflict', 'held'), untilFree: () => hold.promise };
      const fresh = records.map(({ id }) => id).filter((id) => !written.includes(id));
      return { added: fresh.length, next: written.push(...fresh), version: null };
    });
  });
  const streams = world.open({ append, partitionOf: (key) => Number(key[0]) });
  const stream = streams.stream('s', { partitions: 3, versioned: true });
  /** The first two characters of an id are its key. */
  const add = (...ids: string[]) =>
    stream.append(ids.map((id) => ({ id, key: id.slice(0, 2), data: 1 }))).catch((error: unknown) => error);
  const command = (id: string) => stream.write({ id, key: id.slice(0, 2), data: 1 }, { expected: 0 }, true);
  const free = (key: string): void => {
    held.get(key)!.resolve();
    held.delete(key);
  };
  return { world, streams, held, down, written, append, add, command, free };
}

it('an append to a locked key is resent once the key is unlocked, and does not block other keys', async () => {
  const { world, streams, held, written, append, add, free } = faultyStream();
  held.set('0a', Promise.withResolvers<void>());
  const first = add('0a1');
  await world.run(5);
  void add('0c1');
  const closing = streams.close();
  await world.run(900);
  expect(written.join()).toBe('0c1');
  free('0a');
  await world.end(closing);
  expect(await first).toMatchObject({ added: 1 });
  expect(written.join()).toBe('0c1,0a1');
  expect(append).toHaveBeenCalledTimes(3);
});

it('`append` rejects with `conflict` once a key has been locked for one second in total', async () => {
  const { world, held, add, free } = faultyStream();
  held.set('0a', Promise.withResolvers<void>());
  const ends = add('0a1');
  await world.run(600);
  free('0a');
  held.set('0a', Promise.withResolvers<void>());
  await world.run(500);
  free('0a');
  expect(await world.end(ends)).toMatchObject({ code: 'conflict', outcome: 'failed' });
  expect(await world.end(add('0a3'))).toMatchObject({ added: 1 });
});

it.each([0, 5])('a slow append is not overtaken by writes issued %i ms later', async (ms) => {
  const { world, down, written, add, command } = faultyStream();
  down.add(0);
  void add('0a');
  if (ms > 0) await world.run(ms);
  const ends = Promise.all([add('1a'), command('2a')]);
  await world.run(5000);
  expect(written).toEqual([]);
  down.clear();
  await world.end(ends);
  expect(written.join()).toBe('0a,1a,2a');
});

it('a slow command blocks writes to other partitions for only 1 s, and appends stay in order', async () => {
  const { world, down, written, add, command } = faultyStream();
  down.add(0);
  void command('0a');
  await world.run(5);
  const ends = Promise.all([command('0b'), add('2a'), add('0c'), add('1a')]);
  await world.run(900);
  expect(written).toEqual([]);
  await world.run(200);
  expect(written).toEqual(['2a']);
  down.clear();
  await world.end(ends);
  expect(written.join()).toBe('2a,0a,0b,0c,1a');
});

it('a slow request is not split by partition if it contains a multi-partition append', async () => {
  const { world, down, written, add } = faultyStream();
  down.add(0);
  const ends = Promise.all([add('0a', '1a'), add('1b')]);
  await world.run(5000);
  down.clear();
  await world.end(ends);
  expect(written.join()).toBe('0a,1a,1b');
});

it('appends to one partition stay sequential when the stream is slow to open', async () => {
  const world = new World();
  const open: StreamEngine['open'] = (layout) => world.sleep(1500).then(() => world.engine.open(layout));
  const append = vi.fn<StreamEngine['append']>(never);
  const stream = world.open({ open, append, partitionOf: () => 2 }).stream('s', { partitions: 3 });
  for (const data of range(3)) {
    stream.append({ data }).catch(() => null);
    await world.run(1100);
  }
  expect(append).toHaveBeenCalledTimes(1);
});
